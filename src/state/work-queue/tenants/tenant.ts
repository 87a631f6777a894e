/** One tenant of a work queue: its stored record, and the data that is derived from its items. */
import { eightBytes } from "../../kv/number-key.js";
import type { ClaimOrder } from "../claim-order.js";
import { noItems } from "../item.js";
import { type ClaimBatch, capacityOf, type Rated } from "../rate.js";
import type { QueuePause } from "../work-queue.js";
import { NO_LIMITS, type TenantLimits } from "./limits.js";

/** The name of the tenant of all items that were pushed without a tenant. It has no limits. */
export const SHARED = "";

/** The immutable data that a snapshot stores for a tenant. */
export interface TenantRecord {
  /** The number of the tenant's queue. */
  readonly queue: number;
  /** Identifies the tenant in items and indexes. The shared tenant has the number of its queue. */
  readonly number: number;
  readonly name: string;
  /** The counter's value at the tenant's last claim or creation. The lowest turn is served next. */
  readonly turn: number;
  /** Whether the last claim took the retry of a group. See `ClaimOrder`. */
  readonly tookRetry: boolean;
  readonly recentClaims: readonly ClaimBatch[];
  readonly exception: TenantLimits | null;
  /** Null unless the tenant is paused. */
  readonly pause: QueuePause | null;
}

/** A limit of the tenant itself. `returned` is the delay of an item that a worker has returned. */
export type Hold = "paused" | "returned" | "rateLimit" | "maxClaimed";

/** Unlike `+`, `join` returns a flat string, which needs less memory. */
export const tenantKey = (queue: number, name: string): string =>
  [eightBytes(queue), name].join("");

export class Tenant implements Rated {
  record: TenantRecord;
  /** The storage key of the record. */
  readonly key: string;
  /** The limits that apply to the tenant. */
  settings: TenantLimits = NO_LIMITS;
  readonly order: ClaimOrder;
  readonly counts = noItems();
  size = 0;
  /** The number of items with `delaysTenant`. */
  delaying = 0;
  /** The number of dead items that block their groups. */
  blocking = 0;
  /** The number of ready items that the tenant's limits allow to be claimed. */
  claimable = 0;
  heldBy: Hold | null = null;

  // The remaining fields are hints for reads. Snapshots omit them, so no command may use them.
  /** The start of the longest wait of a ready or blocked item. */
  waitingSinceMs: number | null = null;
  /** The start of the longest wait for retries. */
  retryingSinceMs: number | null = null;
  /** The latest end of a delay among the `delaying` items. */
  delayedUntilMs = 0;
  lastPushMs = 0;
  lastDeathMs = 0;
  /** When the tenant last became held or free. */
  changedMs: number;
  /** The start of the tenant's wait, moved forward by the length of each finished pause or delay. */
  netWaitSinceMs = 0;
  #updatedMs = 0;
  /** How long the tenant has had claimable items since its previous hold or empty backlog. */
  #unservedMs = 0;
  /** The hold that last slowed the tenant down, and the time at which that hold ended. */
  #lastLimit: Hold | null = null;
  #lastLimitedMs = 0;

  constructor(record: TenantRecord, order: ClaimOrder, nowMs: number) {
    this.record = record;
    this.key = tenantKey(record.queue, record.name);
    this.order = order;
    this.changedMs = nowMs;
  }

  get recentClaims(): readonly ClaimBatch[] {
    return this.record.recentClaims;
  }

  get isFull(): boolean {
    return this.size >= (this.settings.maxItems ?? Number.POSITIVE_INFINITY);
  }

  /** Whether nothing needs to be remembered about the tenant. */
  get isUnused(): boolean {
    const { name, exception, pause, recentClaims } = this.record;
    if (this.size > 0 || name === SHARED) return false;
    return exception === null && pause === null && recentClaims.length === 0;
  }

  /** Recomputes `claimable` and `heldBy`. */
  update(returnDelaysTenant: boolean, nowMs: number): void {
    const { ready, claimed } = this.counts;
    const slots = (this.settings.maxClaimed ?? Number.POSITIVE_INFINITY) - claimed;
    const capacity = capacityOf(this);
    if (this.claimable > 0) this.#unservedMs += nowMs - this.#updatedMs;
    this.#updatedMs = nowMs;
    let heldBy: Hold | null = null;
    if (this.record.pause !== null) heldBy = "paused";
    else if (returnDelaysTenant && this.delaying > 0) heldBy = "returned";
    else if (ready > 0 && capacity === 0) heldBy = "rateLimit";
    else if (ready > 0 && slots <= 0) heldBy = "maxClaimed";
    this.claimable = heldBy === null && ready > 0 ? Math.min(ready, slots, capacity) : 0;
    if (heldBy !== this.heldBy) this.#changeHold(heldBy, nowMs);
    if (this.waitingSinceMs === null) this.#unservedMs = 0;
  }

  #changeHold(heldBy: Hold | null, nowMs: number): void {
    if (this.#isLimited(nowMs)) {
      this.#lastLimit = this.heldBy;
      this.#lastLimitedMs = nowMs;
    }
    // Restarting the wait instead would let occasional short delays hide a limit that is too low.
    if (this.heldBy === "paused" || this.heldBy === "returned") {
      const sinceMs = Math.max(this.netWaitSinceMs, this.waitingSinceMs ?? nowMs);
      this.netWaitSinceMs = Math.min(nowMs, sinceMs + nowMs - this.changedMs);
    }
    if (this.heldBy !== null && heldBy === null) this.#unservedMs = 0;
    this.changedMs = nowMs;
    this.heldBy = heldBy;
  }

  /**
   * With a limit of 1, every claim holds a tenant back. If the tenant has waited longer for its
   * turn than for its limit, the cause of its backlog is a lack of workers. A rate that is reached
   * has also been the limit throughout its window.
   */
  #isLimited(nowMs: number): boolean {
    if (this.heldBy === null || this.heldBy === "paused") return this.heldBy !== null;
    const windowMs = this.heldBy === "rateLimit" ? (this.settings.rateWindowMs ?? 0) : 0;
    return nowMs - this.changedMs + windowMs >= this.#unservedMs;
  }

  /** The time at which the tenant's own limit last slowed it down, or 0. */
  limitedUntilMs(nowMs: number): number {
    return this.#isLimited(nowMs) ? nowMs : this.#lastLimitedMs;
  }

  /** The limit to which `limitedUntilMs` refers. */
  lastLimit(nowMs: number): Hold | null {
    return this.#isLimited(nowMs) ? this.heldBy : this.#lastLimit;
  }
}
