/**
 * Injects each bug in turn and runs seeds until one finds it; and runs the same seeds for as long
 * without a bug, which must find nothing.
 */
import { PLAIN_API } from "../defaults.js";
import type { Bug } from "../plant/bug.js";
import { BUGS } from "../plant/index.js";
import type { Overrides } from "../script.js";
import type { Options } from "./options.js";
import { Pool } from "./pool.js";
import type { Task } from "./worker.js";

interface Found {
  readonly seed: number;
  readonly kind: string;
  /** In simulated time; 0: its process ended, which gave no time. */
  readonly atMs: number;
}

interface Hunt {
  readonly bug: Bug;
  /** The first seed that finds it, and the violation; null: none of those allowed. */
  readonly found: Found | null;
  /** The last error that shows that the injected text itself is wrong: it finds no bug. */
  readonly refused: string | null;
  readonly events: number;
}

/** Draws that a bug does not request are disabled, so that seeds remain valid when those change. */
const PLAINLY: Overrides = { turns: false, slow: [], sharing: false, sizes: false };
/** How much longer than with its bug a seed runs without it: what that delays may come later. */
const CONTROL_MORE_MS = 1_000;
/** A seed that is busy for this long counts as hung, which also finds the bug. */
const HANG_MS = 60_000;
/** By name or message: the client wraps some errors, which keeps only the message. */
const CODE_ERRORS =
  /\b(Reference|Type|Syntax)Error\b|\bis not (defined|iterable|a function)\b|Cannot read properties/;
/** The limits of `allowedSeeds`. */
const SPARE_FACTOR = 3;
const MIN_SEEDS = 40;

export async function plant(options: Options): Promise<boolean> {
  const { names, jobs, seeds } = options;
  const named = BUGS.filter(bug => names.length === 0 || names.some(one => bug.name.includes(one)));
  const bugs = named.map(bug => ({ ...bug, withinSeeds: seeds ?? allowedSeeds(bug) }));
  if (bugs.length === 0) throw new Error("no injected bug has such a name");
  const pool = poolWith(bugs, jobs);
  const hunts = await huntAll(bugs, jobs, hunt => console.log(lineOf(hunt)), pool);
  const isQuiet = await controlled(hunts, pool);
  pool.close();
  const missed = hunts.filter(({ found }) => found === null);
  for (const { bug } of missed) console.log(`NOT FOUND: ${bug.name}`);
  return isQuiet && missed.length === 0;
}

/** Workers in which each run has one of `bugs`, or none: each takes a while to become fast. */
export function poolWith(bugs: readonly Bug[], jobs: number): Pool {
  const changes = bugs.map(({ file, find, replace }) => ({ file, find, replace }));
  return new Pool({ jobs, changes, hangMs: HANG_MS });
}

/** Distributes bugs over the workers: those of `shared`, which has these bugs, or its own. */
export async function huntAll(
  bugs: readonly Bug[],
  jobs: number,
  told: (hunt: Hunt) => void,
  shared: Pool | null = null,
): Promise<readonly Hunt[]> {
  const pool = shared ?? poolWith(bugs, jobs);
  const hunts: Hunt[] = [];
  const left = bugs.entries();
  const one = async (): Promise<void> => {
    for (const [change, bug] of left) {
      const done = await hunt(bug, change, pool);
      hunts.push(done);
      told(done);
    }
  };
  await Promise.all(Array.from({ length: jobs }, one));
  if (shared === null) pool.close();
  return hunts;
}

/**
 * Allows a bug more seeds than it usually needs. A change to the product's timing reshuffles the
 * runs, and among a hundred bugs one is then likely to exceed its usual number by chance.
 */
export const allowedSeeds = (bug: Bug): number =>
  Math.max(MIN_SEEDS, SPARE_FACTOR * bug.withinSeeds);

/**
 * Whether this violation shows only that the injected text no longer fits its file, for example
 * after a variable was renamed. A bug that is meant to throw such an error names it in `by`.
 */
export const isCodeError = ({ by }: Pick<Bug, "by">, what: string): boolean =>
  CODE_ERRORS.test(what) && !CODE_ERRORS.test(by?.source ?? "");

function overridesOf({ overrides = {}, inDefaultMix }: Bug): Overrides {
  if (inDefaultMix) return overrides;
  return { ...PLAINLY, ...overrides, settings: { ...PLAIN_API, ...overrides.settings } };
}

async function hunt(bug: Bug, change: number, pool: Pool): Promise<Hunt> {
  let events = 0;
  let refused: string | null = null;
  const overrides = overridesOf(bug);
  for (let seed = 1; seed <= bug.withinSeeds; seed += 1) {
    const verdict = await pool.runOne({ seed, overrides, change });
    const { violation, events: ran, simulatedMs: atMs } = verdict;
    events += ran;
    if (violation === null) continue;
    if (isCodeError(bug, violation.what)) refused = violation.what;
    else if (bug.by?.test(violation.what) !== false)
      return { bug, found: { seed, kind: violation.kind, atMs }, refused, events };
  }
  return { bug, found: null, refused, events };
}

/** The same runs without any bug, each until the last of its bugs was found and a little longer. */
export function controlsOf(hunts: readonly Pick<Hunt, "bug" | "found">[]): readonly Task[] {
  const tasks = new Map<string, Task & { readonly untilMs: number }>();
  for (const { bug, found } of hunts) {
    if (found === null) continue;
    const task = { seed: found.seed, overrides: overridesOf(bug) };
    const key = JSON.stringify(task);
    const wholeMs = Number.MAX_SAFE_INTEGER;
    const untilMs = found.atMs === 0 ? wholeMs : found.atMs + CONTROL_MORE_MS;
    tasks.set(key, { ...task, untilMs: Math.max(untilMs, tasks.get(key)?.untilMs ?? 0) });
  }
  return [...tasks.values()];
}

/** Whether the seeds that found bugs pass with the same restrictions, but without any bug. */
async function controlled(hunts: readonly Hunt[], pool: Pool): Promise<boolean> {
  const tasks = controlsOf(hunts);
  const broken: string[] = [];
  await pool.run(tasks, ({ seed, overrides }, { violation }) => {
    if (violation !== null) broken.push(`${seed} ${JSON.stringify(overrides)} (${violation.what})`);
  });
  const what = broken.length === 0 ? "nothing is found" : `broken: seeds ${broken.join(", ")}`;
  console.log(`control, the same ${tasks.length} runs without any bug: ${what}`);
  return broken.length === 0;
}

export function lineOf({ bug, found, refused, events }: Hunt): string {
  const where = found === null ? "NOT FOUND" : `seed ${found.seed}`;
  const missed = refused === null ? bug.why : `the injected text fails: ${refused}`;
  const how = found === null ? missed : wayOf(found.kind);
  const seeds = `${where.padStart(9)} of ${String(bug.withinSeeds).padEnd(3)}`;
  return `${bug.name.padEnd(61)} ${seeds} ${String(events).padStart(8)} events  ${how}`;
}

function wayOf(kind: string): string {
  const isAssertion = kind.startsWith("AssertionError") || kind.startsWith("Assertion");
  return isAssertion ? `by the product's own ${kind}` : kind;
}
