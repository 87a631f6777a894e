/**
 * Runs the flush phases once at the end of each event-loop iteration, so that everything that
 * arrived during the iteration is processed as one batch. The phases run in the order given
 * (keep-alives, expiries, proposals, reads, streams, responses; see turns.ts). If `schedule` is
 * not called during an iteration, no phases run.
 */
import type { EndOfTurn } from "../base/ports.js";

export class FlushScheduler {
  readonly #endOfTurn: EndOfTurn;
  readonly #run = (): void => this.#end();
  #phases: readonly (() => void)[] = [];
  #scheduled = false;

  constructor(endOfTurn: EndOfTurn) {
    this.#endOfTurn = endOfTurn;
  }

  /** Sets the phases. Must be called once, before the first `schedule`. */
  define(phases: readonly (() => void)[]): void {
    this.#phases = phases;
  }

  /** Makes the phases run at the end of this iteration. */
  schedule(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#endOfTurn.schedule(this.#run);
  }

  #end(): void {
    this.#scheduled = false;
    for (const phase of this.#phases) phase();
  }
}
