/** Charges the incomplete and queued frames of a WebSocket to the connection's account. */
import type { EventEmitter } from "node:events";
import type { Duplex } from "node:stream";
import type { Clock } from "../../base/ports.js";
import { type Account, Charge, PIECE_BYTES } from "../memory/account.js";

/** The overhead of a message that is queued for fair scheduling. */
export const QUEUED_BYTES = 2 * PIECE_BYTES;
/** An incomplete frame of this size is never rejected, because it may be a keep-alive. */
const SMALL_BYTES = 4 * 1024;
/** How long a rejected client has to read the reason before its connection is closed. */
const LINGER_MS = 1_000;

/** The internals of `ws`, which offers no other way to see an incomplete frame. */
interface Receiver {
  _bufferedBytes: number;
  _buffers: unknown[];
  _fragments: unknown[];
  write(chunk: Buffer): boolean;
}

export interface SocketMemory {
  readonly socket: EventEmitter;
  readonly stream: Duplex;
  readonly account: Account;
  readonly clock: Clock;
  /** Must send the reason to the client, close the WebSocket and discard its queued input. */
  readonly reject: () => void;
}

/** Calls `reject` at most once: if a frame is not admitted, or if the connection is evicted. */
export function limitMemory({ socket, stream, account, clock, reject }: SocketMemory): void {
  const { _receiver: receiver } = socket as unknown as { readonly _receiver: Receiver };
  const { write } = receiver;
  const incomplete = new Charge(account);
  let isRejected = false;
  const close = (): void => {
    if (isRejected) return;
    isRejected = true;
    Object.assign(receiver, { _bufferedBytes: 0, _buffers: [], _fragments: [] });
    incomplete.set(0);
    reject();
    // A client that is not reading would never see the reason. Any other client needs time to read
    // it, because closing a socket that has unread input resets the connection.
    if (account.responseBytes > 0) stream.destroy();
    else {
      stream.resume().end();
      stream.once(
        "close",
        clock.after(LINGER_MS, () => stream.destroy()),
      );
    }
  };
  account.onEvicted = close;
  // The receiver of a complete message charges it, so the same bytes must not be charged here too.
  socket.prependListener("message", () => incomplete.set(0));
  receiver.write = chunk => {
    if (isRejected) return true;
    const { _fragments: fragments, _bufferedBytes: buffered } = receiver;
    const known = fragments.length;
    const hasRoom = write.call(receiver, chunk);
    // `ws` starts a new list of fragments after each message.
    const isSameMessage = receiver._fragments === fragments;
    const pieces = receiver._fragments.length;
    const hasOnlyGrown = receiver._bufferedBytes === buffered + chunk.length;
    if (!isSameMessage || (pieces === 0 && !hasOnlyGrown)) incomplete.set(0);
    if (receiver._bufferedBytes === 0 && pieces === 0) return hasRoom;
    // Whole chunks are counted, because the smallest fragment keeps its whole chunk in memory.
    const more = chunk.length + PIECE_BYTES * (1 + pieces - (isSameMessage ? known : 0));
    const bytes = incomplete.bytes + more;
    if (bytes <= SMALL_BYTES || account.admits(more, "frame")) incomplete.set(bytes);
    else close();
    return hasRoom;
  };
}
