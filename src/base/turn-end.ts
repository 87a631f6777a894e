/**
 * Runs work in stages at the end of an event-loop iteration. Within one iteration, incoming
 * requests become entries, the log sends and applies entries, and responses are sent.
 */
import type { TurnStage } from "./ports.js";

export class TurnEnd {
  readonly #stages: (() => void)[][] = [[], [], [], []];

  get isEmpty(): boolean {
    return this.#stages.every(callbacks => callbacks.length === 0);
  }

  clear(): void {
    for (const callbacks of this.#stages) callbacks.length = 0;
  }

  add(callback: () => void, stage: TurnStage): void {
    (this.#stages[stage] as (() => void)[]).push(callback);
  }

  /**
   * Runs the stages in order. A callback that is added during this call also runs in this call,
   * provided that it belongs to a stage that has not started yet. Otherwise it waits for the next
   * call. If a callback throws, the remaining callbacks also wait for the next call.
   */
  run(): void {
    for (let stage = 0; stage < this.#stages.length; stage += 1) {
      const due = this.#stages[stage] as (() => void)[];
      if (due.length === 0) continue;
      this.#stages[stage] = [];
      let done = 0;
      try {
        while (done < due.length) due[done++]?.();
      } finally {
        if (done < due.length)
          this.#stages[stage] = due.slice(done).concat(this.#stages[stage] as (() => void)[]);
      }
    }
  }
}
