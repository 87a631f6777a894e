/** The result of one run: figures, and the violation as text and as a kind that can be compared. */
import { takeHits } from "./coverage.js";
import type { RunOptions } from "./run.js";
import { type Category, Violation } from "./truth.js";
import { withoutPadding } from "./value-sizes.js";
import { ENOUGH, type World } from "./world.js";

export interface Broken {
  readonly category: Category;
  /** The same for every seed with the same violation: names and numbers are left out. */
  readonly kind: string;
  readonly what: string;
  /** With the state of all nodes and the last notes. */
  readonly details: string;
}

export interface Verdict {
  readonly seed: number;
  readonly digest: string;
  readonly events: number;
  readonly simulatedMs: number;
  readonly cpuMs: number;
  readonly counts: Readonly<Record<string, number>>;
  readonly sometimes: Readonly<Record<string, number>>;
  readonly violation: Broken | null;
}

/** One run of any kind. */
export interface Simulation {
  readonly world: Pick<
    World,
    "seed" | "events" | "nowMs" | "notes" | "failure" | "endsAtMs" | "onNote"
  > & { describe?(): string };
  play(): Promise<void>;
  /** Called once at the end, also after a violation, which the result may replace. */
  finish(violation: Broken | null): Pick<Verdict, "digest" | "counts" | "violation">;
}

export async function verdictOf(run: Simulation, options: RunOptions): Promise<Verdict> {
  const { world } = run;
  // CPU time is measured, so that a busy machine makes no run look slow.
  const started = process.cpuUsage();
  world.endsAtMs = options.untilMs ?? Number.POSITIVE_INFINITY;
  if (options.onNote !== undefined) world.onNote = options.onNote;
  let violation: Broken | null = null;
  try {
    await run.play();
  } catch (error) {
    // The product may have caught the first failure, and thrown another error.
    if (error !== ENOUGH) violation = brokenBy(world.failure ?? error, contextOf(world));
  }
  const result = run.finish(violation);
  const { user, system } = process.cpuUsage(started);
  const { seed, events, nowMs: simulatedMs } = world;
  return {
    ...result,
    seed,
    events,
    simulatedMs,
    cpuMs: (user + system) / 1000,
    sometimes: takeHits(),
  };
}

export const contextOf = (world: Simulation["world"]): string =>
  [`at ${world.nowMs} ms`, world.describe?.() ?? [], world.notes.slice(-60)].flat().join("\n");

export function brokenBy(error: unknown, context: string): Broken {
  const { name, message, stack } = error as Error;
  const what = withoutPadding(error instanceof Violation ? message : `${name}: ${message}`);
  const shown = error instanceof Violation ? message : String(stack);
  const details = withoutPadding(`${shown}\n${context}`);
  return { category: categoryOf(error), kind: kindOf(what), what, details };
}

/** The product may wrap a violation. Any other exception counts as a violation of safety. */
function categoryOf(error: unknown): Category {
  if (error instanceof Violation) return error.category;
  return error instanceof Error ? categoryOf(error.cause) : "safety";
}

/** Replaces everything that differs between seeds by a dot. */
export function kindOf(what: string): string {
  return what
    .replace(/\(.*\)/g, "")
    .split(/\s+/)
    .map(word => (/[\d/@|]|\w:\w/.test(word) ? "…" : word))
    .join(" ")
    .replace(/(… ?)+/g, "… ")
    .trim();
}
