/**
 * Empties a namespace with ordinary operations. Each stage passes once over one kind of object, in
 * the order of the names. The stages are generators that yield the calls to make.
 *
 * A page can end at any `yield`. The next page starts the same object again, possibly on another
 * node, and knows only the position. Each stage therefore reads from the state what is left.
 */
import {
  type ErrorCode,
  LIMITS,
  type OperationName,
  type ParamsOf,
  type ResultOf,
} from "holdfast-protocol";
import {
  firstName,
  isLockInside,
  isRunning,
  jobTables,
  lastRequests,
  mutesInside,
  NAMES_PER_STEP,
  type NamespaceCounts,
  type NameTable,
  namespaceEnd,
  type QueueItem,
  type ReadonlyState,
  reachesOutside,
  runOfLock,
  settingsReset,
} from "../../../state/index.js";
import { type Position, startOf } from "./cursor.js";

export interface InnerCall {
  readonly operation: OperationName;
  readonly params: object;
  /** An error that results from a race with a program, and does not fail the page. */
  readonly tolerated: ErrorCode | null;
}

/** Yields a call and receives its result, or yields null to let other work run. */
export type Calls<Result = void> = Generator<InnerCall | null, Result, unknown>;

export interface Pass {
  /** Read this again after each `yield`, because a snapshot may have replaced the state. */
  readonly state: ReadonlyState;
  readonly prefix: string;
  readonly force: boolean;
  readonly position: Position;
  readonly deleted: NamespaceCounts;
}

/** The reason why a pass cannot continue. */
export type Obstacle =
  | { readonly kind: "inUse" | "outrun" }
  | { readonly kind: "tiedLock" | "busySequence"; readonly name: string };

type Clear = (pass: Pass, name: string) => Calls<Obstacle | null>;

interface Stage {
  readonly tables: (pass: Pass) => readonly NameTable[];
  readonly clear: Clear;
}

const IN_USE: Obstacle = { kind: "inUse" };
/** A command of this size takes half of a log entry's work budget. */
const BATCH = 1_000;
const SEQUENCE_ATTEMPTS = 20;
/** A stage visits at most twice the names that it found at its start, and this many more. */
const SPARE_NAMES = 1_000;

/** Returns null if the call failed with the tolerated error. */
function* call<Name extends OperationName>(
  operation: Name,
  params: ParamsOf<Name>,
  tolerated: ErrorCode | null = null,
): Calls<ResultOf<Name> | null> {
  return (yield { operation, params, tolerated }) as ResultOf<Name> | null;
}

/** Yields `count` times for the current object, even if the rounds are spread over several pages. */
function* rounds({ position }: Pass, count: number): Generator<void> {
  for (position.bound ||= count + 1; position.bound > 1; position.bound--) yield;
}

const removeWorkers: Clear = function* (pass, name) {
  for (const _ of rounds(pass, pass.state.partitions.countWorkers(name))) {
    const [worker] = pass.state.partitions.workersOf(name);
    if (worker === undefined) return null;
    if (!pass.force) return IN_USE;
    yield* call("partition.leave", { name, lease: worker.lease });
  }
  return null;
};

const forgetJob: Clear = function* (pass, job) {
  if (isRunning(pass.state, job) && !pass.force) return IN_USE;
  if (pass.state.jobs.get(job) === undefined) yield* call("slot.forget", { job });
  else yield* call("job.forget", { job }, "NO_SUCH_JOB");
  pass.deleted.jobs++;
  return null;
};

/** The bound is a revision. Later requests belong to the time after the lock was deleted. */
const deleteLock: Clear = function* (pass, name) {
  const { prefix, position } = pass;
  position.bound ||= pass.state.revision;
  while (isLockInside(pass.state, prefix, name)) {
    const { state } = pass;
    const batch = { revision: position.bound, limit: LIMITS.txnOperations };
    const { records, emptied } = lastRequests(state, name, batch);
    if (records.length === 0) return null;
    if (!pass.force) return IN_USE;
    if (records.some(one => reachesOutside(state, prefix, one))) return { kind: "tiedLock", name };
    const locks = emptied.filter(queue => runOfLock(state, queue) === null).length;
    yield* call("kv.txn", { success: records.map(({ key }) => ({ delete: { key } })) });
    pass.deleted.locks += locks;
  }
  return null;
};

