/** The finding about items that have waited for longer than declared, for a worker or a retry. */
import { formatDuration, plural } from "holdfast-protocol";
import {
  type Affected,
  countLateItems,
  expectationOf,
  lagSinceMs,
  type ObservedState,
  type Retries,
  retriesOf,
  retryingSinceMs,
  type TenantSummary,
  type WaitCount,
  type WorkQueueView,
} from "../../../state/index.js";
import { command, type Finding, type Moment, stated } from "../findings/finding.js";
import { groupsText, waiting } from "../findings/words.js";
import { groupOrderAdvice, levelsText } from "./priority-texts.js";
import { claimsText, distinct, outcomesOf, quoted, setbackAdvice } from "./tenant-claims.js";
import { asNewest, withTenants } from "./tenant-findings.js";

/** The waits that may be too long. With tenants, they exclude what a tenant's own limit explains. */
interface Waits {
  readonly waitingSinceMs: number | null;
  readonly retryingSinceMs: number | null;
  readonly ready: number;
  readonly waitingCount: number;
  countLate(beforeMs: number): WaitCount;
}

function waitsOf(
  state: ObservedState,
  { name, counts }: WorkQueueView,
  tenants: TenantSummary | null,
): Waits {
  if (tenants === null)
    return {
      waitingSinceMs: lagSinceMs(state, name),
      retryingSinceMs: retryingSinceMs(state, name),
      ready: counts.ready,
      waitingCount: counts.ready + counts.blocked,
      countLate: beforeMs => countLateItems(state, name, beforeMs),
    };
  return {
    waitingSinceMs: tenants.slow.worst?.sinceMs ?? null,
    retryingSinceMs: tenants.retried.worst?.sinceMs ?? null,
    ready: tenants.slow.ready,
    waitingCount: Math.max(tenants.served.waiting, tenants.late.waiting),
    countLate: () => tenants.lateItems,
  };
}

/**
 * Both kinds of wait share one finding and one count, so that neither hides the other. A stuck
 * worker explains the waits for a worker, but not the retries.
 */
export function oldBacklog(
  state: ObservedState,
  moment: Moment,
  queue: WorkQueueView,
  hasStuckWorker: boolean,
  tenants: TenantSummary | null,
): Finding | null {
  const { name, groupCount, counts } = queue;
  const { nowMs } = moment;
  const declaredMs = expectationOf(state, "queue", name)?.waitMs ?? 0;
  if (declaredMs === 0) return null;
  const waits = waitsOf(state, queue, tenants);
  const waitedMs = nowMs - (waits.waitingSinceMs ?? nowMs);
  // Items that are retried without end never die, and need not have other items behind them.
  const retriedMs = nowMs - (waits.retryingSinceMs ?? nowMs);
  const isRetried = retriedMs > declaredMs;
  // Without ready items, the waiting items are behind the retries of their groups.
  const isSlow = waitedMs > declaredMs && !hasStuckWorker && (waits.ready > 0 || !isRetried);
  if (!isSlow && !isRetried) return null;
  const late = waits.countLate(nowMs - declaredMs);
  const retries = retriesOf(state, name);
  const longestMs = Math.max(waitedMs, retriedMs);
  const oldestMs = Math.max(longestMs, nowMs - (tenants?.late.worst?.sinceMs ?? nowMs));
  const whose = tenants === null ? "" : lateTenantsText(moment, tenants.late);
  const overdue =
    `${late.isExact ? "" : "At least "}${waiting(late.count, "item")} for up to ` +
    `${formatDuration(oldestMs)}, but at most ${formatDuration(declaredMs)} is expected.`;
  const { waitingCount } = waits;
  const all = counts.ready + counts.blocked;
  const held = all - (tenants?.served.waiting ?? all);
  const part = held > 0 ? `, ${held} of them for a tenant's pause, delay or rate` : "";
  const total = all > late.count ? ` In total, ${all} items are waiting${part}.` : "";
  // More workers do not help the only late tenant if its claims do not succeed.
  const only = tenants?.late.tenants === 1 ? tenants.late.worst : null;
  const outcomes = only && outcomesOf(moment, only.number);
  // Old outcomes do not explain why nothing has been claimed since.
  const isOutdated = isSlow && only?.claimed === 0 && nowMs - (outcomes?.endedMs ?? 0) > declaredMs;
  const setback = isOutdated ? null : setbackAdvice(outcomes);
  const advice = setback
    ? [setback]
    : [...(isSlow ? [slowAdvice(moment, queue, tenants)] : []), ...retryAdvice(retries, isSlow)];
  advice.unshift(...groupOrderAdvice(state, moment, name, declaredMs));
  if (isSlow && queue.tenantConfig?.isOn && tenants?.late.worst?.name === "")
    advice.unshift(`First check that every producer sets the label "${queue.tenantConfig.label}".`);
  if (isRetried && retries.returned > 0)
    advice.push("If such delays are normal, declare a longer wait with holdfast expect.");
  const listing = groupCount > 0 ? "groups" : isRetried ? "items" : "inspect";
  const finding: Finding = {
    kind: "queue",
    name,
    code: "backlog-old",
    severity: "warning",
    ...(isSlow
      ? stated(
          "The queue is processed too slowly.",
          `${overdue}${total}${groupsText(groupCount)}${levelsText(state, moment, name)} ${retriesText(retries)}`.trimEnd() +
            whose,
        )
      : stated(retriesText(retries), overdue + whose)),
    sinceMs: longestMs - declaredMs,
    waitingCount,
    affectedCount: late.count,
    ...asNewest(only),
    advice: advice.join(" "),
    ...command(moment, "queue", tenants === null ? listing : "tenants", name),
  };
  return withTenants(finding, tenants?.late.tenants);
}

