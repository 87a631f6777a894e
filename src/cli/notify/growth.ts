/** Decides when an open problem has grown enough to be reported again. */
import type { Details, Event, Subject } from "./events.js";
import { observePeaks, type Peaks, type Rise, raisePeaks, riseOf } from "./further-tenants.js";
import {
  hasUntoldTenant,
  noteToldTenant,
  observeTenant,
  type ToldTenants,
} from "./newest-tenant.js";

const FACTOR = 10;
/** A problem must stay small for this long, so that a fluctuating size causes no messages. */
const SHRUNK_MS = 3_600_000;

/** The size with which a problem is compared. It is part of the stored progress. */
interface Baseline {
  /** The count in the last message, or the size to which the problem has since shrunk. */
  readonly count: number;
  /** The wall-clock time since which the problem has had at most a tenth of that size. */
  readonly smallSinceMs?: number;
}

/** Each count grows separately, so that one tenant's many items do not hide many tenants' few. */
export interface Baselines extends Peaks, ToldTenants {
  /** The baseline of `affectedCount`. */
  baseline?: Baseline | undefined;
  tenantBaseline?: Baseline | undefined;
}

type Sized = Baselines & Subject;
type Growth = Pick<Event, "grownFrom" | "anotherTenant"> & Rise;

/** A finding that has a size omits `tenantCount` if only items without a tenant are affected. */
const tenantsOf = ({ kind }: Subject, { affectedCount, tenantCount }: Details) =>
  tenantCount ?? (kind === "queue" && affectedCount !== undefined ? 0 : undefined);

const isTenfold = (from: number, to: number): boolean => to >= FACTOR * Math.max(1, from);

/** Returns the baseline after an observation. `count` is absent if the finding has no size. */
function nextBaseline(
  baseline: Baseline | undefined,
  count: number | undefined,
  wallMs: number,
): Baseline | undefined {
  if (count === undefined) return baseline;
  if (baseline === undefined) return { count };
  if (!isTenfold(count, baseline.count)) return { count: baseline.count };
  const { smallSinceMs = wallMs } = baseline;
  return wallMs - smallSinceMs >= SHRUNK_MS ? { count } : { ...baseline, smallSinceMs };
}

/** Updates the baselines after an observation of the problem's finding. */
export function noteObserved(problem: Sized, details: Details, wallMs: number): void {
  problem.baseline = nextBaseline(problem.baseline, details.affectedCount, wallMs);
  const tenants = tenantsOf(problem, details);
  problem.tenantBaseline = nextBaseline(problem.tenantBaseline, tenants, wallMs);
  observePeaks(problem, details, wallMs);
  observeTenant(problem, details);
}

/** Makes the counts in a message the new baselines. */
export function noteTold(problem: Sized, details: Details, wallMs: number): void {
  raisePeaks(problem, details, wallMs);
  noteToldTenant(problem, details, wallMs);
  const [count, tenants] = [details.affectedCount, tenantsOf(problem, details)];
  if (count !== undefined) problem.baseline = { count };
  if (tenants !== undefined) problem.tenantBaseline = { count: tenants };
}

/** Returns the fields that mark a reminder as growth, or null if no count has grown enough. */
export function growthOf(problem: Sized, details: Details, wallMs: number): Growth | null {
  const { baseline, tenantBaseline } = problem;
  const { affectedCount = 0, tenantCount = 0 } = details;
  const growth: Growth = {
    ...riseOf(problem, details, wallMs),
    ...(hasUntoldTenant(problem, details, wallMs) ? { anotherTenant: true } : {}),
    ...(baseline && isTenfold(baseline.count, affectedCount) ? { grownFrom: baseline.count } : {}),
    ...(tenantBaseline && isTenfold(tenantBaseline.count, tenantCount)
      ? { tenantsGrownFrom: tenantBaseline.count }
      : {}),
  };
  return Object.keys(growth).length === 0 ? null : growth;
}
