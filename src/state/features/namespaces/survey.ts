/** Counts the objects of a namespace in steps, between which the state may change. */
import type { ResultOf } from "holdfast-protocol";
import type { Mutable } from "../../../base/mutable.js";
import type { Steps } from "../../kernel/steps.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import type { QueueSettings } from "../queues/settings.js";
import type { WorkQueue } from "../queues/work-queue.js";
import {
  isLockInside,
  mutesInside,
  namespaceEnd,
  namespaceOf,
  ownsLease,
  reachesOutside,
  reachWork,
  runOfLock,
} from "./inside.js";

type Inspection = ResultOf<"namespace.inspect">;
export type NamespaceCounts = Mutable<Inspection["counts"]>;

export interface NamespaceSurvey {
  readonly counts: NamespaceCounts;
  readonly inUse: Mutable<Inspection["inUse"]>;
  /** Whether there is something that only the permission `configure` can remove. */
  hasSettings: boolean;
  /** A lock that cannot be deleted without changing something outside, or null. */
  tiedLock: string | null;
}

/** A table that is sorted by name. */
export interface NameTable {
  count(from: string, to: string): number;
  firstKey(from: string, to: string): string | undefined;
}

/** Examining this many objects takes about a millisecond. */
export const NAMES_PER_STEP = 500;

export const noCounts = (): NamespaceCounts => ({
  keys: 0,
  locks: 0,
  lockSettings: 0,
  queues: 0,
  items: 0,
  jobs: 0,
  sequences: 0,
  partitionSets: 0,
  declarations: 0,
  mutes: 0,
});

/** Returns the first name in [from, to) that any of the tables contains. */
export const firstName = (tables: readonly NameTable[], from: string, to: string) =>
  tables.map(table => table.firstKey(from, to)).sort()[0];

/** A job can be in any of these tables without being in the others. */
export const jobTables = ({ jobs, slots, outputs }: ReadonlyState): readonly NameTable[] => [
  jobs.defined,
  slots.jobs,
  outputs.all,
];

/** Returns the change that restores a queue's default settings, or null if it has them. */
export function settingsReset(
  { workQueues }: ReadonlyState,
  { settings }: WorkQueue,
): Partial<QueueSettings> | null {
  const defaults: Readonly<Record<string, unknown>> = { ...workQueues.defaults };
  const reset = Object.entries(settings)
    // The window is removed with the rate limit.
    .filter(([name, value]) => value !== defaults[name] && name !== "rateWindowMs")
    .map(([name, value]) => [name, defaults[name] ?? (typeof value === "string" ? "" : 0)]);
  return reset.length === 0 ? null : Object.fromEntries(reset);
}

/** `mayEnd` says whether the namespace may end a lease that was created for a lock. */
export function* surveyNamespace(
  state: ReadonlyState,
  prefix: string,
  wallMs: number,
  mayEnd: (lease: string) => boolean,
): Steps<NamespaceSurvey> {
  const { workQueues, partitions, expectations } = state;
  const end = namespaceEnd(prefix);
  const counts = noCounts();
  const inUse = { locks: 0, runs: 0, claims: 0, workers: 0 };
  const survey: NamespaceSurvey = { counts, inUse, hasSettings: false, tiedLock: null };

  yield* surveyKeys(state, prefix, survey, mayEnd);
  yield* eachName([workQueues.records], prefix, name => {
    const queue = workQueues.get(name) as WorkQueue;
    counts.queues++;
    counts.items += queue.size;
    inUse.claims += queue.counts.claimed;
    survey.hasSettings ||= queue.tenantConfig?.isOn || settingsReset(state, queue) !== null;
  });
  yield* eachName(jobTables(state), prefix, () => counts.jobs++);
  yield* eachName([partitions.sets], prefix, name => {
    counts.partitionSets++;
    inUse.workers += partitions.countWorkers(name);
  });
  yield* eachName([state.lockSettings], prefix, name => {
    if (isLockInside(state, prefix, name)) counts.lockSettings++;
  });
  yield* eachName([expectations.lock], prefix, name => {
    if (isLockInside(state, prefix, name)) counts.declarations++;
  });
  counts.declarations += expectations.queue.count(prefix, end);
  counts.sequences = state.sequences.records.count(prefix, end);
  counts.mutes = mutesInside(state, prefix).filter(mute => mute.untilWallMs > wallMs).length;
  survey.hasSettings ||= counts.lockSettings + counts.declarations + counts.mutes > 0;
  return survey;
}

/** Counts the locks, and takes all other keys with the prefix for plain keys. */
function* surveyKeys(
  state: ReadonlyState,
  prefix: string,
  survey: NamespaceSurvey,
  mayEnd: (lease: string) => boolean,
): Steps {
  const { kv, lockQueues } = state;
  const { counts, inUse } = survey;
  const end = namespaceEnd(prefix);
  let keys = kv.count(prefix, end) - (lockQueues.get(namespaceOf(prefix))?.size ?? 0);
  let examined = 0;
  const isStepOver = (work: number): boolean => {
    examined = examined >= NAMES_PER_STEP ? work : examined + work;
    return examined >= NAMES_PER_STEP;
  };
  for (let name = lockQueues.firstKey(prefix, end); name !== undefined; ) {
    const queue = lockQueues.get(name);
    const size = queue?.size ?? 0;
    keys -= size;
    if (size > 0 && isLockInside(state, prefix, name)) {
      if (runOfLock(state, queue) === null) counts.locks++;
      else inUse.runs++;
      for (let at = 0; at < size; at++) {
        const record = kv.get(queue?.keyAt(at) ?? "");
        if (record === undefined) break;
        const isForeign = ownsLease(state, record) && !mayEnd(record.lease);
        if (isForeign || reachesOutside(state, prefix, record)) survey.tiedLock ??= name;
        if (isStepOver(reachWork(state, record))) yield;
      }
    }
    if (isStepOver(1)) yield;
    name = lockQueues.firstKey(`${name}\0`, end);
  }
  inUse.locks = counts.locks;
  counts.keys = Math.max(0, keys);
}

function* eachName(
  tables: readonly NameTable[],
  prefix: string,
  visit: (name: string) => void,
): Steps {
  const end = namespaceEnd(prefix);
  for (let [from, visited] = [prefix, 1]; ; visited++) {
    const name = firstName(tables, from, end);
    if (name === undefined) return;
    visit(name);
    from = `${name}\0`;
    if (visited % NAMES_PER_STEP === 0) yield;
  }
}
