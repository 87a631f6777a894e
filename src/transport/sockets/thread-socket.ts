/**
 * A client's connection in the main thread. Its socket is in a socket thread, which encrypts: here
 * are plain bytes.
 */
import { Duplex } from "node:stream";
import type { ClientCertificate } from "../tls.js";
import { type BatchWriter, RECORD, REPORTED_BYTES, WINDOW_BYTES } from "./batch.js";

type Done = (error?: Error | null) => void;

export class ThreadSocket extends Duplex {
  readonly remoteAddress: string;
  /** Null: without TLS, or before the handshake. */
  readonly secured: ClientCertificate | null;
  readonly #id: number;
  readonly #batch: BatchWriter;
  /** Given to the thread and not yet to the system. */
  #unsentBytes = 0;
  /** Waits until that is less than the window. */
  #written: Done | null = null;
  #finished: Done | null = null;
  #closed: (() => void) | null = null;
  /** Received, and its reader has not asked for more. */
  #unreadBytes = 0;
  /** Read, and not yet reported. */
  #unreportedBytes = 0;
  #hasEnded = false;
  #isClosed = false;
  #idleMs = 0;
  #activeAtMs = 0;
  #idleTimer: NodeJS.Timeout | null = null;
  /** The delay of the timer. */
  #timerMs = 0;

  constructor(
    id: number,
    remoteAddress: string,
    batch: BatchWriter,
    secured: ClientCertificate | null = null,
  ) {
    // As Node's: a connection with TLS ends when the client ends it.
    super({ allowHalfOpen: secured === null });
    this.#id = id;
    this.remoteAddress = remoteAddress;
    this.#batch = batch;
    this.secured = secured;
    // Only a TLSSocket has this property.
    if (secured !== null) Object.assign(this, { encrypted: true });
  }

  /** As of a TCP socket: closes it when everything was sent. */
  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once("finish", () => this.destroy());
  }

  /** As of a TCP socket: emits `timeout` when nothing arrived or was sent for so long. 0: never. */
  setTimeout(idleMs: number, callback?: () => void): this {
    this.#activeAtMs = performance.now();
    this.#idleMs = idleMs;
    if (callback !== undefined) this.once("timeout", callback);
    if (idleMs === 0) return this;
    // Node's HTTP server calls this for each request, so a timer that is early enough is kept.
    if (this.#idleTimer !== null && idleMs < this.#timerMs) this.#stopTimer();
    if (this.#idleTimer === null) this.#checkIdleAfter(idleMs);
    return this;
  }

  /** The thread has set the options of TCP. */
  setNoDelay(): this {
    return this;
  }

  setKeepAlive(): this {
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  /** The client has sent this. */
  received(bytes: Buffer): void {
    if (this.destroyed) return;
    this.#activeAtMs = performance.now();
    this.#unreadBytes += bytes.length;
    if (this.push(bytes)) this.#reportRead();
  }

  /** The client sends no more. */
  ended(): void {
    this.#hasEnded = true;
    this.push(null);
    // Emits `end` even if nobody reads, as Node's sockets do.
    this.read(0);
  }

  /** The system has taken so many bytes more. */
  sent(bytes: number): void {
    this.#activeAtMs = performance.now();
    this.#unsentBytes -= bytes;
    if (this.#unsentBytes >= WINDOW_BYTES) return;
    const written = this.#written;
    this.#written = null;
    written?.();
  }

  /** Everything was sent. */
  finished(): void {
    this.#finished?.();
    this.#finished = null;
  }

  /** The thread has closed it, or has ended. */
  closedBy(error: Error | null): void {
    this.#isClosed = true;
    // What arrived before an orderly end is still read.
    const isOrderly = error === null && this.#hasEnded && this.writableFinished;
    if (this.#closed !== null) this.#closed();
    else if (!isOrderly) this.destroy(error ?? undefined);
  }

  override _read(): void {
    this.#reportRead();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: Done): void {
    this.#unsentBytes += chunk.length;
    this.#batch.add(RECORD.data, this.#id, chunk);
    this.#continueWith(done);
  }

  override _writev(chunks: { readonly chunk: Buffer }[], done: Done): void {
    for (const { chunk } of chunks) this.#unsentBytes += chunk.length;
    this.#batch.addData(this.#id, chunks);
    this.#continueWith(done);
  }

  override _final(done: Done): void {
    this.#finished = done;
    if (this.#isClosed) this.finished();
    else this.#batch.add(RECORD.end, this.#id);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#stopTimer();
    this.#written?.(error ?? new Error("the connection was closed"));
    this.#written = null;
    this.#closed = () => done(error);
    // Until the thread has closed it, it has a file descriptor and counts as open.
    if (this.#isClosed) this.#closed();
    else this.#batch.add(RECORD.destroy, this.#id);
  }

  #continueWith(done: Done): void {
    if (this.#unsentBytes < WINDOW_BYTES) done();
    else this.#written = done;
  }

  #reportRead(): void {
    this.#unreportedBytes += this.#unreadBytes;
    this.#unreadBytes = 0;
    if (this.#unreportedBytes < REPORTED_BYTES || this.#isClosed) return;
    this.#batch.addNumber(RECORD.taken, this.#id, this.#unreportedBytes);
    this.#unreportedBytes = 0;
  }

  #stopTimer(): void {
    if (this.#idleTimer !== null) clearTimeout(this.#idleTimer);
    this.#idleTimer = null;
  }

  #checkIdleAfter(ms: number): void {
    this.#timerMs = ms;
    this.#idleTimer = setTimeout(() => {
      this.#idleTimer = null;
      if (this.#idleMs === 0) return;
      const leftMs = this.#activeAtMs + this.#idleMs - performance.now();
      if (leftMs > 0) this.#checkIdleAfter(leftMs);
      else this.emit("timeout");
    }, ms).unref();
  }
}
