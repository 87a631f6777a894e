/**
 * Stores all lock queues, and supports lookups by name and scans in order of name. A queue is
 * dropped when it is no longer needed.
 */
import { KeyMap } from "../kv/key-map.js";
import type { KvRecord } from "../kv/record.js";
import type { EndedRequest } from "./ended.js";
import { LockQueue } from "./lock-queue.js";
import { runKey } from "./run-key.js";

export class LockQueues {
  readonly #byName = new Map<string, LockQueue>();
  readonly #inOrder = new KeyMap<LockQueue>();
  /** The queues that contain a claim on a run, by job and slot. */
  readonly #claimed = new KeyMap<LockQueue>();
  /** Caches the result of the last lookup, because a command looks up its queue several times. */
  #last: LockQueue | null = null;
  #requests = 0;
  #occupied = 0;

  /** The total number of requests in all queues. */
  get requests(): number {
    return this.#requests;
  }

  /** The number of non-empty queues. An empty queue is kept only to remember its recent grants. */
  get occupied(): number {
    return this.#occupied;
  }

  get(name: string): LockQueue | undefined {
    const last = this.#last;
    if (last !== null && last.name === name) return last;
    const found = this.#byName.get(name);
    if (found !== undefined) this.#last = found;
    return found;
  }

  getOrCreate(name: string): LockQueue {
    const found = this.get(name);
    if (found !== undefined) return found;
    const queue = new LockQueue(name);
    this.#last = queue;
    this.#byName.set(name, queue);
    this.#inOrder.set(name, queue);
    return queue;
  }

  /** Adds the request to the named queue and returns that queue. */
  enter(record: KvRecord, name: string): LockQueue {
    const queue = this.getOrCreate(name);
    if (queue.size === 0) this.#occupied++;
    queue.enter(record);
    this.#requests++;
    const claim = record.request?.extra.claim ?? null;
    if (claim !== null) this.#claimed.set(runKey(claim.job, claim.slot), queue);
    return queue;
  }

  leave(record: KvRecord, queue: LockQueue): void {
    queue.leave(record);
    this.#requests--;
    const claim = record.request?.extra.claim ?? null;
    if (claim !== null) this.#claimed.delete(runKey(claim.job, claim.slot));
    if (queue.size === 0) this.#occupied--;
  }

  /** Restores an ended request from a snapshot. */
  remember(ended: EndedRequest, maxRecent: number): void {
    if (ended.held) this.getOrCreate(ended.name).addRecent(ended, maxRecent);
  }

  /** Called after a snapshot has been loaded, because loading reports no changes. */
  loaded(): void {
    for (const queue of this.#byName.values()) queue.reportedWaiters = queue.size - queue.granted;
  }

  forget(ended: EndedRequest): void {
    const { queue } = ended;
    if (queue?.dropRecent(ended) === true) this.dropIfUnused(queue);
  }

  dropIfUnused(queue: LockQueue): void {
    if (queue.size > 0 || queue.recentCount > 0) return;
    if (this.#last === queue) this.#last = null;
    this.#byName.delete(queue.name);
    this.#inOrder.delete(queue.name);
  }

  /** Visits the queues of the job's claimed runs below `before`, highest slot first. */
  eachClaimed(job: string, before: number, visit: (queue: LockQueue) => boolean): void {
    this.#claimed.scanBackward(runKey(job, 0), runKey(job, before), (_key, queue) => visit(queue));
  }

  /** Counts the queues in [from, to), including the empty queues. */
  count(from: string, to: string): number {
    return this.#inOrder.count(from, to);
  }

  firstKey(from: string, to: string): string | undefined {
    return this.#inOrder.firstKey(from, to);
  }

  scan(from: string, to: string | null, visit: (queue: LockQueue) => boolean): void {
    this.#inOrder.scan(from, to, (_name, queue) => visit(queue));
  }
}
