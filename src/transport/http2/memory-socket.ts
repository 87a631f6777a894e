/** A connection within the process: what is written at one end is read at the other. */
import { Duplex } from "node:stream";

export class MemorySocket extends Duplex {
  /** As of a TCP socket. */
  remoteAddress: string | undefined;
  encrypted = false;
  /** Called when `incomingBytes` may have changed. */
  onIncoming: (() => void) | null = null;
  #other: MemorySocket = this;
  /** Called when the other end wants more. */
  #written: (() => void) | null = null;

  static pair(): readonly [MemorySocket, MemorySocket] {
    const [one, two] = [new MemorySocket(), new MemorySocket()];
    one.#other = two;
    two.#other = one;
    return [one, two];
  }

  /** Bytes that were written at the other end and not yet read at this one. */
  get incomingBytes(): number {
    return Math.max(this.#other.writableLength, this.readableLength);
  }

  override write(...given: [chunk: unknown, ...rest: unknown[]]): boolean {
    const hasRoom = super.write(...(given as Parameters<Duplex["write"]>));
    this.#other.onIncoming?.();
    return hasRoom;
  }

  /** Closes it after everything was written, as Node's HTTP server expects of a socket. */
  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once("finish", () => this.destroy());
  }

  /** As of a TCP socket, for an agent that uses it again. */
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
    // What was written completely is still read there.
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
