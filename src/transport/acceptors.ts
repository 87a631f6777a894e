/**
 * Lets a listener accept many connections in one event-loop iteration.
 *
 * Node accepts only one connection per listening descriptor and iteration, whereas it reads from
 * every open connection that is ready. A node that is busy with the keep-alives of a large fleet
 * therefore accepts about a hundred connections a second, and the clients of a failed node lose
 * their leases in the queue. Each copy of the descriptor accepts one more connection per iteration.
 *
 * Node has no `dup`, but it can pass a server to a child process and back. The child, which runs
 * `returnCopies`, exits as soon as it has returned the copies.
 */
import type { ChildProcess } from "node:child_process";
import { createServer, Server, type ServerOpts, Socket } from "node:net";

/** The number of additional descriptors for each listener. */
export const COPIES = 31;

export interface AcceptorOptions {
  /** Starts a program that calls `returnCopies`, with an IPC channel. */
  readonly spawn: () => ChildProcess;
  /** The options with which the listeners create their sockets. */
  readonly sockets: ServerOpts;
  readonly backlog: number;
  /** The listener keeps working after an error, with the copies that it has. */
  readonly onError: (error: Error) => void;
}

export class Acceptors {
  readonly #options: AcceptorOptions;
  readonly #children: ChildProcess[] = [];
  readonly #copies: Server[] = [];
  #isClosed = false;

  constructor(options: AcceptorOptions) {
    this.#options = options;
  }

  /** Copies the descriptor of `server`, which then emits the connections of all copies. */
  add(server: Server): void {
    if (this.#isClosed || !server.listening) return;
    const { spawn, backlog, onError } = this.#options;
    try {
      const child = spawn();
      this.#children.push(child);
      child.on("error", onError);
      let requested = 0;
      const requestCopy = (): void => {
        if (this.#isClosed || !child.connected) return;
        if (requested++ < COPIES) child.send(backlog, server);
        else child.disconnect();
      };
      child.on("message", (_, handle) => {
        this.#received(server, handle);
        if (handle instanceof Server) requestCopy();
      });
      child.once("spawn", requestCopy);
    } catch (error) {
      onError(error as Error);
    }
  }

  /** Stops accepting, and resolves when the connections that the copies accepted have closed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const child of this.#children) child.kill("SIGKILL");
    await Promise.all(this.#copies.map(copy => new Promise(resolve => copy.close(resolve))));
  }

  #received(server: Server, handle: unknown): void {
    const { sockets, backlog, onError } = this.#options;
    if (handle instanceof Socket) {
      if (this.#isClosed) handle.destroy();
      else server.emit("connection", handle);
    } else if (handle instanceof Server) {
      if (this.#isClosed) handle.close();
      else {
        // Node has listened on the received descriptor with its default backlog and options. The
        // backlog belongs to the socket, which all copies share, so it must be set again.
        const copy = createServer(sockets, socket => server.emit("connection", socket));
        this.#copies.push(copy.on("error", onError).listen(handle, backlog));
      }
    }
  }
}

/**
 * The child's side. Node listens on every server that it receives, and passes back only one socket
 * per iteration of the parent. If the child kept a server open, it would accept a whole fleet and
 * delay it. The child therefore returns and closes each server immediately. It still passes on any
 * connection that it accepts in between.
 */
export function returnCopies(parent: NodeJS.Process): void {
  parent.once("disconnect", () => parent.exit());
  parent.on("message", (backlog: number, received: unknown) => {
    const server = createServer({ pauseOnConnect: true }, socket => parent.send?.("", socket));
    parent.send?.("", server.listen(received, backlog), () => server.close());
  });
}
