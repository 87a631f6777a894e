/**
 * Drops a request that may release a lock if its client has already disconnected. After a stall,
 * the request and the disconnect wait in the socket together, but Node reads the disconnect one
 * event-loop iteration later. The client may have acquired the lock again in the meantime.
 */
import type { Socket } from "node:net";
import type { ApiContext } from "../../api/context.js";

const RELEASING: ReadonlySet<string> = new Set(["DeleteRange", "Txn", "Unlock", "Resign"]);

/** Each connection's newest postponed request. Pipelined requests must not overtake it. */
const postponed = new WeakMap<Socket, () => void>();

export function unlessLateRelease(
  { endOfTurn }: Pick<ApiContext, "endOfTurn">,
  method: string,
  socket: Socket,
  serve: () => void,
): void {
  if (!RELEASING.has(method) && !postponed.has(socket)) {
    serve();
    return;
  }
  postponed.set(socket, serve);
  const resume = (): void => {
    if (postponed.get(socket) === serve) postponed.delete(socket);
    if (!socket.readableEnded && !socket.destroyed) serve();
  };
  endOfTurn.schedule(() => endOfTurn.schedule(resume));
}
