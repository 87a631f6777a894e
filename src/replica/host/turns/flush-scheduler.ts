/**
 * Runs a flush once at the end of each event-loop iteration in which `schedule` was called, so that
 * everything that arrived during the iteration is processed as one batch.
 */
import type { Clock, EndOfTurn } from "../../../base/ports.js";

export class FlushScheduler {
  readonly #endOfTurn: EndOfTurn;
  readonly #run: () => void;
  #scheduled = false;

  constructor(endOfTurn: EndOfTurn, flush: () => void) {
    this.#endOfTurn = endOfTurn;
    this.#run = (): void => {
      this.#scheduled = false;
      flush();
    };
  }

  schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#endOfTurn.schedule(this.#run);
  }
}

/**
 * Returns a function that schedules a flush after a delay. A call has no effect while an earlier
 * call's timer is running, so the caller must repeat its call in each flush.
 */
export function delayedFlush(
  clock: Pick<Clock, "after">,
  scheduler: FlushScheduler,
): (delayMs: number) => void {
  let isSet = false;
  return delayMs => {
    if (isSet) return;
    isSet = true;
    clock.after(delayMs, () => {
      isSet = false;
      scheduler.schedule();
    });
  };
}
