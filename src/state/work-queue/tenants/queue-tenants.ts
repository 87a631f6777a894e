/**
 * The tenants of one queue, and the indexes that choose among them. A tenant that is held back
 * leaves `#turns`, so a claim never looks at it.
 */
import { DeadlineHeap } from "../../../base/deadline-heap.js";
import { limitedUntilMs } from "../rate.js";
import type { Tenant } from "./tenant.js";

export class QueueTenants {
  readonly shared: Tenant;
  /** All tenants except `shared`. The order differs between nodes, so it must affect no result. */
  readonly byName = new Map<string, Tenant>();
  /** The sum of the tenants' claimable items. */
  claimable = 0;
  /** The tenants of all queues. */
  readonly #byNumber: ReadonlyMap<number, Tenant>;
  /** The turns of the tenants that have claimable items. */
  readonly #turns = new DeadlineHeap<number>();
  /** For each tenant that waits for its rate limit, the end of that wait. */
  readonly #throttled = new DeadlineHeap<number>();
  /** For each tenant that waits although it is not held back, the start of that wait. */
  readonly #waits = new DeadlineHeap<number>();

  constructor(shared: Tenant, byNumber: ReadonlyMap<number, Tenant>) {
    this.shared = shared;
    this.#byNumber = byNumber;
  }

  /** Returns the tenant of an item. */
  of({ tenant }: { readonly tenant?: number }): Tenant {
    return tenant === undefined ? this.shared : (this.#byNumber.get(tenant) as Tenant);
  }

  /** The tenant whose item is claimed next. */
  get next(): Tenant | undefined {
    return this.#byNumber.get(this.#turns.nextId() ?? 0);
  }

  /** The number of tenants that have claimable items. */
  get eligible(): number {
    return this.#turns.size;
  }

  /** The first time at which a rate limit allows a waiting tenant a claim, or Infinity. */
  get throttledUntilMs(): number {
    return this.#throttled.nextDeadline();
  }

  /** The start of the longest wait that no tenant's own limit explains, or null. */
  get waitingSinceMs(): number | null {
    return this.#waits.size === 0 ? null : this.#waits.nextDeadline();
  }

  /** Must follow every change of a tenant's record, limits or items. */
  update(tenant: Tenant, returnDelaysTenant: boolean, nowMs: number): void {
    this.claimable -= tenant.claimable;
    tenant.update(returnDelaysTenant, nowMs);
    const { claimable, heldBy, waitingSinceMs } = tenant;
    const { number, turn } = tenant.record;
    this.claimable += claimable;
    place(this.#turns, number, claimable > 0 ? turn : null);
    place(this.#throttled, number, heldBy === "rateLimit" ? limitedUntilMs(tenant) : null);
    const waits = heldBy === null && waitingSinceMs !== null;
    place(
      this.#waits,
      number,
      waits ? Math.max(waitingSinceMs, tenant.limitedUntilMs(nowMs)) : null,
    );
  }
}

/** Null removes the id. */
export function place(heap: DeadlineHeap<number>, id: number, key: number | null): void {
  if (key === null) heap.delete(id);
  else if (heap.deadlineOf(id) !== key) heap.set(id, key);
}
