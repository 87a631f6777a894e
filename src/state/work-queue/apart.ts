/**
 * Isolates items that may be crashing their workers. Items whose worker died are retried. If that
 * keeps happening, one item may be the cause, and the items claimed with it would use up their
 * attempts too. After half of the attempts, the items are therefore tried one after another:
 *
 *     a process claims five items and crashes, five times in a row
 *     the first item is now tried alone and succeeds, and so does the second
 *     the third item crashes the process and moves behind the fifth; the fourth is tried
 *     the third item is tried last, keeps crashing, and is dead after its tenth attempt
 *
 * Other items can be claimed meanwhile. Each item still waits for its own backoff between attempts.
 */
import type { ReplicatedState } from "../replicated-state.js";
import { itemKey, type QueueItem, stateOf } from "./item.js";

// These limits affect the results of commands, so they are part of the log entry format.
/** Fewer deaths may have other causes, so the items are still retried together. */
const MIN_DEATHS = 3;
/**
 * The longest time that an item waits for its predecessor, which may take days, after its own
 * backoff has ended. The backoff of a held item therefore ends at `dueMs - HELD_MS`.
 */
const HELD_MS = 3_600_000;
/** The maximum length of a chain, which equals the number of claims that one lease may hold. */
const MAX_APART = 1_000;

const keyOf = ({ queue, id }: QueueItem): string => itemKey(queue, id);

/** An item whose worker died. */
export interface Ended {
  readonly item: QueueItem;
  /** The item that was waiting for it and is tried now. */
  readonly waited: QueueItem | undefined;
}

export function tryApart(state: ReplicatedState, ended: readonly Ended[]): void {
  const { items } = state.workQueues;
  let last = "";
  for (const { item, waited } of ended) {
    const { maxAttempts } = state.workQueues.ofItem(item).settings;
    if (item.dead || item.deaths < Math.max(MIN_DEATHS, maxAttempts / 2)) continue;
    const waiting = waited === undefined ? undefined : lastAfter(state, keyOf(waited));
    holdBehind(state, waiting ?? items.get(last), items.get(keyOf(item)));
    if (waiting === undefined) last = keyOf(item);
  }
}

/**
 * Returns the item that is waiting for this item, unless that wait has timed out or the item was
 * requeued by hand.
 */
export function waitingFor(
  { workQueues }: ReplicatedState,
  item: QueueItem,
): QueueItem | undefined {
  const next = item.next === "" ? undefined : workQueues.items.get(item.next);
  return next?.isHeld === true && stateOf(next) === "delayed" ? next : undefined;
}

/** Releases the next item in the chain, because `over` is done, dead or postponed. */
export function tryNext(state: ReplicatedState, over: QueueItem): void {
  const item = waitingFor(state, over);
  if (item === undefined) return;
  const { applying, clusterTimeMs: sinceMs, isQuiet, workQueues } = state;
  const queue = workQueues.ofItem(item);
  const pauseEndMs = item.dueMs - HELD_MS;
  if (pauseEndMs > sinceMs) {
    workQueues.put(queue, item, { ...item, isHeld: false, dueMs: pauseEndMs });
    return;
  }
  workQueues.put(queue, item, { ...item, isHeld: false, dueMs: 0, sinceMs });
  queue.ready.putBack(item.id, item.turn);
  if (queue.claimable > 0 && !isQuiet) applying.out.itemsClaimable(queue.name);
}

/** Returns the last item of the chain that starts at `first`, or undefined if it is too long. */
function lastAfter(state: ReplicatedState, first: string): QueueItem | undefined {
  let item = state.workQueues.items.get(first);
  for (let seen = 1; seen < MAX_APART && item !== undefined; seen++) {
    const next = waitingFor(state, item);
    if (next === undefined) return item;
    item = next;
  }
  return undefined;
}

function holdBehind(
  state: ReplicatedState,
  before: QueueItem | undefined,
  item: QueueItem | undefined,
): void {
  if (before === undefined || item === undefined || before === item) return;
  const { applying, workQueues, clusterTimeMs } = state;
  const queue = workQueues.ofItem(item);
  if (stateOf(item) === "ready") queue.ready.remove(item.id, item.turn);
  // Before format 5, a held item lost its backoff.
  const pauseEndMs = applying.format >= 5 ? Math.max(item.dueMs, clusterTimeMs) : clusterTimeMs;
  workQueues.put(queue, item, { ...item, isHeld: true, dueMs: pauseEndMs + HELD_MS });
  workQueues.put(workQueues.ofItem(before), before, { ...before, next: keyOf(item) });
}
