/**
 * Findings about tenants that their own limits hold back. They have codes of their own, so that
 * they neither advise adding workers nor keep open a finding that other tenants need.
 */
import { formatDuration, plural } from "holdfast-protocol";
import {
  type Affected,
  expectationOf,
  lowAdvancedMs,
  type NamedTenant,
  type ObservedState,
  summarizeTenants,
  type TenantSummary,
  type WorkQueueView,
} from "../../../state/index.js";
import { command, type Finding, type Moment, stated } from "../findings/finding.js";
import { shownText, waiting } from "../findings/words.js";
import { missingTenant } from "./missing-tenant.js";
import { groupOrderAdvice, levelsText } from "./priority-texts.js";
import {
  claimsText,
  distinct,
  limitAdvice,
  outcomesOf,
  quoted,
  RAISE_LIMIT,
  setbackAdvice,
} from "./tenant-claims.js";
import { BRIEF_MS, RECENT_DEATH_MS } from "./times.js";

/** Without a declared wait, a shorter wait for a limit is not worth a notice. */
const LIMITED_NOTICE_MS = 10_000;

const declaredWaitMs = (state: ObservedState, name: string): number =>
  expectationOf(state, "queue", name)?.waitMs ?? 0;

/** Returns null if the queue has no tenants. `oldestClaims` holds start times, by tenant. */
export function tenantsOf(
  state: ObservedState,
  moment: Moment,
  name: string,
  oldestClaims?: ReadonlyMap<number, number>,
): Generator<void, TenantSummary | null, undefined> {
  const { nowMs } = moment;
  const declaredMs = declaredWaitMs(state, name);
  const lateMs = declaredMs || LIMITED_NOTICE_MS;
  const holdMs = expectationOf(state, "queue", name)?.holdMs || lateMs;
  return summarizeTenants(state, name, {
    nowMs,
    lateBeforeMs: nowMs - lateMs,
    lowAdvancedMs: lowAdvancedMs(state, name),
    recentAfterMs: nowMs - RECENT_DEATH_MS,
    pausedBeforeMs: nowMs - (declaredMs || BRIEF_MS),
    overdueMs(tenant) {
      const { counts, heldBy } = tenant;
      if (counts.claimed === 0) return 0;
      const { number } = tenant.record;
      const { changedMs } = state.observed.ofTenant(tenant);
      const claimedMs = heldBy === "maxClaimed" ? changedMs : (oldestClaims?.get(number) ?? nowMs);
      const stillMs = nowMs - Math.max(claimedMs, outcomesOf(moment, number)?.endedMs ?? 0);
      return stillMs > holdMs ? stillMs : 0;
    },
    isFailing: ({ record }) => outcomesOf(moment, record.number)?.counts.succeeded === 0,
    lastDelayMs: ({ record }) => outcomesOf(moment, record.number)?.delayMs ?? 0,
  });
}

/** Adds the number of affected tenants to a finding about a whole queue. */
export function withTenants(finding: Finding, count = 0): Finding {
  if (count === 0) return finding;
  const text = `This affects ${plural(count, "tenant")}.`;
  const { cause, summary, details } = finding;
  const more = summary === undefined ? {} : { details: details ? `${details} ${text}` : text };
  return { ...finding, cause: `${cause} ${text}`, ...more, tenantCount: count };
}

export const asNewest = (tenant: NamedTenant | null): Pick<Finding, "newestTenant"> =>
  tenant?.name ? { newestTenant: tenant.name } : {};

