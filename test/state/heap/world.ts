/** A state machine whose real heap usage can be measured. */
import { getHeapStatistics } from "node:v8";
import type { Command, CommandResult, StateLimits } from "../../../src/state/index.js";
import { Driver, type Step } from "../driver.js";

/** The project `heap` in vitest.config.ts exposes `gc`. */
export function liveHeapBytes(): number {
  (gc as () => void)();
  return getHeapStatistics().used_heap_size;
}

const COMMANDS_PER_ENTRY = 4;

export class World {
  readonly driver: Driver;
  readonly count: number;

  /**
   * The cluster is old and has been restored, because V8 needs more memory for times and revisions
   * beyond 31 bits.
   */
  constructor(count: number, limits: Partial<StateLimits>) {
    this.count = count;
    this.driver = new Driver(limits);
    this.driver.nowMs = 2 ** 33;
    this.do({ kind: "system.restore", quietMs: 0, keepsSequences: false });
    this.pass(1);
  }

  get wallMs(): number {
    return this.driver.wallAheadMs + this.driver.nowMs;
  }

  do(command: Command): CommandResult {
    return accepted(this.driver.do(command));
  }

  /** Applies a command for each object. Time passes, because some indexes have a row per time. */
  each(make: (n: number) => Command | Step, count = this.count): void {
    for (let from = 0; from < count; from += COMMANDS_PER_ENTRY) {
      const length = Math.min(COMMANDS_PER_ENTRY, count - from);
      const made = Array.from({ length }, (_, n) => make(from + n));
      this.driver.nowMs++;
      const steps = made.map(one => ("kind" in one ? { command: one } : one));
      for (const event of this.driver.apply(...steps))
        if (event.event === "answer") accepted(event.result);
    }
  }

  /** Lets time pass, and appends enough entries to handle a deadline for each object. */
  pass(ms: number): void {
    this.driver.nowMs += ms;
    for (let handled = 0; handled <= 2 * this.count; handled += 1_000) this.driver.apply();
  }
}

function accepted(result: CommandResult): CommandResult {
  if (result.kind === "refused") throw new Error(JSON.stringify(result));
  return result;
}
