/**
 * Writes lines to an open file descriptor without ever blocking the process: the log on stdout, and
 * last words on stderr. If a pipe is not read, a disk is full or a terminal is stopped, lines wait
 * in memory up to a limit; those beyond it are dropped and counted. A regular file cannot be
 * written without blocking, and even a write to the page cache waits for a disk that stalls. So
 * lines for a file go through the thread pool, and only `flush` writes them on the main thread.
 */
import * as fs from "node:fs";

/**
 * The part of node:fs that is used: returns how many bytes were written, or throws an error with a
 * code.
 */
export type WriteNow = (bytes: Uint8Array) => number;

/** Writes in another thread, and calls `done` with the number of bytes that were written. */
export type WriteLater = (
  bytes: Uint8Array,
  done: (error: NodeJS.ErrnoException | null, count: number) => void,
) => void;

export interface LogWriterEvents {
  /** Writing fails for a reason other than a full buffer. Called once until it works again. */
  failed(error: NodeJS.ErrnoException): void;
  /**
   * Lines can be written again after `count` were dropped; a message about that may be written now.
   */
  dropped(count: number): void;
}

/** Waiting lines, in bytes: some thousand lines. */
export const MAX_WAITING_BYTES = 1024 * 1024;
const FULL_RETRY_MS = 50;
const FAILED_RETRY_MS = 1_000;
const LAST_RETRY_MS = 10;

const pause = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms));

export class LogWriter {
  readonly #writeNow: WriteNow;
  readonly #events: LogWriterEvents;
  readonly #writeLater: WriteLater | null;
  /** Waiting lines in order; of the first one, the part that is not written yet. */
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #dropped = 0;
  #failed = false;
  #retry: NodeJS.Timeout | null = null;
  #isScheduled = false;
  #isWriting = false;

  /** With `writeLater`, `writeNow` may block and is used only for the last lines. */
  constructor(writeNow: WriteNow, events: LogWriterEvents, writeLater: WriteLater | null = null) {
    this.#writeLater = writeLater;
    this.#writeNow = writeNow;
    this.#events = events;
  }

  /** Whether another thread is writing to the descriptor, which must stay open until it is done. */
  get isWriting(): boolean {
    return this.#isWriting;
  }

  /**
   * `line` ends with a line feed. Without `writeLater` it is written when this returns, unless
   * others wait.
   */
  write(line: string): void {
    const bytes = Buffer.from(line);
    if (this.#dropped > 0 || this.#waitingBytes + bytes.length > MAX_WAITING_BYTES) {
      this.#dropped += 1;
    } else {
      this.#waiting.push(bytes);
      this.#waitingBytes += bytes.length;
    }
    if (this.#retry === null) this.#continue();
  }

  /** Writes as much as possible now. For a file this blocks, so call it only before an exit. */
  flush(): void {
    this.#writeWaiting();
    this.#reportDropped();
    this.#retryLater();
  }

  #continue(): void {
    const writeLater = this.#writeLater;
    if (writeLater === null) this.flush();
    else if (!this.#isScheduled && !this.#isWriting) {
      // Not at once: if the process exits in this iteration, `flush` writes the lines in order.
      this.#isScheduled = true;
      setImmediate(() => this.#writeInBackground(writeLater));
    }
  }

  #writeInBackground(writeLater: WriteLater): void {
    this.#isScheduled = false;
    if (this.#waiting.length === 0) {
      this.#reportDropped();
      return;
    }
    const bytes = Buffer.concat(this.#waiting.splice(0));
    this.#isWriting = true;
    writeLater(bytes, (error, count) => {
      const written = error === null ? count : 0;
      this.#waitingBytes -= written;
      if (written < bytes.length) this.#waiting.unshift(bytes.subarray(written));
      this.#noteOutcome(error);
      this.#reportDropped();
      this.#isWriting = false;
      if (written === 0) this.#retryLater();
      else if (this.#waiting.length > 0) this.#continue();
    });
  }

  #retryLater(): void {
    if (this.#waiting.length === 0 || this.#retry !== null) return;
    const retryMs = this.#failed ? FAILED_RETRY_MS : FULL_RETRY_MS;
    this.#retry = setTimeout(() => {
      this.#retry = null;
      this.#continue();
    }, retryMs);
    this.#retry.unref();
  }

  /**
   * A last attempt to write what waits: resolves when all is written, on an error, or after the
   * time.
   */
  async written(withinMs: number): Promise<void> {
    const limit = performance.now() + withinMs;
    while (this.#isWriting && performance.now() < limit) await pause(1);
    this.flush();
    while (this.#waiting.length > 0 && !this.#failed && performance.now() < limit) {
      await pause(LAST_RETRY_MS);
      this.flush();
    }
  }

  #writeWaiting(): void {
    for (let line = this.#waiting[0]; line !== undefined; line = this.#waiting[0]) {
      const count = this.#tryWrite(line);
      this.#waitingBytes -= count;
      if (count < line.length) {
        this.#waiting[0] = line.subarray(count);
        // Written partly: the next attempt returns the reason.
        if (count === 0) return;
      } else {
        this.#waiting.shift();
      }
    }
  }

  #tryWrite(bytes: Uint8Array): number {
    try {
      const count = this.#writeNow(bytes);
      this.#noteOutcome(null);
      return count;
    } catch (error) {
      this.#noteOutcome(error as NodeJS.ErrnoException);
      return 0;
    }
  }

  #noteOutcome(error: NodeJS.ErrnoException | null): void {
    if (error === null || error.code === "EAGAIN") this.#failed = false;
    else if (!this.#failed) {
      this.#failed = true;
      this.#events.failed(error);
    }
  }

  /** With half of the buffer free there is space for the line that says so. */
  #reportDropped(): void {
    if (this.#dropped === 0 || this.#waitingBytes > MAX_WAITING_BYTES / 2) return;
    const count = this.#dropped;
    this.#dropped = 0;
    this.#events.dropped(count);
  }
}

/**
 * How to write to 1 or 2 without blocking. Where /proc allows it, a pipe or terminal is opened
 * anew: O_NONBLOCK on our own descriptor would apply to other processes that write to the same one.
 * Otherwise (a socket, another user's pipe) Node's stream sets it, as in any program that uses it,
 * and resets it at exit. Another user's terminal is left as it is, and may block.
 */
export function writerTo(fd: 1 | 2): WriteNow {
  const to = fs.fstatSync(fd).isFile() ? fd : openedAnew(fd);
  return bytes => fs.writeSync(to, bytes);
}

/** How to write to `fd` through the thread pool; null unless it is a regular file. */
export function fileWriterTo(fd: number): WriteLater | null {
  return fs.fstatSync(fd).isFile() ? (bytes, done) => fs.write(fd, bytes, done) : null;
}

function openedAnew(fd: 1 | 2): number {
  const { O_WRONLY, O_APPEND, O_NONBLOCK, O_NOCTTY } = fs.constants;
  try {
    return fs.openSync(`/proc/self/fd/${fd}`, O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY);
  } catch {
    return (fd === 1 ? process.stdout : process.stderr).fd;
  }
}
