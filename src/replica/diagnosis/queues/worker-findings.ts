/** Findings about a queue's workers: there are none, they hang, or they cannot keep up. */
import { formatDuration, plural } from "holdfast-protocol";
import {
  expectationOf,
  lagSinceMs,
  lastWorkedMs,
  type ObservedState,
  type QueueItem,
  type TenantSummary,
  usualOf,
  type WorkQueueView,
  waitsForRelease,
} from "../../../state/index.js";
import { command, type Finding, type Moment } from "../findings/finding.js";
import { overdue, warningAfterMs } from "../findings/overdue.js";
import { groupsText, ownerText, waiting } from "../findings/words.js";
import { failingKeys } from "./failing-keys.js";
import { oldBacklog } from "./old-backlog.js";
import { ofTenant, outcomesOf, outcomesText, quoted } from "./tenant-claims.js";
import { withTenants } from "./tenant-findings.js";

/**
 * A waiting worker claims an item immediately. If an item has waited longer than this, no worker is
 * waiting.
 */
const NO_WORKER_NOTICE_MS = 10_000;
/** A deployment of the workers may take this long. */
const NO_WORKER_WARNING_MS = 2 * 60_000;

/** A summary of a queue's current claims. */
export interface Claims {
  oldest: QueueItem;
  /** When each claim began. */
  readonly startsMs: number[];
  /** When each tenant's oldest claim began, by the tenant's number. */
  readonly oldestByTenant: Map<number, number>;
}

/** `claims` is undefined if no item is claimed, or if a silent worker already explains a delay. */
export function workerFindings(
  state: ObservedState,
  moment: Moment,
  queue: WorkQueueView,
  claims: Claims | undefined,
  tenants: TenantSummary | null,
): Finding[] {
  const stuck = claims === undefined ? null : stuckWorker(state, moment, queue, claims, tenants);
  if (queue.settings.paused || moment.isQuiet) return stuck === null ? [] : [stuck];
  if (waitsForRelease(state, queue.name))
    return [stuck, heldQueue(state, moment, queue)].filter(one => one !== null);
  const slow =
    withoutWorker(state, moment, queue, tenants) ??
    oldBacklog(state, moment, queue, stuck?.severity === "warning", tenants);
  // A queue has at most one finding of each code.
  const failing =
    slow?.code === "backlog-old" ? null : failingKeys(state, moment, queue, { kind: "alive" });
  return [stuck, slow, failing].filter(one => one !== null);
}

function heldQueue(state: ObservedState, moment: Moment, queue: WorkQueueView): Finding | null {
  const { name, counts } = queue;
  if (counts.ready === 0) return null;
  const waitingCount = counts.ready + counts.blocked;
  return {
    kind: "queue",
    name,
    code: "sequences-held",
    severity: "warning",
    cause:
      "The queue delivers no items while sequences are held after the restore. Until the upgrade " +
      "is finalized, keepDeadMs would delete the items that fail for lack of a number.",
    sinceMs: Math.max(0, moment.nowMs - (state.restore?.clusterTimeMs ?? 0)),
    waitingCount,
    affectedCount: waitingCount,
    advice:
      "Set each sequence that your programs use, if any, with holdfast seq NAME --set NUMBER --after-restore. " +
      "Then end the hold with holdfast recovery release-sequences. " +
      "The queue also continues without keepDeadMs, or after holdfast upgrade finalize.",
    ...command(moment, "recovery", "status"),
  };
}

/** Counts the waiting items, except those that wait for their tenant's pause, delay or rate. */
const waitingForWorkers = ({ counts }: WorkQueueView, tenants: TenantSummary | null): number =>
  tenants?.served.waiting ?? counts.ready + counts.blocked;

/** Workers also stop claiming if they crash, or if their handlers outlive expired claims. */
function lostClaimsText(moment: Moment, tenants: TenantSummary | null): string {
  const worst = tenants?.served.worst;
  if (!worst) return "";
  const last = outcomesOf(moment, worst.number)?.last;
  if (last !== "expired" && last !== "crashed") return "";
  return ` Tenant ${quoted(moment, worst)} has waited longest.${outcomesText(moment, worst.number)}`;
}

/** An expired claim does not show whether its worker still runs, so the advice covers both cases. */
function noWorkerAdvice(moment: Moment, tenants: TenantSummary | null): string {
  const worst = tenants?.served.worst;
  return worst && outcomesOf(moment, worst.number)?.last === "expired"
    ? "If the workers are still running the expired items, pause the tenant, restart the workers, and pass the item's signal or a timeout to every call in the handler. If no worker is running, start a worker."
    : "Start a worker, or find out why the workers are not running. If the queue is drained on a schedule, use holdfast expect.";
}

