/**
 * The data about work queues that only reads and the diagnosis use. Snapshots omit it, so it can
 * differ between nodes and belongs to no log entry format. Commands see only `QueueObserver`.
 */
import { DeadlineHeap } from "../../../base/deadline-heap.js";
import { type ItemState, noItems, type QueueItem, stateOf } from "../item.js";
import type { QueueObserver } from "../observer.js";
import { limitedUntilMs } from "../rate.js";
import { type Hold, SHARED, type Tenant } from "../tenants/tenant.js";
import type { WorkQueue } from "../work-queue.js";
import { GroupDeaths } from "./deaths.js";
import { ObservedTenant } from "./observed-tenant.js";
import { RetryCounts } from "./retry-counts.js";
import { awaitsRetry, RetryWaits, Waits, waitingSinceMs } from "./waits.js";

class ObservedQueue {
  /** The cluster time at which an attempt last ended, or 0. */
  lastWorkedMs = 0;
  /** The numbers of high and low items. Null until the queue has had such an item. */
  levels: Record<"high" | "low", Record<ItemState, number>> | null = null;
  /** For each tenant that waits for its rate limit, the end of that wait. */
  throttledTenants: DeadlineHeap<number> | null = null;
  /** For each tenant that waits although it is not held back, the start of that wait. */
  waitingTenants: DeadlineHeap<number> | null = null;
}

export class QueueObservations implements QueueObserver {
  readonly deaths = new GroupDeaths();
  /** Both indexes of waits use the number of an item's tenant, or else that of its queue. */
  readonly waits = new Waits();
  readonly retryWaits = new RetryWaits();
  readonly retryCounts = new RetryCounts();
  readonly #nowMs: () => number;

  /** `nowMs` returns the cluster time. */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  ofQueue(queue: WorkQueue): ObservedQueue {
    queue.observed ??= new ObservedQueue();
    return queue.observed as ObservedQueue;
  }

  ofTenant(tenant: Tenant): ObservedTenant {
    return tenant.observed as ObservedTenant;
  }

  /** The start of the longest wait that no tenant's own limit explains, or null. */
  waitingSinceMs(queue: WorkQueue): number | null {
    if (queue.tenants === null) return this.waits.earliestMs(queue.number);
    const { waitingTenants } = this.ofQueue(queue);
    return waitingTenants?.size ? waitingTenants.nextDeadline() : null;
  }

  itemChanged(queue: WorkQueue, prev: QueueItem | null, item: QueueItem | null): void {
    const owner = (item ?? prev)?.tenant ?? queue.number;
    this.waits.put(owner, prev, item);
    this.retryWaits.put(owner, prev, item);
    this.retryCounts.put(prev, item);
    if (prev?.dead) this.deaths.delete(prev);
    if (item?.dead) this.deaths.add(item);

    const priority = (item ?? prev)?.priority;
    if (priority === undefined) return;
    const seen = this.ofQueue(queue);
    seen.levels ??= { high: noItems(), low: noItems() };
    if (prev !== null) seen.levels[priority][stateOf(prev)]--;
    if (item !== null) seen.levels[priority][stateOf(item)]++;
  }

  attemptEnded(queue: WorkQueue): void {
    this.ofQueue(queue).lastWorkedMs = this.#nowMs();
  }

  tenantAdded(tenant: Tenant): void {
    const { name, number } = tenant.record;
    const seen = new ObservedTenant(this.#nowMs());
    tenant.observed = seen;
    if (name !== SHARED) return;

    // The shared tenant takes over the queue's backlog.
    seen.waitingSinceMs = this.waits.earliestMs(number);
    seen.retryingSinceMs = this.retryWaits.earliestMs(number);
  }

  tenantItemChanged(tenant: Tenant, prev: QueueItem | null, item: QueueItem | null): void {
    const { counts, record } = tenant;
    const seen = this.ofTenant(tenant);
    seen.itemChanged(tenant, prev, item);

    // The index is searched only if the longest wait may have ended.
    const longestMs = seen.waitingSinceMs;
    const sinceMs = waitingSinceMs(item);
    if (counts.ready + counts.blocked === 0) seen.waitingSinceMs = null;
    else if (longestMs !== null && waitingSinceMs(prev) === longestMs)
      seen.waitingSinceMs = this.waits.earliestMs(record.number);
    else if (sinceMs !== null) seen.waitingSinceMs = Math.min(sinceMs, longestMs ?? sinceMs);

    if ((prev !== null && awaitsRetry(prev)) || (item !== null && awaitsRetry(item)))
      seen.retryingSinceMs = this.retryWaits.earliestMs(record.number);
  }

  tenantUpdated(queue: WorkQueue, tenant: Tenant, heldBy: Hold | null, claimable: number): void {
    const nowMs = this.#nowMs();
    const seen = this.ofTenant(tenant);
    seen.updated(tenant, heldBy, claimable > 0, nowMs);

    const throttledUntilMs = tenant.heldBy === "rateLimit" ? limitedUntilMs(tenant) : null;
    const unexplainedSinceMs =
      tenant.heldBy === null && seen.waitingSinceMs !== null
        ? Math.max(seen.waitingSinceMs, seen.limitedUntilMs(tenant, nowMs))
        : null;

    const ofQueue = this.ofQueue(queue);
    ofQueue.throttledTenants ??= new DeadlineHeap();
    ofQueue.waitingTenants ??= new DeadlineHeap();
    ofQueue.throttledTenants.setOrDelete(tenant.record.number, throttledUntilMs);
    ofQueue.waitingTenants.setOrDelete(tenant.record.number, unexplainedSinceMs);
  }
}