function lateTenantsText(moment: Moment, { worst, newest }: Affected): string {
  const sentences = distinct(worst, newest).map(one => {
    const wait = one === worst ? "longest" : formatDuration(moment.nowMs - one.sinceMs);
    const why =
      one === worst ? "" : ` ${one.name === "" ? "were" : "was"} affected most recently and`;
    return one.name === ""
      ? ` Items without a tenant, to which no tenant's limit applies,${why} have waited ${wait}.`
      : ` Tenant ${quoted(moment, one)}${why} has waited ${wait}.${claimsText(moment, one)}`;
  });
  return sentences.join("");
}

/** Returns "" if no item is waiting for a retry. */
function retriesText({ failed, returned, groups }: Retries): string {
  const kinds = [
    ...(failed > 0 ? [plural(failed, "failed item")] : []),
    ...(returned > 0 ? [plural(returned, "returned item")] : []),
  ];
  if (kinds.length === 0) return "";
  const heldUp = groups === 0 ? "" : `, holding up ${plural(groups, "group")}`;
  return `${kinds.join(" and ")} ${failed + returned === 1 ? "is" : "are"} waiting for retries${heldUp}.`;
}

function retryAdvice({ failed, withError, returned }: Retries, isSlow: boolean): string[] {
  const advice: string[] = [];
  if (withError > 0)
    advice.push("Check the errors, and fix their cause. The items are retried automatically.");
  else if (failed > 0)
    advice.push("No error was recorded, so check the workers' logs for crashes and timeouts.");
  if (returned > 0)
    advice.push(
      "Find out why the workers return items, for example because a service throttles them.",
    );
  if (returned > 0 && isSlow)
    advice.push("If returned items keep the workers busy, use a longer delay.");
  return advice;
}

function slowAdvice(
  { nowMs }: Moment,
  { rateLimitedUntilMs, groupCount, counts, settings }: WorkQueueView,
  tenants: TenantSummary | null,
): string {
  if (rateLimitedUntilMs > nowMs)
    return "The queue's rate limit is holding items back. Raise the limit, or push fewer items.";
  if (settings.maxClaimed > 0 && counts.claimed >= settings.maxClaimed && counts.ready > 0)
    return `The queue has reached its limit of ${plural(settings.maxClaimed, "claimed item")}, so more workers do not help. Check whether its maxClaimed is still needed.`;
  if (counts.ready === 0 && groupCount === 0 && counts.blocked > 0)
    return "The items are waiting for the running items of their dedupe keys, so more workers do not help. If such long runs are normal, declare a longer wait with holdfast expect.";
  const areManyReady = (tenants?.slow.ready ?? 0) > counts.claimed;
  return groupCount > 0 && !areManyReady
    ? "Check which groups are behind, and why. More workers help only if many groups are ready."
    : "Add workers, and check whether a setting of the queue limits them.";
}
