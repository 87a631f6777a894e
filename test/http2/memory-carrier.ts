/** A connection to the echo service without sockets and time: all that happens is asked for. */
import { EventEmitter } from "node:events";
import type { Carrier } from "../../src/transport/http2/sender.js";
import { Echo } from "./echo.js";

export class MemoryCarrier {
  readonly sent: Buffer[] = [];
  /** The connection's own buffers, of which `sent` contains copies. */
  readonly written: Buffer[] = [];
  /** What runs at the end of an iteration, and what the socket calls when data has left. */
  readonly #tasks: (() => void)[] = [];
  readonly echo = new Echo(
    { monotonicMs: () => 0, wallMs: () => 0, after: () => () => {} },
    { schedule: task => void this.#tasks.push(task) },
  );
  readonly socket = Object.assign(new EventEmitter(), {
    write: (chunk: Buffer, done: () => void) => {
      this.written.push(chunk);
      this.sent.push(Buffer.from(chunk));
      if (this.#isRead) this.#tasks.push(done);
      return true;
    },
    cork() {},
    uncork() {},
    end() {},
    destroy() {},
  });
  readonly #isRead: boolean;

  /** `isRead`: the client reads what it gets. */
  constructor(isRead = true) {
    this.#isRead = isRead;
    this.echo.accept(this.socket as unknown as Carrier);
  }

  receive(bytes: Buffer): void {
    this.socket.emit("data", bytes);
  }

  /** Runs everything that waits, and what follows from it. */
  run(): void {
    for (let task = this.#tasks.shift(); task !== undefined; task = this.#tasks.shift()) task();
  }
}
