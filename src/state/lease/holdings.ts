/** What hangs on a lease: locks, runs of jobs, waits, items of work queues. */
import { type ActiveRequest, isActiveRequest } from "../kv/record.js";
import type { ReadonlyState } from "../replicated-state.js";

export interface Holding {
  readonly kind: "lock" | "run" | "item";
  /** Of the lock, job or work queue. */
  readonly name: string;
  /** False: it waits for it. */
  readonly isHeld: boolean;
  /** Cluster time since when it holds it or waits for it. */
  readonly sinceMs: number;
  /** What its client publishes with it, as a candidate of an election does. */
  readonly value: string;
  /** Of a grant or a claimed item. */
  readonly token: number;
  /** Of a lock or a run: the state's own record. Never change it. */
  readonly request: ActiveRequest | null;
}

/** The first `limit` locks in order of bytes, and as many items. */
export function holdingsOf(state: ReadonlyState, lease: string, limit: number): Holding[] {
  const found: Holding[] = [];
  for (const key of state.leaseKeys.requests(lease)) {
    if (found.length >= limit) break;
    const record = state.kv.get(key);
    if (!isActiveRequest(record)) continue;
    const { name, granted, extra, grantedMs, enteredMs } = record.request;
    found.push({
      kind: extra.claim === null ? "lock" : "run",
      name: extra.claim?.job ?? name,
      isHeld: granted,
      sinceMs: granted ? grantedMs : enteredMs,
      value: record.value,
      token: record.createRevision,
      request: record,
    });
  }
  for (const token of state.workQueues.tokensOf(lease).slice(0, limit)) {
    const item = state.workQueues.claimed(token);
    if (item === undefined) continue;
    const { name } = state.workQueues.ofItem(item);
    const { sinceMs } = item;
    found.push({ kind: "item", name, isHeld: true, sinceMs, value: "", token, request: null });
  }
  return found;
}
