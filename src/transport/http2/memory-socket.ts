/** One end of an in-process connection. Data written to one end is read from the other. */
import { Duplex } from "node:stream";

export class MemorySocket extends Duplex {
  /** These properties mimic a TCP or TLS socket. */
  remoteAddress: string | undefined;
  encrypted = false;
  /** Called when `incomingBytes` may have changed. */
  onIncoming: (() => void) | null = null;
  #other: MemorySocket = this;
  /** Completes the pending write when the other end asks for more data. */
  #written: (() => void) | null = null;

  static pair(): readonly [MemorySocket, MemorySocket] {
    const [one, two] = [new MemorySocket(), new MemorySocket()];
    one.#other = two;
    two.#other = one;
    return [one, two];
  }

  /** The number of bytes that were written at the other end but not yet read at this end. */
  get incomingBytes(): number {
    return Math.max(this.#other.writableLength, this.readableLength);
  }

  override write(...given: [chunk: unknown, ...rest: unknown[]]): boolean {
    const hasRoom = super.write(...(given as Parameters<Duplex["write"]>));
    this.#other.onIncoming?.();
    return hasRoom;
  }

  /** Closes the socket after all data is written, as Node's HTTP server expects. */
  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once("finish", () => this.destroy());
  }

  /** An HTTP agent calls this when it reuses a socket. */
  ref(): this {
    return this;
  }

  override _read(): void {
    this.#other.#taken();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, written: () => void): void {
    this.#written = written;
    this.#other.push(chunk);
  }

  override _final(done: () => void): void {
    this.#other.push(null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // After a graceful end, the other side can still read the remaining data.
    if (!this.writableFinished) process.nextTick(() => this.#other.destroy());
    else this.#other.#taken();
    done(error);
  }

  #taken(): void {
    const written = this.#written;
    this.#written = null;
    if (written === null) return;
    process.nextTick(() => {
      written();
      this.#other.onIncoming?.();
    });
  }
}
