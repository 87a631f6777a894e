/** Reads over many lock queues, for lists and the diagnosis: a bounded step at a time. */
import { isActiveRequest, type KvRecord } from "../kv/record.js";
import type { ReadonlyState } from "../replicated-state.js";
import type { LockQueue } from "./lock-queue.js";

/** The state's own records: never change them. */
export interface LockFacts {
  readonly name: string;
  readonly holderCount: number;
  readonly waiterCount: number;
  /** The first that holds it; undefined: nobody does, or only a lock delay keeps it closed. */
  readonly holder: KvRecord | undefined;
  /** The first in the queue, which has waited longest. */
  readonly waiter: KvRecord | undefined;
}

/** An end of a request for a lock is remembered for a while: then the queue is visited, too. */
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

/** From so many remembered grants on one can say what is usual. */
const MIN_SAMPLES = 3;

/** How long the longest of its last grants was held; null: too few are remembered. */
export function usualHoldMs(state: ReadonlyState, name: string): number | null {
  const held = (state.lockQueues.get(name)?.recent() ?? []).filter(one => one.held);
  if (held.length < MIN_SAMPLES) return null;
  return Math.max(...held.map(({ sinceMs, endedMs }) => endedMs - sinceMs));
}