export function tenantFindings(
  state: ObservedState,
  moment: Moment,
  { name, settings }: WorkQueueView,
  summary: TenantSummary,
): Finding[] {
  const { limited, stalled, delayed, paused, longPaused, full, sharedWaiting } = summary;
  const queue = { state, name, moment, declaredMs: declaredWaitMs(state, name), sharedWaiting };
  const describe = (
    all: Affected,
    words: (problem: Problem) => Words,
    part?: Affected,
  ): Finding[] => {
    const { worst, newest, tenants, waiting: waitingCount } = all;
    if (worst === null) return [];
    const sinceMs = Math.max(0, moment.nowMs - worst.sinceMs);
    const stalled = part?.lastJoined ?? null;
    const named = distinct(worst, stalled, newest);
    const problem = { ...queue, tenants, waitingCount, worst, stalled, named, sinceMs };
    const size = { sinceMs, waitingCount, affectedCount: tenants, tenantCount: tenants };
    const partSize = part && { stalledTenantCount: part.tenants };
    const last = asNewest((part ?? all).lastJoined);
    const next = command(moment, "queue", "tenants", name);
    return [{ kind: "queue", name, ...size, ...partSize, ...last, ...next, ...words(problem) }];
  };
  return [
    // A paused queue or a quiet time holds every tenant back, whatever its limits are.
    ...(settings.paused || moment.isQuiet
      ? []
      : [...describe(limited, limitedTenants, stalled), ...describe(delayed, delayedTenants)]),
    ...describe(paused, pausedTenants, longPaused),
    ...describe(full, fullTenants),
    ...(summary.hasLimits ? missingTenant(state, moment, name) : []),
  ];
}

interface Problem {
  readonly state: ObservedState;
  /** The name of the queue. */
  readonly name: string;
  readonly moment: Moment;
  readonly declaredMs: number;
  readonly tenants: number;
  readonly waitingCount: number;
  readonly sharedWaiting: number;
  readonly worst: NamedTenant;
  /** The newest of the tenants that `stalledTenantCount` counts. */
  readonly stalled: NamedTenant | null;
  /** `worst`, `stalled` and the newest tenant, without repetitions. */
  readonly named: readonly NamedTenant[];
  /** How long `worst` has had the problem. */
  readonly sinceMs: number;
}
type Words = Pick<Finding, "code" | "severity" | "cause" | "summary" | "details" | "advice">;

function limitText({
  limit,
  limits: { maxClaimed = 0, rateLimit, rateWindowMs = 0 },
}: NamedTenant): string {
  const window = rateWindowMs % 1_000 === 0 ? formatDuration(rateWindowMs) : `${rateWindowMs} ms`;
  return limit === "rateLimit"
    ? `for its rate limit of ${rateLimit} per ${window}`
    : `for its limit of ${plural(maxClaimed, "claimed item")}`;
}

function waitsText(problem: Problem, reasonOf: (tenant: NamedTenant) => string): string {
  const { moment, declaredMs, tenants, waitingCount, named } = problem;
  const waits = named.map(one => {
    const who = tenants === 1 ? "The tenant" : `Tenant ${quoted(moment, one)}`;
    const wait = formatDuration(moment.nowMs - one.sinceMs);
    return `${who} has been waiting ${wait} ${reasonOf(one)}.${claimsText(moment, one)}`;
  });
  if (declaredMs > 0) waits.push(`A wait of at most ${formatDuration(declaredMs)} is expected.`);
  if (waitingCount > 0)
    waits.push(
      `The ${tenants === 1 ? "tenant's" : "tenants' total"} backlog is ${plural(waitingCount, "item")}.`,
    );
  return waits.join(" ");
}

/** Notifications shorten long advice. */
const MAX_ADVISED_NAME = 80;

/** Gives the advice for the tenant that needs it most, and says which tenant that is. */
function adviceFor(
  { moment, tenants, worst, stalled, named }: Problem,
  adviceOf: (tenant: NamedTenant) => string,
  harmless: string,
): string {
  const tenant = stalled ?? named.find(one => adviceOf(one) !== harmless) ?? worst;
  const name = shownText(moment.bytes, tenant.name, MAX_ADVISED_NAME);
  return (tenants === 1 ? "" : `Start with tenant "${name}". `) + adviceOf(tenant);
}

function limitedSummary({ moment, tenants, worst, stalled }: Problem): string {
  if (stalled === null)
    return tenants === 1
      ? `Tenant ${quoted(moment, worst)} is held back by its own limit.`
      : `${tenants} tenants are held back by their own limits.`;
  const who = quoted(moment, stalled);
  const fate = stalled.overdueMs > 0 ? "are still running" : "have not succeeded";
  return tenants === 1
    ? `Tenant ${who} has used up its limit with claims that ${fate}.`
    : `${tenants} tenants have used up their limits, ${who} with claims that ${fate}.`;
}

