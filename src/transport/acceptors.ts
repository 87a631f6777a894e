/**
 * Lets a listener accept many connections in one event-loop iteration.
 *
 * Node accepts only one connection per listening descriptor and iteration, whereas it reads from
 * every open connection that is ready. A node that is busy with the keep-alives of a large fleet
 * therefore accepts about a hundred connections a second, and the clients of a failed node lose
 * their leases in the queue. Each further descriptor accepts one more connection per iteration.
 *
 * Where Node supports `reusePort`, the descriptors are further sockets on the same port. Otherwise
 * they are copies. Node has no `dup`, but it can pass a server to a child process and back. The
 * child, which runs `returnCopies`, exits as soon as it has returned the copies.
 */
import type { ChildProcess } from "node:child_process";
import { type AddressInfo, createServer, Server, type ServerOpts, Socket } from "node:net";
import { shared } from "./sockets/shared-port.js";

/** The number of additional descriptors for each listener. */
export const COPIES = 31;

/**
 * With `reusePort`, the listener itself must have been started with that option. A function starts
 * a program that calls `returnCopies`, with an IPC channel.
 */
export type AcceptorMethod = "reusePort" | (() => ChildProcess);

export interface AcceptorOptions {
  readonly method: AcceptorMethod;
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

  /** Adds descriptors for `server`, which then emits the connections of all of them. */
  add(server: Server): void {
    if (this.#isClosed || !server.listening) return;
    const { method, backlog } = this.#options;
    if (method !== "reusePort") {
      this.#copy(server, method);
      return;
    }
    const { address: host, port } = server.address() as AddressInfo;
    for (let n = 0; n < COPIES; n++) this.#acceptor(server).listen(shared({ host, port, backlog }));
  }

  #acceptor(server: Server): Server {
    const { sockets, onError } = this.#options;
    const copy = createServer(sockets, socket => server.emit("connection", socket));
    this.#copies.push(copy.on("error", onError));
    return copy;
  }

  #copy(server: Server, spawn: () => ChildProcess): void {
    const { backlog, onError } = this.#options;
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
    if (handle instanceof Socket) {
      if (this.#isClosed) handle.destroy();
      else server.emit("connection", handle);
    } else if (handle instanceof Server) {
      if (this.#isClosed) handle.close();
      else {
        // Node has listened on the received descriptor with its default backlog and options. The
        // backlog belongs to the socket, which all copies share, so it must be set again.
        this.#acceptor(server).listen(handle, this.#options.backlog);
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
