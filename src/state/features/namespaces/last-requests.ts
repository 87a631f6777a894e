/**
 * Chooses lock requests that can be deleted without granting a lock. A request blocks only the
 * requests behind it, so a queue is emptied from the back. A multi-lock is in several queues:
 *
 *     lock A: H (holder), M      lock B: M, W
 *     deleting M, the last request of A, would grant B to W, so the order is W, M, H
 */
import type { KvRecord } from "../../core/kv/record.js";
import type { LockQueue } from "../../core/lock/lock-queue.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import { partsOf } from "./inside.js";

/** Bounds the search. In a longer chain of waiting multi-locks, a waiter may be granted. */
const MAX_CHAIN = 500;

export interface LastRequests {
  readonly records: readonly KvRecord[];
  /** The queues that contain no request up to the revision once the records are deleted. */
  readonly emptied: readonly LockQueue[];
}

/** Ignores the requests that were created after `revision`. `limit` counts every part. */
export function lastRequests(
  state: ReadonlyState,
  name: string,
  { revision, limit }: { readonly revision: number; readonly limit: number },
): LastRequests {
  const sizes = new Map<LockQueue, number>();
  const sizeOf = (queue: LockQueue): number => sizes.get(queue) ?? queue.createdUpTo(revision);
  const lastKey = (queue: LockQueue) => queue.keyAt(sizeOf(queue) - 1) as string;
  const queueOf = ({ request }: KvRecord) => state.lockQueues.get(request?.name ?? "") as LockQueue;

  const records: KvRecord[] = [];
  const first = state.lockQueues.get(name);
  // The last request of each queue on the path is newer than that of the queue before it.
  const path = first === undefined ? [] : [first];
  for (let taken = 0, queue = first; queue !== undefined && taken < limit; queue = path.at(-1)) {
    if (sizeOf(queue) === 0) break;
    const record = state.kv.get(lastKey(queue)) as KvRecord;
    const parts = partsOf(state, record);
    const blocking = parts.find(part => lastKey(queueOf(part)) !== part.key);
    if (blocking !== undefined && path.length < MAX_CHAIN) {
      path.push(queueOf(blocking));
      continue;
    }
    records.push(record);
    taken += parts.length;
    for (const one of parts.map(queueOf)) sizes.set(one, sizeOf(one) - 1);
    if (blocking !== undefined) break;
    if (path.length > 1) path.pop();
  }
  return { records, emptied: [...sizes.keys()].filter(queue => sizeOf(queue) === 0) };
}