function withoutWorker(
  state: ObservedState,
  moment: Moment,
  queue: WorkQueueView,
  tenants: TenantSummary | null,
): Finding | null {
  const { name, counts, readySinceMs } = queue;
  if (counts.ready === 0 || counts.claimed > 0 || readySinceMs === null) return null;
  // A worker that works through a backlog holds no item between two claims.
  const sinceMs =
    moment.nowMs - Math.max(readySinceMs, lastWorkedMs(state, name), queue.rateLimitedUntilMs);
  const waitedMs = moment.nowMs - (queue.waitingSinceMs ?? readySinceMs);
  const waitingCount = waitingForWorkers(queue, tenants);
  const declaredMs = expectationOf(state, "queue", name)?.waitMs ?? 0;
  const lagMs = moment.nowMs - (lagSinceMs(state, name) ?? readySinceMs);
  if (sinceMs < NO_WORKER_NOTICE_MS || (declaredMs > 0 && lagMs <= declaredMs)) return null;
  // Items regularly wait for long in a queue that a scheduled job drains.
  const usualMs = usualOf(state, "wait", name)?.usualMs ?? 0;
  const isLate = sinceMs >= Math.max(NO_WORKER_WARNING_MS, 1.5 * usualMs);
  const finding: Finding = {
    kind: "queue",
    name,
    code: "no-worker",
    severity: declaredMs > 0 || isLate ? "warning" : "notice",
    cause: `No worker is claiming items. ${waiting(waitingCount, "item")} for ${formatDuration(waitedMs)}.${groupsText(queue.groupCount)}${lostClaimsText(moment, tenants)}`,
    sinceMs,
    waitingCount,
    affectedCount: waitingCount,
    advice: noWorkerAdvice(moment, tenants),
    ...command(moment, "queue", "items", name),
  };
  return withTenants(finding, tenants?.served.tenants);
}

function stuckWorker(
  state: ObservedState,
  moment: Moment,
  queue: WorkQueueView,
  { oldest, startsMs, oldestByTenant }: Claims,
  tenants: TenantSummary | null,
): Finding | null {
  const { name, counts, groupCount, rateLimitedUntilMs } = queue;
  const declaredMs = expectationOf(state, "queue", name)?.holdMs ?? 0;
  // With `maxRunMs`, the claim ends without an operator unless the worker keeps extending it.
  if (declaredMs === 0 && oldest.dueMs > 0) return null;
  const heldMs = moment.nowMs - oldest.sinceMs;
  const usual = usualOf(state, "claim", name);
  const late = overdue(heldMs, declaredMs, usual);
  if (late === null) return null;
  const waitingCount = waitingForWorkers(queue, tenants);
  const newestMs = startsMs.reduce((a, b) => Math.max(a, b));
  const stillMs = moment.nowMs - Math.max(newestMs, lastWorkedMs(state, name), rateLimitedUntilMs);
  const isStill = waitingCount > 0 && overdue(stillMs, 0, usual)?.severity === "warning";
  // While the rest of the queue moves, one slow item is given as much time as an unknown item.
  const isLost = late.basis === "usual" && overdue(heldMs, 0, undefined)?.severity === "warning";
  const stuckBeforeMs = moment.nowMs - (declaredMs || warningAfterMs(usual));
  const stuck = Math.max(1, startsMs.filter(ms => ms < stuckBeforeMs).length);
  const others = stuck === 1 ? "" : ` In total, ${stuck} items are overdue.`;
  const owner = state.leases.get(oldest.lease)?.owner ?? "";
  const who = owner === "" ? "A worker" : ownerText(moment.bytes, owner, "");
  const behind =
    waitingCount === 0
      ? ""
      : ` ${plural(waitingCount, "item")} ${waitingCount === 1 ? "is" : "are"} waiting.${groupsText(groupCount)}`;
  const affected = [...oldestByTenant].filter(
    ([tenant, ms]) => ms < stuckBeforeMs || tenant === oldest.tenant,
  );
  const [last] = affected.reduce((a, b) => (b[0] !== oldest.tenant && b[1] > a[1] ? b : a), [0, 0]);
  const newest = state.workQueues.tenants.get(last)?.record;
  const also = newest ? ` An item of tenant ${quoted(moment, newest)} is overdue too.` : "";
  const finding: Finding = {
    kind: "queue",
    name,
    code: "worker-stuck",
    severity: late.basis === "declared" || isStill || isLost ? late.severity : "notice",
    cause: `${who} has been processing item ${oldest.id}${ofTenant(state, moment, oldest)} for ${formatDuration(heldMs)}${late.norm}.${also}${others}${behind}`,
    sinceMs: heldMs,
    waitingCount,
    affectedCount: isStill ? counts.claimed + waitingCount : stuck,
    itemId: oldest.id,
    advice:
      "Check what the worker is doing. If it hangs, restart it, and the item is retried. If this is normal, use holdfast expect.",
    ...command(moment, "queue", "items", name),
  };
  return withTenants(
    finding,
    Math.max(affected.length, isStill ? (tenants?.served.tenants ?? 0) : 0),
  );
}
