/**
 * Items that were with a worker when it died are tried again. If that happens again and again, one
 * of them may be what kills it, and the others would use up their attempts beside it. So after half
 * of the attempts they are tried apart, each when the one before it is over:
 *
 *     five items are claimed by a process that ends, five times
 *     now the first is tried alone; it is done, and the second is tried
 *     the third ends the process: it goes behind the fifth, and the fourth is tried
 *     the third is tried last, ends the process again, and is dead after its tenth attempt
 *
 * Other items are claimed meanwhile. Each item also waits for its own pause between attempts.
 */
import type { ReplicatedState } from "../replicated-state.js";
import { itemKey, type QueueItem, stateOf } from "./item.js";

// Part of the log entry format: they decide what apply does.
/** Before, the deaths may have had other causes, and all are tried at once. */
const MIN_DEATHS = 3;
/**
 * How long after the end of its own pause an item waits for the item before it, which may take
 * days. So the pause of a held item ends at `dueMs - HELD_MS`.
 */
const HELD_MS = 3_600_000;
/** As many as one lease may have. */
const MAX_APART = 1_000;

const keyOf = ({ queue, id }: QueueItem): string => itemKey(queue, id);

/** An item that a dead worker had. */
export interface Ended {
  readonly item: QueueItem;
  /** The one that waited for it, and is tried now. */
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
 * The item that waits until this one is over, unless its time was up or it was tried on request.
 */
export function waitingFor(
  { workQueues }: ReplicatedState,
  item: QueueItem,
): QueueItem | undefined {
  const next = item.next === "" ? undefined : workQueues.items.get(item.next);
  return next?.isHeld === true && stateOf(next) === "delayed" ? next : undefined;
}

/** The item before this one is over: done, dead, or to be tried later. */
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

/** The last of those that wait, beginning with `first`; undefined: there are too many. */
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
  // Before format 5 a held item lost its pause.
  const pauseEndMs = applying.format >= 5 ? Math.max(item.dueMs, clusterTimeMs) : clusterTimeMs;
  workQueues.put(queue, item, { ...item, isHeld: true, dueMs: pauseEndMs + HELD_MS });
  workQueues.put(workQueues.ofItem(before), before, { ...before, next: keyOf(item) });
}
