/**
 * Counts the open client sockets of all socket threads in shared memory. Each socket uses a file
 * descriptor from the moment it is accepted, so a thread must enforce the socket limit without
 * waiting for the main thread.
 *
 * A closed socket is still counted until the main thread has processed the close notification, so
 * the limit also bounds the number of pending notifications. Without that bound, clients that
 * connect and disconnect rapidly could fill the main thread's memory.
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

  /** Counts another socket. Returns false if the total now exceeds the limit. */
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

  /**
   * Resets a thread's count after the thread has exited, because the exit closed all of the
   * thread's sockets.
   */
  clear(): void {
    Atomics.store(this.#counts, this.#thread, 0);
  }
}
