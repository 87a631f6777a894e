/**
 * Sorts the tenants of a queue by what keeps their items waiting, for the diagnosis. The summary
 * reads a few fields of each tenant and no items. Entries may be applied between two steps.
 */
import type { ReadonlyState } from "../../replicated-state.js";
import type { WaitCount } from "../waits.js";
import type { QueuePause } from "../work-queue.js";
import type { TenantLimits } from "./limits.js";
import { type Hold, SHARED, type Tenant } from "./tenant.js";

/** A limit is lifted for a moment before every claim, so it explains a wait for this much longer. */
const RECENT_HOLD_MS = 30_000;
/** Limits the work of counting late items. Each further tenant counts as one item. */
const MAX_COUNTED_TENANTS = 100;
const TENANTS_PER_STEP = 5_000;

/** The tenants that have one problem. */
export class Affected {
  /** Excludes the shared tenant, although the other fields include it. */
  tenants = 0;
  ready = 0;
  /** The ready and blocked items. */
  waiting = 0;
  /** The tenant that has had the problem for the longest time. */
  worst: WorstTenant | null = null;

  add(tenant: Tenant, sinceMs: number, limit: Hold | null = null): void {
    const { counts, record, settings: limits, changedMs } = tenant;
    const { name, pause } = record;
    if (name !== SHARED) this.tenants++;
    this.ready += counts.ready;
    this.waiting += counts.ready + counts.blocked;
    const { worst } = this;
    // The name breaks ties, so that all nodes name the same tenant.
    if (
      worst === null ||
      sinceMs < worst.sinceMs ||
      (sinceMs === worst.sinceMs && name < worst.name)
    )
      this.worst = { name, sinceMs, changedMs, limit, limits, pause };
  }
}

export interface WorstTenant {
  readonly name: string;
  readonly sinceMs: number;
  /** When the tenant last became held or free. */
  readonly changedMs: number;
  readonly limit: Hold | null;
  readonly limits: TenantLimits;
  readonly pause: QueuePause | null;
}

export interface SummaryTimes {
  readonly nowMs: number;
  /** A wait that began before this time is too long. */
  readonly lateBeforeMs: number;
  /** A death after this time is recent. */
  readonly recentAfterMs: number;
}

export class TenantSummary {
  /** Tenants with ready or blocked items. */
  readonly waiting = new Affected();
  /** The part of `waiting` that is neither paused nor held back by a delay or a rate. */
  readonly served = new Affected();
  /** Tenants that have waited too long because of their own rate or `maxClaimed`. */
  readonly limited = new Affected();
  /** Tenants that have waited too long because of the delays of returned items. */
  readonly delayed = new Affected();
  /** Tenants that have waited too long for a worker, or in their groups. */
  readonly slow = new Affected();
  /** Tenants whose retries have taken too long. */
  readonly retried = new Affected();
  /** The union of `slow` and `retried`. */
  readonly late = new Affected();
  readonly lateItems: { -readonly [Name in keyof WaitCount]: WaitCount[Name] } = {
    count: 0,
    isExact: true,
  };
  readonly paused = new Affected();
  readonly full = new Affected();
  /** The numbers of tenants with dead items that block their groups, and with recent others. */
  blocked = 0;
  recentlyFailed = 0;
  /** The number of ready and blocked items without a tenant. */
  sharedWaiting = 0;
}

/** Returns null if the queue has no tenants. */
export function* summarizeTenants(
  state: ReadonlyState,
  name: string,
  times: SummaryTimes,
): Generator<void, TenantSummary | null, undefined> {
  const tenants = state.workQueues.get(name)?.tenants;
  if (!tenants) return null;
  const summary = new TenantSummary();
  addWaits(state, summary, tenants.shared, times);
  summary.sharedWaiting = summary.waiting.waiting;
  // New tenants are appended to the map, so the loop needs a bound to finish on a busy queue.
  let left = tenants.byName.size;
  for (const tenant of tenants.byName.values()) {
    if (left-- === 0) break;
    const { counts, blocking, lastDeathMs, lastPushMs, waitingSinceMs } = tenant;
    addWaits(state, summary, tenant, times);
    if (tenant.isFull) summary.full.add(tenant, Math.min(waitingSinceMs ?? lastPushMs, lastPushMs));
    if (blocking > 0) summary.blocked++;
    if (counts.dead > blocking && lastDeathMs > times.recentAfterMs) summary.recentlyFailed++;
    if (left % TENANTS_PER_STEP === 0 && left > 0) yield;
  }
  return summary;
}

function addWaits(
  { workQueues }: ReadonlyState,
  summary: TenantSummary,
  tenant: Tenant,
  { nowMs, lateBeforeMs }: SummaryTimes,
): void {
  const { heldBy, record } = tenant;
  const waitingMs = tenant.waitingSinceMs ?? nowMs;
  if (tenant.waitingSinceMs !== null) {
    summary.waiting.add(tenant, waitingMs);
    if (heldBy === null || heldBy === "maxClaimed") summary.served.add(tenant, waitingMs);
  }
  if (record.pause !== null) {
    summary.paused.add(tenant, Math.max(waitingMs, record.pause.atMs));
    return;
  }
  const retryingMs = tenant.retryingSinceMs ?? nowMs;
  const sinceMs = Math.min(waitingMs, retryingMs);
  if (sinceMs >= lateBeforeMs) return;
  const limit = tenant.lastLimit(nowMs);
  const limitedMs = tenant.limitedUntilMs(nowMs);
  const slowMs = Math.max(waitingMs, limitedMs);
  // A rate or `maxClaimed` does not explain why an item keeps failing.
  const retriedMs = limit === "returned" ? Math.max(retryingMs, limitedMs) : retryingMs;
  if (slowMs < lateBeforeMs) summary.slow.add(tenant, slowMs);
  if (retriedMs < lateBeforeMs) summary.retried.add(tenant, retriedMs);
  if (Math.min(slowMs, retriedMs) >= lateBeforeMs) {
    if (limit === null || limit === "paused" || nowMs - limitedMs > RECENT_HOLD_MS) return;
    if (limit === "returned") summary.delayed.add(tenant, sinceMs);
    // The limit may have been lifted since.
    else if (tenant.settings[limit] !== undefined) summary.limited.add(tenant, sinceMs, limit);
    return;
  }
  const { late, lateItems } = summary;
  late.add(tenant, Math.min(slowMs, retriedMs));
  const counts =
    late.tenants > MAX_COUNTED_TENANTS
      ? [{ count: 1, isExact: false }]
      : [workQueues.waits, workQueues.retryWaits].map(all =>
          all.countBefore(record.number, lateBeforeMs),
        );
  for (const { count, isExact } of counts) {
    lateItems.count += count;
    lateItems.isExact &&= isExact;
  }
}
