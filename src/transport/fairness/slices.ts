/**
 * One time budget for the work that sockets cause before and after requests are handled: parsing
 * their bytes, and encoding the output that waited for a slow client. Node calls back for every
 * ready socket in one iteration, so without a shared budget the cost would grow with their number.
 */
import type { Clock, EndOfTurn } from "../../base/ports.js";
import { Ring } from "../../base/ring.js";
import { TimeBudget } from "../../base/time-budget.js";

export class Slices {
  readonly #budget: TimeBudget;
  readonly #endOfTurn: EndOfTurn;
  readonly #waiting = new Ring<() => void>();
  readonly #nextIteration = (): void => this.#iterate();
  #isScheduled = false;

  constructor({ clock, endOfTurn }: { clock: Clock; endOfTurn: EndOfTurn }) {
    this.#budget = new TimeBudget(clock, "sockets", () => this.#schedule());
    this.#endOfTurn = endOfTurn;
  }

  /** Whether the budget is used up. Running work that can stop should continue with `later`. */
  get isSpent(): boolean {
    return this.#budget.isSpent;
  }

  /** Runs `work` immediately if the budget allows it, and otherwise in a later iteration. */
  run(work: () => void): void {
    if (this.isSpent || this.#waiting.length > 0) this.later(work);
    else this.now(work);
  }

  /** Runs `work` even if the budget is used up, and counts its time. */
  now(work: () => void): void {
    this.#schedule();
    const isOutermost = this.#budget.start();
    try {
      work();
    } finally {
      if (isOutermost) this.#budget.stop();
    }
  }

  /** Queues `work` behind the work that is already waiting. */
  later(work: () => void): void {
    this.#waiting.push(work);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#endOfTurn.schedule(this.#nextIteration);
  }

  /** The waiting work and new input get separate slices, so that neither starves the other. */
  #iterate(): void {
    this.#isScheduled = false;
    this.#budget.renew();
    this.#budget.drain(this.#waiting, work => this.now(work));
    this.#budget.renew();
  }
}
