/**
 * Writes lines to a file descriptor without blocking the process. This module is used for the log
 * on stdout and for the final message on stderr. If a pipe is not being read, a disk is full or a
 * terminal is stopped, lines are buffered up to a limit. Further lines are dropped and counted.
 *
 * Writes to a regular file always block, and even a write to the page cache waits for a stalled
 * disk. Lines for a file therefore go through the thread pool, and only `flush` writes them on the
 * main thread.
 */
import * as fs from "node:fs";

/**
 * A synchronous write function, as in node:fs. It returns the number of bytes written, or throws an
 * error with a code.
 */
export type WriteNow = (bytes: Uint8Array) => number;

/** Writes in another thread, and calls `done` with the number of bytes that were written. */
export type WriteLater = (
  bytes: Uint8Array,
  done: (error: NodeJS.ErrnoException | null, count: number) => void,
) => void;

export interface LogWriterEvents {
  /**
   * Called when writing fails for a reason other than a full buffer. It is not called again until a
   * write has succeeded.
   */
  failed(error: NodeJS.ErrnoException): void;
  /**
   * Called when writing works again after `count` lines were dropped. The callback may log a
   * message about the dropped lines.
   */
  dropped(count: number): void;
}

/** The size of the buffer, which holds a few thousand lines. */
export const MAX_WAITING_BYTES = 1024 * 1024;
const FULL_RETRY_MS = 50;
const FAILED_RETRY_MS = 1_000;
const LAST_RETRY_MS = 10;

const sleep = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms));

export class LogWriter {
  readonly #writeNow: WriteNow;
  readonly #events: LogWriterEvents;
  readonly #writeLater: WriteLater | null;
  /** The buffered lines in order. The first entry may be the remainder of a partly written line. */
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #dropped = 0;
  #failed = false;
  #retry: NodeJS.Timeout | null = null;
  #isScheduled = false;
  #isWriting = false;

  /**
   * If `writeLater` is given, `writeNow` may block, and is used only for the last lines before
   * exit.
   */
  constructor(writeNow: WriteNow, events: LogWriterEvents, writeLater: WriteLater | null = null) {
    this.#writeLater = writeLater;
    this.#writeNow = writeNow;
    this.#events = events;
  }

  /**
   * Whether another thread is writing to the descriptor. The descriptor must stay open until that
   * write finishes.
   */
  get isWriting(): boolean {
    return this.#isWriting;
  }

  /**
   * Writes a line, which must end with a line feed. Without `writeLater`, the line is written
   * immediately unless earlier lines are still buffered.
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

  /**
   * Writes as many buffered lines as possible now. For a regular file this call blocks, so use it
   * only before the process exits.
   */
  flush(): void {
    this.#writeWaiting();
    this.#reportDropped();
    this.#retryLater();
  }

  #continue(): void {
    const writeLater = this.#writeLater;
    if (writeLater === null) this.flush();
    else if (!this.#isScheduled && !this.#isWriting) {
      // Defer the background write to the end of this event-loop iteration. If the process exits in
      // this iteration, `flush` writes the last lines on the main thread, and those lines could
      // overtake a background write that had already started.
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
   * Makes a final attempt to write the buffered lines. Resolves when the buffer is empty, when a
   * write fails, or after `withinMs`.
   */
  async written(withinMs: number): Promise<void> {
    const limit = performance.now() + withinMs;
    while (this.#isWriting && performance.now() < limit) await sleep(1);
    this.flush();
    while (this.#waiting.length > 0 && !this.#failed && performance.now() < limit) {
      await sleep(LAST_RETRY_MS);
      this.flush();
    }
  }

  #writeWaiting(): void {
    for (let line = this.#waiting[0]; line !== undefined; line = this.#waiting[0]) {
      const count = this.#tryWrite(line);
      this.#waitingBytes -= count;
      if (count < line.length) {
        this.#waiting[0] = line.subarray(count);
        // After a partial write, try again. If there is an error, the next attempt reports it.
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

  /**
   * Reports the dropped lines, but only once half of the buffer is free, so that there is room for
   * the report itself.
   */
  #reportDropped(): void {
    if (this.#dropped === 0 || this.#waitingBytes > MAX_WAITING_BYTES / 2) return;
    const count = this.#dropped;
    this.#dropped = 0;
    this.#events.dropped(count);
  }
}

/**
 * Returns a non-blocking writer for stdout or stderr.
 *
 * A pipe or terminal is reopened through /proc if possible, because setting O_NONBLOCK on the
 * inherited descriptor would affect other processes that share the descriptor. A socket or another
 * user's pipe cannot be reopened. For those, Node's stream sets O_NONBLOCK and resets the flag at
 * exit, as in any Node program. Another user's terminal is left unchanged, so writes to that
 * terminal may block.
 */
export function writerTo(fd: 1 | 2): WriteNow {
  const to = fs.fstatSync(fd).isFile() ? fd : openedAnew(fd);
  return bytes => fs.writeSync(to, bytes);
}

/** Returns a writer that uses the thread pool, or null if `fd` is not a regular file. */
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
