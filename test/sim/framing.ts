/**
 * The network of one process, and frames over it in place of WebSocket: the length in four bytes,
 * then the content.
 */
import type {
  Address,
  Connection,
  ConnectionEvents,
  Listener,
  Network,
} from "../../src/base/network.js";
import { readU32 } from "../../src/peer/frame.js";
import { transferMs } from "./computing.js";
import type { Process as WholeProcess } from "./process.js";

type Process = Pick<WholeProcess, "enter" | "after" | "spend">;

/** Observes and interrupts what a process sends. */
export interface Taps {
  /** Called before a piece is sent. False: the process has ended, and nothing is sent. */
  sending(): boolean;
  sent(): void;
  /** May wrap a connection that the process dialled or accepted; `port` is the one listened on. */
  opened(connection: Connection, port: number): Connection;
}

/** `network`, with all its events delivered through `process`. */
export function networkOf(network: Network, process: Process, taps: Taps | null = null): Network {
  const guard = (connection: Connection, port: number): Connection =>
    new Guarded(taps?.opened(connection, port) ?? connection, process, taps);
  return {
    listen: (address, accepted, done) =>
      network.listen(
        address,
        connection => process.enter(() => accepted(guard(connection, address.port))),
        (error, listener: Listener | null) => process.enter(() => done(error, listener)),
      ),
    connect: (to: Address, timeoutMs, done) => {
      let cancelled = false;
      const cancel = network.connect(to, timeoutMs, (error, connection) =>
        process.enter(() => {
          if (!cancelled) done(error, connection === null ? null : guard(connection, to.port));
          else connection?.destroy();
        }),
      );
      return () => {
        cancelled = true;
        cancel();
      };
    },
  };
}

/** A connection whose events wait while its process is paused. */
class Guarded implements Connection {
  readonly remote: Address;
  readonly #inner: Connection;
  readonly #process: Process;
  readonly #taps: Taps | null;
  #over = false;
  #paused = false;
  #waiting: (() => void)[] = [];

  constructor(inner: Connection, process: Process, taps: Taps | null) {
    this.#inner = inner;
    this.#process = process;
    this.#taps = taps;
    this.remote = inner.remote;
  }

  start(events: ConnectionEvents): void {
    const come = (callback: () => void): void => this.#process.enter(() => this.#come(callback));
    this.#inner.start({
      received: chunk =>
        come(() => {
          if (this.#over) return;
          this.#process.spend(transferMs(chunk.length));
          events.received(chunk);
        }),
      drained: () =>
        this.#process.enter(() => {
          if (!this.#over) events.drained();
        }),
      closed: reason =>
        reason === "ended" && !this.#over
          ? come(() => events.closed(this.#over ? "local" : reason))
          : this.#process.enter(() => events.closed(reason)),
    });
  }

  write(parts: readonly Uint8Array[]): boolean {
    let bytes = 0;
    for (const part of parts) bytes += part.length;
    this.#process.spend(transferMs(bytes));
    const taps = this.#taps;
    if (taps === null) return this.#inner.write(parts);
    if (!taps.sending()) return true;
    const taken = this.#inner.write(parts);
    taps.sent();
    return taken;
  }

  get bufferedBytes(): number {
    return this.#inner.bufferedBytes;
  }

  pause(): void {
    this.#paused = true;
    this.#inner.pause();
  }

  resume(): void {
    this.#paused = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    if (waiting.length > 0)
      this.#process.after(0, () => {
        for (const each of waiting) this.#come(each);
      });
    this.#inner.resume();
  }

  close(): void {
    this.#over = true;
    this.#flushWaiting();
    this.#inner.close();
  }

  destroy(): void {
    this.#over = true;
    this.#flushWaiting();
    this.#inner.destroy();
  }

  /**
   * A close event that waited for the end of a pause is delivered even if the connection is closed.
   */
  #flushWaiting(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#paused = false;
    if (waiting.length > 0)
      this.#process.after(0, () => {
        for (const each of waiting) each();
      });
  }

  #come(callback: () => void): void {
    if (this.#paused) this.#waiting.push(callback);
    else callback();
  }
}

export interface FrameEvents {
  frame(bytes: Uint8Array): void;
  drained(): void;
  closed(reason: string): void;
}

const LENGTH_BYTES = 4;
const NO_BYTES = new Uint8Array(0);

/** Frames over a connection that was just established. */
export class FrameWire {
  readonly #connection: Connection;
  #rest: Uint8Array = NO_BYTES;

  constructor(connection: Connection, events: FrameEvents) {
    this.#connection = connection;
    connection.start({
      received: chunk => this.#received(chunk, events),
      drained: () => events.drained(),
      closed: reason => events.closed(reason),
    });
  }

  send(frame: Uint8Array): void {
    const { length } = frame;
    const head = new Uint8Array(LENGTH_BYTES);
    head[0] = length;
    head[1] = length >>> 8;
    head[2] = length >>> 16;
    head[3] = length >>> 24;
    this.#connection.write([head, frame]);
  }

  get bufferedBytes(): number {
    return this.#connection.bufferedBytes;
  }

  close(): void {
    this.#connection.close();
  }

  destroy(): void {
    this.#connection.destroy();
  }

  /** Frames are parts of the chunk, as those of a WebSocket are. */
  #received(chunk: Uint8Array, events: FrameEvents): void {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    let at = 0;
    while (bytes.length - at >= LENGTH_BYTES) {
      const from = at + LENGTH_BYTES;
      const end = from + readU32(bytes, at);
      if (end > bytes.length) break;
      events.frame(bytes.subarray(from, end));
      at = end;
    }
    this.#rest = at === bytes.length ? NO_BYTES : bytes.subarray(at);
  }
}
