/**
 * Findings about tenants that their own limits hold back. They have codes of their own, so that
 * they neither advise adding workers nor keep open a finding that other tenants need.
 */
import { formatDuration, plural } from "holdfast-protocol";
import {
  type Affected,
  expectationOf,
  type ReadonlyState,
  summarizeTenants,
  type TenantSummary,
  type WorkQueueView,
  type WorstTenant,
} from "../../../state/index.js";
import { command, type Finding, type Moment, stated } from "../findings/finding.js";
import { shownText, waiting } from "../findings/words.js";
import { BRIEF_MS, RECENT_DEATH_MS } from "./times.js";

/** Without a declared wait, a shorter wait for a limit is not worth a notice. */
const LIMITED_NOTICE_MS = 10_000;

const declaredWaitMs = (state: ReadonlyState, name: string): number =>
  expectationOf(state, "queue", name)?.waitMs ?? 0;

/** Returns null if the queue has no tenants. */
export const tenantsOf = (
  state: ReadonlyState,
  { nowMs }: Moment,
  name: string,
): Generator<void, TenantSummary | null, undefined> =>
  summarizeTenants(state, name, {
    nowMs,
    lateBeforeMs: nowMs - (declaredWaitMs(state, name) || LIMITED_NOTICE_MS),
    recentAfterMs: nowMs - RECENT_DEATH_MS,
  });

/** Adds the number of affected tenants to a finding about a whole queue. */
export function withTenants(finding: Finding, count = 0): Finding {
  if (count === 0) return finding;
  const text = `This affects ${plural(count, "tenant")}.`;
  const { cause, summary, details } = finding;
  const more = summary === undefined ? {} : { details: details ? `${details} ${text}` : text };
  return { ...finding, cause: `${cause} ${text}`, ...more, tenantCount: count };
}

export function tenantFindings(
  state: ReadonlyState,
  moment: Moment,
  { name, settings }: WorkQueueView,
  { limited, delayed, paused, full, sharedWaiting }: TenantSummary,
): Finding[] {
  const declaredMs = declaredWaitMs(state, name);
  const describe = (affected: Affected, words: (problem: Problem) => Words): Finding[] => {
    const { worst, tenants, waiting: waitingCount } = affected;
    if (worst === null) return [];
    const sinceMs = Math.max(0, moment.nowMs - worst.sinceMs);
    const who = `"${shownText(moment.bytes, worst.name)}"`;
    const problem = {
      moment,
      declaredMs,
      tenants,
      waitingCount,
      worst,
      who,
      sinceMs,
      sharedWaiting,
    };
    const size = { sinceMs, waitingCount, affectedCount: tenants, tenantCount: tenants };
    const next = command(moment, "queue", "tenants", name);
    return [{ kind: "queue", name, ...size, ...next, ...words(problem) }];
  };
  return [
    // A paused queue or a quiet time holds every tenant back, whatever its limits are.
    ...(settings.paused || moment.isQuiet
      ? []
      : [...describe(limited, limitedTenants), ...describe(delayed, delayedTenants)]),
    ...describe(paused, pausedTenants),
    ...describe(full, fullTenants),
  ];
}

interface Problem {
  readonly moment: Moment;
  readonly declaredMs: number;
  readonly tenants: number;
  readonly waitingCount: number;
  readonly sharedWaiting: number;
  readonly worst: WorstTenant;
  /** The quoted name of `worst`. */
  readonly who: string;
  /** How long `worst` has had the problem. */
  readonly sinceMs: number;
}
type Words = Pick<Finding, "code" | "severity" | "cause" | "summary" | "details" | "advice">;

function limitText({
  limit,
  limits: { maxClaimed = 0, rateLimit, rateWindowMs = 0 },
}: WorstTenant): string {
  const window = rateWindowMs % 1_000 === 0 ? formatDuration(rateWindowMs) : `${rateWindowMs} ms`;
  return limit === "rateLimit"
    ? `for its rate limit of ${rateLimit} per ${window}`
    : `for its limit of ${plural(maxClaimed, "claimed item")}`;
}