/** Ending a run has recorded it as abandoned. */
const forgetEndedRuns: Clear = function* (pass, job) {
  if (pass.force) yield* call("slot.forget", { job });
  return null;
};

const forgetSet: Clear = function* (pass, name) {
  const result = yield* call("partition.forget", { name }, "SET_IN_USE");
  // With `force`, a worker has joined again, and would have created the set again.
  if (result === null) return pass.force ? null : IN_USE;
  if (result.forgotten) pass.deleted.partitionSets++;
  return null;
};

/** The bound is an item ID. The newest items go first, so that a group loses its last items first. */
const purgeItems: Clear = function* (pass, name) {
  const { position } = pass;
  position.bound ||= pass.state.workQueues.counter + 1;
  for (;;) {
    const { workQueues } = pass.state;
    const queue = workQueues.get(name);
    if (queue === undefined) return null;
    if (queue.counts.claimed > 0 && !pass.force) return IN_USE;
    const items: QueueItem[] = [];
    workQueues.scanItemsBackward(queue, null, position.bound, item => items.push(item) < BATCH);
    if (items.length === 0) return null;
    const params = { name, ...(pass.force ? { ids: idsOf(items) } : unclaimed(items)) };
    pass.deleted.items += (yield* call("queue.purge", params, "NO_SUCH_ITEM"))?.purged ?? 0;
    countIfClosed(pass, name);
  }
};

const idsOf = (items: readonly QueueItem[]): number[] => items.map(({ id }) => id);

/** Selects items by their state too, which spares an item that is claimed before the purge. */
function unclaimed(items: readonly QueueItem[]): Omit<ParamsOf<"queue.purge">, "name"> {
  const waiting = items.filter(({ dead }) => !dead);
  if (waiting.length === 0) return { ids: idsOf(items), state: "dead" };
  return { ids: idsOf(waiting), state: "waiting", includeDelayed: true };
}

/** The state deletes a queue as soon as nothing is left of it. */
function countIfClosed({ state, deleted }: Pass, name: string): void {
  if (state.workQueues.get(name) === undefined) deleted.queues++;
}

const dropDedupeKeys: Clear = function* (pass, name) {
  const keys = (): number => pass.state.workQueues.get(name)?.dedupeKeys ?? 0;
  for (const _ of rounds(pass, Math.ceil(keys() / BATCH))) {
    if (keys() === 0) return null;
    yield* call("queue.dropkeys", { name });
    countIfClosed(pass, name);
  }
  return null;
};

const resetQueue: Clear = function* (pass, name) {
  const queue = () => pass.state.workQueues.get(name);
  if (queue()?.tenantConfig?.isOn) yield* call("queue.configuretenants", { name, off: true });
  const left = queue();
  const reset = left === undefined ? null : settingsReset(pass.state, left);
  if (reset !== null) yield* call("queue.configure", { name, ...reset });
  pass.deleted.queues++;
  return null;
};

const dropSequence: Clear = function* (pass, name) {
  for (const _ of rounds(pass, SEQUENCE_ATTEMPTS)) {
    const nextNumber = pass.state.sequences.get(name)?.next;
    if (nextNumber === undefined) return null;
    if ((yield* call("sequence.drop", { name, nextNumber }, "SEQUENCE_MISMATCH")) === null)
      continue;
    pass.deleted.sequences++;
    return null;
  }
  return { kind: "busySequence", name };
};

/** Deletes a batch of keys from `key` on. A range spares lock requests, whenever they were made. */
const deleteKeys: Clear = function* (pass, key) {
  const { prefix, position } = pass;
  const end = namespaceEnd(prefix);
  let [examined, hasPlainKeys, rangeEnd] = [0, false, end];
  pass.state.kv.scan(key, end, (next, { request }) => {
    if (examined++ === BATCH) rangeEnd = next;
    else hasPlainKeys ||= request === null;
    return rangeEnd === end;
  });
  if (hasPlainKeys)
    pass.deleted.keys += (yield* call("kv.delete", { key, rangeEnd }))?.deleted ?? 0;
  else yield null;
  position.quota -= examined - 1;
  position.from = rangeEnd === end ? AFTER_ALL_KEYS : rangeEnd.slice(prefix.length);
  return null;
};

