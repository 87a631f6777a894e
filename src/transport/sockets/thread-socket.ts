/**
 * A client connection as seen by the main thread. The real socket is in a socket thread, which also
 * handles TLS, so this stream carries plaintext.
 */
import { Duplex } from "node:stream";
import type { ClientCertificate } from "../tls.js";
import { type BatchWriter, RECORD, REPORTED_BYTES, WINDOW_BYTES } from "./batch.js";

type Done = (error?: Error | null) => void;

export class ThreadSocket extends Duplex {
  readonly remoteAddress: string;
  /** The result of certificate verification. Null without TLS, and before the handshake. */
  readonly secured: ClientCertificate | null;
  readonly #id: number;
  readonly #batch: BatchWriter;
  /** Bytes that were passed to the thread but not yet written to the socket. */
  #unsentBytes = 0;
  /** The callback of a write that is waiting for `#unsentBytes` to fall below the window size. */
  #written: Done | null = null;
  #finished: Done | null = null;
  #closed: (() => void) | null = null;
  /** Bytes that were received but not yet consumed by the reader. */
  #unreadBytes = 0;
  /** Bytes that were consumed but not yet acknowledged to the thread. */
  #unreportedBytes = 0;
  #hasEnded = false;
  #isClosed = false;
  #idleMs = 0;
  #activeAtMs = 0;
  #idleTimer: NodeJS.Timeout | null = null;
  /** The delay with which the idle timer was started. */
  #timerMs = 0;

  constructor(
    id: number,
    remoteAddress: string,
    batch: BatchWriter,
    secured: ClientCertificate | null = null,
  ) {
    // As in Node, a TLS connection closes when the client closes its side.
    super({ allowHalfOpen: secured === null });
    this.#id = id;
    this.remoteAddress = remoteAddress;
    this.#batch = batch;
    this.secured = secured;
    // Only a TLSSocket has this property.
    if (secured !== null) Object.assign(this, { encrypted: true });
  }

  /** Closes the connection after all data is sent, like the method of a TCP socket. */
  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once("finish", () => this.destroy());
  }

  /** Emits `timeout` after `idleMs` without traffic, like a TCP socket. 0 disables the timeout. */
  setTimeout(idleMs: number, callback?: () => void): this {
    this.#activeAtMs = performance.now();
    this.#idleMs = idleMs;
    if (callback !== undefined) this.once("timeout", callback);
    if (idleMs === 0) return this;
    // Node's HTTP server calls this method for each request. To save work, the existing timer is
    // kept unless it would fire too late.
    if (this.#idleTimer !== null && idleMs < this.#timerMs) this.#stopTimer();
    if (this.#idleTimer === null) this.#checkIdleAfter(idleMs);
    return this;
  }

  /** The thread has already set the TCP options, so these methods do nothing. */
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

  /** Handles data from the client. */
  received(bytes: Buffer): void {
    if (this.destroyed) return;
    this.#activeAtMs = performance.now();
    this.#unreadBytes += bytes.length;
    if (this.push(bytes)) this.#reportRead();
  }

  /** Handles the end of the client's data. */
  ended(): void {
    this.#hasEnded = true;
    this.push(null);
    // Emits `end` even without a reader, as Node's sockets do.
    this.read(0);
  }

  /** Handles the thread's acknowledgement of written bytes. */
  sent(bytes: number): void {
    this.#activeAtMs = performance.now();
    this.#unsentBytes -= bytes;
    if (this.#unsentBytes >= WINDOW_BYTES) return;
    const written = this.#written;
    this.#written = null;
    written?.();
  }

  /** Called when all data has been sent. */
  finished(): void {
    this.#finished?.();
    this.#finished = null;
  }

  /** Called when the thread has closed the socket or has exited. */
  closedBy(error: Error | null): void {
    this.#isClosed = true;
    // After a graceful close, the data that was already received can still be read.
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
    // A socket holds a file descriptor until the thread has closed it, and counts as open until
    // then.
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