function waitText({ declaredMs, tenants, waitingCount, sinceMs }: Problem, reason: string): string {
  const expected = declaredMs > 0 ? ` At most ${formatDuration(declaredMs)} is expected.` : "";
  const total =
    waitingCount === 0
      ? ""
      : ` ${tenants === 1 ? "Its" : "Their total"} backlog is ${plural(waitingCount, "item")}.`;
  return `has been waiting ${formatDuration(sinceMs)} ${reason}.${expected}${total}`;
}

function limitedTenants(problem: Problem): Words {
  const { moment, declaredMs, tenants, worst, who } = problem;
  const heldMs = worst.limit === "maxClaimed" ? moment.nowMs - worst.changedMs : 0;
  const isStill = heldMs > (declaredMs || LIMITED_NOTICE_MS);
  const still = isStill ? `, and none of its claims has ended for ${formatDuration(heldMs)}` : "";
  const wait = waitText(problem, limitText(worst) + still);
  return {
    code: "tenant-limited",
    severity: declaredMs > 0 ? "warning" : "notice",
    ...(tenants === 1
      ? stated(`Tenant ${who} is held back by its own limit.`, `It ${wait}`)
      : stated(`${tenants} tenants are held back by their own limits.`, `Tenant ${who} ${wait}`)),
    advice: isStill
      ? "Check whether the tenant's items hang or their worker has died, because a higher limit would then occupy more workers. Otherwise raise the limit if the wait is too long."
      : "If the wait is too long, raise the tenant's limit, or push fewer of its items.",
  };
}

function delayedTenants(problem: Problem): Words {
  const { declaredMs, tenants, who } = problem;
  const wait = waitText(problem, "for those delays");
  return {
    code: "tenant-delayed",
    severity: declaredMs > 0 ? "warning" : "notice",
    ...(tenants === 1
      ? stated(`Workers return the items of tenant ${who} with a delay.`, `The tenant ${wait}`)
      : stated(
          `Workers return the items of ${tenants} tenants with a delay.`,
          `Tenant ${who} ${wait}`,
        )),
    advice:
      "Find out why, for example because the tenant's service is down or throttles the workers. The items are retried automatically.",
  };
}

function pausedTenants(problem: Problem): Words {
  const { moment, declaredMs, tenants, waitingCount, worst, who, sinceMs, sharedWaiting } = problem;
  const { atMs = 0, by = "", why = "" } = worst.pause ?? {};
  const pausedBy = by === "" ? "" : ` by ${shownText(moment.bytes, by)}`;
  const pause = `Tenant ${who} was paused${pausedBy} ${formatDuration(Math.max(0, moment.nowMs - atMs))} ago.`;
  const reason = why === "" ? "" : `Reason: "${shownText(moment.bytes, why)}". `;
  const own =
    waitingCount === 0
      ? "The pause holds no items back."
      : `${waiting(waitingCount, "item")} for up to ${formatDuration(sinceMs)} of the pause.`;
  const shared = ` The pause does not apply to ${plural(sharedWaiting, "waiting item")} without a tenant, such as those from before tenants were turned on.`;
  const items = own + (sharedWaiting > 0 ? shared : "");
  return {
    code: "tenant-paused",
    severity: waitingCount > 0 && sinceMs >= (declaredMs || BRIEF_MS) ? "warning" : "notice",
    ...(tenants === 1
      ? stated(pause, reason + items)
      : stated(`${tenants} tenants are paused.`, `${pause} ${reason}${items}`)),
    advice: "Resume the tenant when the pause is no longer needed, or purge its items.",
  };
}

function fullTenants({ tenants, worst, who, sinceMs }: Problem): Words {
  const limit = `Tenant ${who} has reached its limit of ${plural(worst.limits.maxItems ?? 0, "item")}`;
  return {
    code: "tenant-full",
    severity: sinceMs >= BRIEF_MS ? "warning" : "notice",
    ...(tenants === 1
      ? stated(`${limit}, and its pushes are rejected.`)
      : stated(`${tenants} tenants are full, and their pushes are rejected.`, `${limit}.`)),
    advice:
      "Process or delete the tenant's items, or raise its limit. Delayed and dead items count too.",
  };
}
