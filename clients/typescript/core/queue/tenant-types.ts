/** Public types of the tenants of a work queue. */
import type { ResultOf } from "holdfast-protocol";
import type { CallOptions } from "../types.js";

/** The limits of a tenant. An omitted limit stays unchanged, and 0 means no limit. */
export interface TenantLimits {
  /** The maximum number of a tenant's items that can be claimed at the same time. */
  readonly maxClaimed?: number;
  /** The maximum number of a tenant's items, including dead items. Further pushes are rejected. */
  readonly maxItems?: number;
  /** The maximum number of a tenant's items that can be claimed in any `rateWindowMs`. */
  readonly rateLimit?: number;
  /** The window of `rateLimit`. Defaults to the current window, or to 1 minute. */
  readonly rateWindowMs?: number;
}

/** A change to the tenant settings of a queue. The limits are the defaults for each tenant. */
export interface TenantSettingsChange extends TenantLimits {
  /** The name of the label that contains an item's tenant. Required to turn tenants on. */
  readonly label?: string;
  /** Whether a tenant gets no claims while an item that was returned with a delay is waiting. */
  readonly returnDelaysTenant?: boolean;
}

/** Turns tenants off. This deletes all their limits and pauses, and keeps their items. */
export interface TenantsOff {
  readonly off: true;
}

/** A change to one tenant. Its limits replace the queue's defaults. */
export interface TenantChange extends TenantLimits {
  /** While the tenant is paused, its items cannot be claimed. Pushes are still accepted. */
  readonly paused?: boolean;
  /** Returns the tenant to the default limits first. This does not resume the tenant. */
  readonly clear?: boolean;
  /** With `paused: true`, the reason for the pause. */
  readonly reason?: string;
  /** With `paused: true`, who is pausing the tenant. */
  readonly by?: string;
}

export interface TenantsOptions extends CallOptions {
  /** Lists only this tenant, even if it has no items. */
  readonly tenant?: string;
  /** Lists in order of name, and starts after this name. Pass "" for the first page. */
  readonly after?: string;
  /** The maximum number of tenants, from 1 to 10,000. Default: 100. */
  readonly limit?: number;
}

/** A page of tenants. `shared` counts the items without a tenant, if there are any. */
export type QueueTenants = ResultOf<"queue.tenants">;
/** A tenant's backlog and limits. `heldBy` names the limit that prevents claims now. */
export type QueueTenant = QueueTenants["tenants"][number];
/** The tenant label, and the default limits of each tenant. An absent limit is off. */
export type TenantSettings = NonNullable<QueueTenants["tenantSettings"]>;
/** The `limits` that apply to a tenant, its `exception` from the defaults, and its pause. */
export type LimitedTenant = ResultOf<"queue.limittenant">;
