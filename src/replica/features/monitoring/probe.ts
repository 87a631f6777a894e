/** An empty read that health checks use to test whether this node can serve linearizable reads. */

import type { Failure } from "../../coordinator/index.js";
import type { Outbox } from "../../kernel/calls/outbox.js";
import type { ReadTask } from "../../kernel/reads/reads.js";

export class Probe implements ReadTask {
  readonly #outbox: Outbox;
  readonly #done: (confirmed: boolean) => void;

  constructor(outbox: Outbox, done: (confirmed: boolean) => void) {
    this.#outbox = outbox;
    this.#done = done;
  }

  run(): void {
    this.#outbox.post({ deliver: () => this.#done(true) });
  }

  fail(_failure: Failure): void {
    this.#outbox.post({ deliver: () => this.#done(false) });
  }
}
