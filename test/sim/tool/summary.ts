/** Adds up verdicts, and prints the totals. */
import {
  DISASTERS_FOR_ALL,
  neverHit,
  RARE,
  RARE_IN_DISASTERS,
  type Rare,
  SEEDS_FOR_ALL,
} from "../coverage.js";
import type { Verdict } from "../verdict.js";

/** Precedes the kind of a violation in a disaster run. */
export const IN_DISASTER = "--disaster: ";

export class Summary {
  /** The number of runs, including disasters. */
  seeds = 0;
  disasters = 0;
  events = 0;
  simulatedMs = 0;
  /** Processor time of all workers together. */
  cpuMs = 0;
  readonly counts = new Map<string, number>();
  readonly sometimes = new Map<string, number>();
  /** Seeds by kind of violation. */
  readonly broken = new Map<string, number[]>();

  add(verdict: Verdict, isDisaster = false): void {
    if (isDisaster) this.disasters += 1;
    this.seeds += 1;
    this.events += verdict.events;
    this.simulatedMs += verdict.simulatedMs;
    this.cpuMs += verdict.cpuMs;
    addAll(this.counts, verdict.counts);
    addAll(this.sometimes, verdict.sometimes);
    const { violation } = verdict;
    if (violation === null) return;
    const kind = (isDisaster ? IN_DISASTER : "") + violation.kind;
    const known = this.broken.get(kind);
    if (known === undefined) this.broken.set(kind, [verdict.seed]);
    else known.push(verdict.seed);
  }

  get violations(): number {
    return [...this.broken.values()].reduce((sum, seeds) => sum + seeds.length, 0);
  }

  /** Events per second on one core. */
  get eventsPerSecond(): number {
    return Math.round((this.events / Math.max(1, this.cpuMs)) * 1000);
  }

  get neverHit(): readonly Rare[] {
    const { seeds, disasters } = this;
    return neverHit(seeds - disasters, Object.fromEntries(this.sometimes), disasters);
  }

  print(): void {
    const ratio = this.simulatedMs / Math.max(1, this.cpuMs);
    console.log(table(this.counts));
    if (this.seeds > this.disasters) this.#printPaths(RARE, `${SEEDS_FOR_ALL} seeds`);
    if (this.disasters > 0) this.#printPaths(RARE_IN_DISASTERS, `${DISASTERS_FOR_ALL} disasters`);
    console.log(
      `\n${this.seeds} seeds, ${this.events} events, ${this.eventsPerSecond} events/s a core, ` +
        `${ratio.toFixed(1)} times real time a core`,
    );
    this.printBroken();
  }

  #printPaths(paths: Readonly<Record<string, string>>, enough: string): void {
    console.log(`\nrare paths (all of them are required from ${enough} on)`);
    for (const [what, why] of Object.entries(paths)) {
      const times = String(this.sometimes.get(what) ?? 0);
      console.log(`${times.padStart(9)}  ${what.padEnd(40)} ${why}`);
    }
  }

  printBroken(): void {
    for (const what of this.neverHit) console.log(`NEVER: ${what}`);
    for (const [kind, seeds] of this.broken) {
      const shown = seeds.sort((a, b) => a - b).slice(0, 12);
      console.log(`BROKEN ${seeds.length}: ${kind}\n  seeds ${shown.join(" ")}`);
    }
    console.log(`${this.violations} violations`);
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