const AFTER_ALL_KEYS = "\xff".repeat(LIMITS.keyBytes);

const resetLock: Clear = function* (pass, name) {
  if (!isLockInside(pass.state, pass.prefix, name)) return null;
  yield* call("lock.configure", { name, permits: 0, lockDelayMs: 0, maxHoldMs: 0 });
  pass.deleted.lockSettings++;
  return null;
};

const declarations = (kind: "lock" | "queue"): Stage => ({
  tables: ({ state }) => [state.expectations[kind]],
  *clear(pass, name) {
    if (kind === "lock" && !isLockInside(pass.state, pass.prefix, name)) return null;
    yield* call("diagnosis.expect", { kind, name });
    pass.deleted.declarations++;
    return null;
  },
});

/** The state does not sort the mutes by name. */
function mutedNames({ state, prefix }: Pass): readonly NameTable[] {
  const names = mutesInside(state, prefix).map(({ name }) => name);
  return [
    { count: () => names.length, firstKey: from => names.filter(name => name >= from).sort()[0] },
  ];
}

const unmute: Clear = function* (pass, name) {
  const mutes = mutesInside(pass.state, pass.prefix).filter(mute => mute.name === name);
  for (const kind of new Set(mutes.map(({ subject }) => subject)))
    pass.deleted.mutes += (yield* call("diagnosis.unmute", { kind, name }))?.unmuted ?? 0;
  return null;
};

const sets = ({ state }: Pass) => [state.partitions.sets];
const jobs = ({ state }: Pass) => jobTables(state);
const queues = ({ state }: Pass) => [state.workQueues.records];

/**
 * Workers and jobs go before the locks, so that nobody takes over a partition or a run. Settings go
 * after their objects, so that no item is claimed because a pause has ended.
 */
export const STAGES: readonly Stage[] = [
  { tables: sets, clear: removeWorkers },
  { tables: jobs, clear: forgetJob },
  { tables: ({ state }) => [state.lockQueues], clear: deleteLock },
  { tables: jobs, clear: forgetEndedRuns },
  { tables: sets, clear: forgetSet },
  { tables: queues, clear: purgeItems },
  { tables: queues, clear: dropDedupeKeys },
  { tables: queues, clear: resetQueue },
  { tables: ({ state }) => [state.sequences.records], clear: dropSequence },
  { tables: ({ state }) => [state.kv], clear: deleteKeys },
  { tables: ({ state }) => [state.lockSettings], clear: resetLock },
  declarations("lock"),
  declarations("queue"),
  { tables: mutedNames, clear: unmute },
];

/** Continues from the position to the end of the last stage, or to an obstacle. */
export function* runStages(pass: Pass): Calls<Obstacle | null> {
  const { position } = pass;
  for (const stage of STAGES.slice(position.stage)) {
    const obstacle = yield* runStage(pass, stage);
    if (obstacle !== null) return obstacle;
    Object.assign(position, startOf(position.stage + 1));
  }
  return null;
}

function* runStage(pass: Pass, { tables, clear }: Stage): Calls<Obstacle | null> {
  const { prefix, position } = pass;
  const end = namespaceEnd(prefix);
  position.quota ||= tables(pass).reduce(
    (sum, one) => sum + 2 * one.count(prefix, end),
    SPARE_NAMES,
  );
  for (let visited = 1; ; visited++) {
    const name = firstName(tables(pass), prefix + position.from, end);
    if (name === undefined) return null;
    if (position.quota === 1) return { kind: "outrun" };
    const from = name.slice(prefix.length);
    if (from !== position.from) Object.assign(position, { from, bound: 0 });

    const obstacle = yield* clear(pass, name);
    if (obstacle !== null) return obstacle;
    // A stage that works in batches has already moved on.
    if (position.from === from) position.from += "\0";
    position.quota = Math.max(1, position.quota - 1);
    position.bound = 0;
    if (visited % NAMES_PER_STEP === 0) yield null;
  }
}
