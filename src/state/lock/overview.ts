/** Reads many lock queues in bounded steps, for listings and diagnosis. */
import { isActiveRequest, type KvRecord } from "../kv/record.js";
import type { ReadonlyState } from "../replicated-state.js";
import type { LockQueue } from "./lock-queue.js";

/** A summary of one lock. It contains the state's own records, which must not be modified. */
export interface LockFacts {
  readonly name: string;
  readonly holderCount: number;
  readonly waiterCount: number;
  /** The first holder. It is undefined if the lock is free or only in its lock delay. */
  readonly holder: KvRecord | undefined;
  /** The first waiter, which has waited longest. */
  readonly waiter: KvRecord | undefined;
}

/**
 * Visits up to `limit` queues whose names follow `after`, including empty queues that remember
 * recent grants. If there may be more queues, returns the name of the last queue that was visited.
 */
export function scanLocks(
  state: ReadonlyState,
  after: string,
  limit: number,
  visit: (facts: LockFacts) => void,
): string | null {
  let visited = 0;
  let next: string | null = null;
  state.lockQueues.scan(after === "" ? "" : `${after}\0`, null, queue => {
    const { name } = queue;
    visit(factsOf(state, name, queue));
    visited++;
    if (visited >= limit) next = name;
    return next === null;
  });
  return next;
}

export const lockFacts = (state: ReadonlyState, name: string): LockFacts =>
  factsOf(state, name, state.lockQueues.get(name));

function factsOf(state: ReadonlyState, name: string, queue: LockQueue | undefined): LockFacts {
  const granted = queue?.granted ?? 0;
  const size = queue?.size ?? 0;
  const recordAt = (position: number): KvRecord | undefined => {
    const key = position < size ? queue?.keyAt(position) : undefined;
    const record = key === undefined ? undefined : state.kv.get(key);
    return isActiveRequest(record) ? record : undefined;
  };
  return {
    name,
    holderCount: granted,
    waiterCount: size - granted,
    holder: granted === 0 ? undefined : recordAt(0),
    waiter: recordAt(granted),
  };
}

/** The number of remembered grants that is needed to estimate the usual hold time. */
const MIN_SAMPLES = 3;

/** Returns the longest hold time among recent grants, or null if too few grants are remembered. */
export function usualHoldMs(state: ReadonlyState, name: string): number | null {
  const held = (state.lockQueues.get(name)?.recent() ?? []).filter(one => one.held);
  if (held.length < MIN_SAMPLES) return null;
  return Math.max(...held.map(({ sinceMs, endedMs }) => endedMs - sinceMs));
}
