/**
 * Socket threads own the client sockets, so that the main thread spends no time on TLS and system
 * calls. The servers stay in the main thread and receive connections as usual. However, the
 * servers' `listen`, `address` and `close` methods are replaced with methods that act on the
 * threads.
 */
import type { Server } from "node:http";
import type { AddressInfo, ListenOptions, Socket } from "node:net";
import { createSecureContext } from "node:tls";
import type { Worker } from "node:worker_threads";
import type { BaseLogger } from "pino";
import type { Clock } from "../../base/ports.js";
import type { ApiTls, ClientTls } from "../tls.js";
import { OpenSockets } from "./open-sockets.js";
import { canSharePort, shared, withOwnPort } from "./shared-port.js";
import { type Listening, type SocketReceiver, SocketThread } from "./socket-thread.js";

/** The data that is passed to a new thread. */
export interface ThreadData {
  readonly counts: SharedArrayBuffer;
  readonly thread: number;
  readonly maxSockets: number;
}

export interface SocketThreadOptions {
  /** The number of threads, at least 1. */
  readonly count: number;
  /** Starts a worker that runs a `SocketServer`. */
  readonly start: (data: ThreadData) => Worker;
}

interface Context {
  readonly clock: Clock;
  readonly logger: Pick<BaseLogger, "info" | "error">;
  readonly tls: ApiTls | null;
  /** The maximum number of open sockets across all threads. */
  readonly maxSockets: number;
}

interface Listener {
  readonly server: Server;
  /** Callbacks that receive connections after their TLS handshake. */
  readonly serveSecured: ((socket: Socket) => void)[];
  tls: ApiTls | null;
  /** The listen options, with the port that was actually bound. Null while not listening. */
  options: ListenOptions | null;
  address: AddressInfo | null;
}

const RESTART_AFTER_MS = 1_000;

export class SocketThreads {
  readonly #options: SocketThreadOptions;
  readonly #context: Context;
  readonly #counts: SharedArrayBuffer;
  readonly #listeners: Listener[] = [];
  /** The running threads by number. A thread that is waiting to be restarted is absent. */
  readonly #threads = new Map<number, SocketThread>();
  #isStopping = false;

  private constructor(options: SocketThreadOptions, context: Context) {
    this.#options = options;
    this.#context = context;
    this.#counts = new SharedArrayBuffer(options.count * Int32Array.BYTES_PER_ELEMENT);
    for (let thread = 0; thread < options.count; thread += 1) this.#start(thread);
  }

  static async start(wanted: SocketThreadOptions, context: Context): Promise<SocketThreads> {
    const count = wanted.count > 1 && !(await canSharePort()) ? 1 : wanted.count;
    const message =
      count < wanted.count
        ? `using 1 socket thread instead of ${wanted.count}: more than one requires Linux and Node 22.12 or newer, except 23.0`
        : "client connections are served by socket threads";
    context.logger.info({ threads: count }, message);
    return new SocketThreads({ ...wanted, count }, context);
  }

  get count(): number {
    return this.#options.count;
  }

  /** The total busy time of all threads. */
  get busySeconds(): number {
    return [...this.#threads.values()].reduce((sum, thread) => sum + thread.busySeconds, 0);
  }

  /** Makes `server` receive its connections from the threads instead of listening itself. */
  serve(server: Server): ClientTls {
    const at = this.#listeners.length;
    const { tls } = this.#context;
    const one: Listener = { server, serveSecured: [], tls, options: null, address: null };
    this.#listeners.push(one);
    server.listen = ((options: ListenOptions) => {
      this.#listen(at, one, options).then(
        () => server.emit("listening"),
        error => server.emit("error", error),
      );
      return server;
    }) as Server["listen"];
    server.address = () => one.address;
    const { close } = server;
    server.close = done => {
      one.options = null;
      const closing = [...this.#threads.values()].map(thread => thread.close(at));
      // Failures are ignored. `close` fails if the thread exits in the meantime, and the exit
      // closes the thread's connections anyway.
      void Promise.allSettled(closing).then(() => done?.());
      // Closes idle connections and stops the server's own timers.
      return close.call(server);
    };
    return this.#tlsOf(at, one);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#all(thread => thread.stop());
  }

  #tlsOf(at: number, one: Listener): ClientTls {
    return {
      // The socket thread performs the handshake, so only an error listener is added here. The
      // socket has no other error listener until the handshake is complete.
      accept: socket => void socket.on("error", () => {}),
      onDecrypted: serve => void one.serveSecured.push(serve),
      setCertificates: certificates => {
        createSecureContext(certificates);
        if (one.tls !== null) one.tls = { ...one.tls, certificates };
        for (const thread of this.#threads.values()) thread.setCertificates(at, certificates);
      },
      endConnections: () => {
        for (const thread of this.#threads.values()) thread.endConnections(at);
      },
    };
  }

  async #listen(at: number, one: Listener, { host, port, backlog }: ListenOptions): Promise<void> {
    const bind = async (options: ListenOptions): Promise<void> => {
      const addresses = await this.#all(thread => thread.listen(at, this.#wanted(one, options)));
      one.address = addresses[0] ?? null;
      one.options = { ...options, port: one.address?.port };
    };
    if (this.count === 1) await bind({ host, port, backlog });
    else await withOwnPort({ host, port }, own => bind(shared({ host, port: own, backlog })));
  }

  #wanted({ server, tls }: Listener, options: ListenOptions): Listening {
    return { options, maxConnections: server.maxConnections, tls };
  }

  /** Runs `act` for every thread, and rejects with the first error. */
  #all<T>(act: (thread: SocketThread) => Promise<T>): Promise<T[]> {
    return Promise.all([...this.#threads.values()].map(act));
  }

  #start(number: number): SocketThread {
    const { maxSockets, logger } = this.#context;
    const data: ThreadData = { counts: this.#counts, thread: number, maxSockets };
    const receiver: SocketReceiver = {
      accepted: (at, socket) => this.#listeners[at]?.server.emit("connection", socket),
      secured: (at, socket) => {
        for (const serve of this.#listeners[at]?.serveSecured ?? []) serve(socket);
      },
      failed: err => logger.error({ err }, "internal error; closing the client connection"),
      ended: error => this.#ended(number, error),
    };
    const open = new OpenSockets(this.#counts, number, maxSockets);
    const thread = new SocketThread(this.#options.start(data), open, receiver);
    this.#threads.set(number, thread);
    return thread;
  }

  /** Restarts a thread that has exited. The thread's clients have to reconnect. */
  #ended(number: number, error: Error): void {
    this.#threads.delete(number);
    if (this.#isStopping) return;
    const { clock, logger } = this.#context;
    logger.error({ err: error }, "a socket thread exited; its clients were disconnected");
    clock.after(RESTART_AFTER_MS, () => {
      if (!this.#isStopping) void this.#restart(number);
    });
  }

  async #restart(number: number): Promise<void> {
    const thread = this.#start(number);
    try {
      for (const [at, one] of this.#listeners.entries())
        if (one.options !== null) await thread.listen(at, this.#wanted(one, one.options));
      this.#context.logger.info("the socket thread was restarted");
    } catch (error) {
      // Terminating the thread schedules another restart.
      await thread.fail(error as Error);
    }
  }
}
