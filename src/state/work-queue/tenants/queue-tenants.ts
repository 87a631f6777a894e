/**
 * The tenants of one queue, and the indexes that choose among them. A tenant that is held back
 * leaves `#turns`, so a claim never looks at it.
 */
import { DeadlineHeap } from "../../../base/deadline-heap.js";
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

  /** Must follow every change of a tenant's record, limits or items. */
  update(tenant: Tenant, returnDelaysTenant: boolean): void {
    this.claimable -= tenant.claimable;
    tenant.update(returnDelaysTenant);
    this.claimable += tenant.claimable;

    const { number, turn } = tenant.record;
    this.#turns.setOrDelete(number, tenant.claimable > 0 ? turn : null);
  }
}