function limitedTenants(problem: Problem): Words {
  const { state, name, moment, declaredMs } = problem;
  const levels = levelsText(state, moment, name);
  const details = waitsText(problem, limitText) + (levels && ` In the whole queue:${levels}`);
  const advice = adviceFor(problem, one => limitAdvice(moment, one), RAISE_LIMIT);
  return {
    code: "tenant-limited",
    severity: declaredMs > 0 ? "warning" : "notice",
    ...stated(limitedSummary(problem), details),
    advice: [...groupOrderAdvice(state, moment, name), advice].join(" "),
  };
}

function delayedTenants(problem: Problem): Words {
  const { moment, declaredMs, tenants, worst } = problem;
  const whose = tenants === 1 ? `tenant ${quoted(moment, worst)}` : `${tenants} tenants`;
  const waits = waitsText(problem, () => "for those delays");
  return {
    code: "tenant-delayed",
    severity: declaredMs > 0 ? "warning" : "notice",
    ...stated(`Workers return the items of ${whose} with a delay.`, waits),
    advice:
      "Find out why, for example because the tenant's service is down or throttles the workers. The items are retried automatically.",
  };
}

/** Returns one sentence, and a second sentence if the pause has a reason. */
function pauseSentences(moment: Moment, tenant: NamedTenant): string[] {
  const { atMs = 0, by = "", why = "" } = tenant.pause ?? {};
  const pausedBy = by === "" ? "" : ` by ${shownText(moment.bytes, by)}`;
  const pause = `Tenant ${quoted(moment, tenant)} was paused${pausedBy} ${formatDuration(Math.max(0, moment.nowMs - atMs))} ago.`;
  return why === "" ? [pause] : [pause, `Reason: "${shownText(moment.bytes, why)}".`];
}

const RESUME = "Resume the tenant when the pause is no longer needed, or purge its items.";

function pausedTenants(problem: Problem): Words {
  const { moment, tenants, waitingCount, named, stalled, sinceMs, sharedWaiting } = problem;
  const [summary = "", ...details] = [
    ...(tenants === 1 ? [] : [`${tenants} tenants are paused.`]),
    ...named.flatMap(one => pauseSentences(moment, one)),
  ];
  const own =
    waitingCount === 0
      ? "The pause holds no items back."
      : `${waiting(waitingCount, "item")} for up to ${formatDuration(sinceMs)} of the pause.`;
  const shared = ` The pause does not apply to ${plural(sharedWaiting, "waiting item")} without a tenant, such as those from before tenants were turned on.`;
  const items = own + (sharedWaiting > 0 ? shared : "");
  return {
    code: "tenant-paused",
    severity: stalled === null ? "notice" : "warning",
    ...stated(summary, [...details, items].join(" ")),
    advice: adviceFor(problem, () => RESUME, RESUME),
  };
}

const MAKE_ROOM =
  "Process or delete the tenant's items, or raise its limit. Delayed and dead items count too.";

function fullAdvice(moment: Moment, { number, overdueMs }: NamedTenant): string {
  const outcomes = outcomesOf(moment, number);
  const setback = setbackAdvice(outcomes);
  if (setback === null && outcomes?.last === "succeeded" && overdueMs === 0) return MAKE_ROOM;
  return `${setback ?? "Check that the tenant's items are processed."} To make room, delete items or requeue dead items. Delayed and dead items count too.`;
}

function fullTenants(problem: Problem): Words {
  const { moment, tenants, worst, named, sinceMs } = problem;
  const limit = (one: NamedTenant): string =>
    `Tenant ${quoted(moment, one)} has reached its limit of ${plural(one.limits.maxItems ?? 0, "item")}`;
  const each = named.map(one => `${limit(one)}.${claimsText(moment, one)}`);
  return {
    code: "tenant-full",
    severity: sinceMs >= BRIEF_MS ? "warning" : "notice",
    ...(tenants === 1
      ? stated(`${limit(worst)}, and its pushes are rejected.`, claimsText(moment, worst).trim())
      : stated(`${tenants} tenants are full, and their pushes are rejected.`, each.join(" "))),
    advice: adviceFor(problem, one => fullAdvice(moment, one), MAKE_ROOM),
  };
}
