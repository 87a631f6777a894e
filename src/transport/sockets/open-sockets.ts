/**
 * How many sockets of clients are open in all socket threads, in memory that they share. Each has a
 * file descriptor, so a thread must keep the limit without asking the main thread.
 *
 * A socket counts until the main thread has learnt that it is closed. So clients that connect and
 * disconnect quickly cannot fill its memory with notices.
 */
export class OpenSockets {
  readonly #max: number;
  /** One count for each thread. */
  readonly #counts: Int32Array;
  readonly #thread: number;

  constructor(counts: SharedArrayBuffer, thread: number, max: number) {
    this.#counts = new Int32Array(counts);
    this.#thread = thread;
    this.#max = max;
  }

  /** Counts one more; false: that is beyond the limit. */
  add(): boolean {
    Atomics.add(this.#counts, this.#thread, 1);
    let open = 0;
    for (let thread = 0; thread < this.#counts.length; thread += 1)
      open += Atomics.load(this.#counts, thread);
    return open <= this.#max;
  }

  remove(): void {
    Atomics.sub(this.#counts, this.#thread, 1);
  }

  /** The thread has ended, and its sockets with it. */
  clear(): void {
    Atomics.store(this.#counts, this.#thread, 0);
  }
}
