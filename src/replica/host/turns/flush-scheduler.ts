/**
 * Runs a flush once at the end of each event-loop iteration in which `schedule` was called, so that
 * everything that arrived during the iteration is processed as one batch.
 */
import type { EndOfTurn } from "../../../base/ports.js";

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
