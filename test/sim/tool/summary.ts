/** Adds up verdicts. Prints each failure when it is added, and the totals at the end. */
import { RARE, RARE_IN_DISASTERS } from "../coverage.js";
import type { Verdict } from "../verdict.js";
import { flagsOf } from "./options.js";
import type { Task } from "./worker.js";

export class Summary {
  /** The number of runs, including disasters. */
  seeds = 0;
  disasters = 0;
  violations = 0;
  safetyViolations = 0;
  events = 0;
  simulatedMs = 0;
  /** Processor time of all workers together. */
  cpuMs = 0;
  readonly counts = new Map<string, number>();
  readonly sometimes = new Map<string, number>();
  /** The first failed run of each kind of violation. */
  readonly broken = new Map<string, Task>();

  add(task: Task, verdict: Verdict): void {
    if (task.overrides?.disaster !== undefined) this.disasters += 1;
    this.seeds += 1;
    this.events += verdict.events;
    this.simulatedMs += verdict.simulatedMs;
    this.cpuMs += verdict.cpuMs;
    addAll(this.counts, verdict.counts);
    addAll(this.sometimes, verdict.sometimes);
    const { violation } = verdict;
    if (violation === null) return;
    const { category, kind, what } = violation;
    this.violations += 1;
    if (category === "safety") this.safetyViolations += 1;
    if (!this.broken.has(kind)) this.broken.set(kind, task);
    console.log(`BROKEN (${category}): ${what}`);
    console.log(`  npm run sim -- --seed ${task.seed}${flagsOf(task.overrides)}`);
  }

  /** Events per second on one core. */
  get eventsPerSecond(): number {
    return Math.round((this.events / Math.max(1, this.cpuMs)) * 1000);
  }

  print(): void {
    const ratio = this.simulatedMs / Math.max(1, this.cpuMs);
    console.log(table(this.counts));
    if (this.seeds > this.disasters) this.#printPaths(RARE);
    if (this.disasters > 0) this.#printPaths(RARE_IN_DISASTERS);
    console.log(
      `\n${this.eventsPerSecond} events/s and ${ratio.toFixed(1)} times real time a core`,
    );
  }

  get totals(): string {
    const { seeds, disasters, violations, safetyViolations } = this;
    const runs = `${seeds - disasters} seeds and ${disasters} disasters`;
    return `${runs}, ${violations} violations (${safetyViolations} of safety)`;
  }

  #printPaths(paths: Readonly<Record<string, string>>): void {
    console.log("\nrare paths");
    for (const [what, why] of Object.entries(paths)) {
      const times = String(this.sometimes.get(what) ?? 0);
      console.log(`${times.padStart(9)}  ${what.padEnd(40)} ${why}`);
    }
  }
}

function addAll(to: Map<string, number>, from: Readonly<Record<string, number>>): void {
  for (const [what, times] of Object.entries(from)) to.set(what, (to.get(what) ?? 0) + times);
}

/** Three columns, by name. */
function table(counts: ReadonlyMap<string, number>): string {
  const cells = [...counts]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([what, times]) => `${String(times).padStart(9)}  ${what.padEnd(24)}`);
  const rows: string[] = [];
  for (let at = 0; at < cells.length; at += 3)
    rows.push(
      cells
        .slice(at, at + 3)
        .join("")
        .trimEnd(),
    );
  return rows.join("\n");
}
