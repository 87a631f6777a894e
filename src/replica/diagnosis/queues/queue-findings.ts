/** Findings about a work queue's settings and items. See also `worker-findings.ts`. */
import { formatDuration, plural } from "holdfast-protocol";
import {
  countDeaths,
  type DeadItems,
  deadItemsOf,
  expectationOf,
  filledAtMs,
  isExpirySuspended,
  lagSinceMs,
  mayBeRequeued,
  type ObservedState,
  type QueueItem,
  type TenantSummary,
  viewGroup,
  type WorkQueueView,
} from "../../../state/index.js";
import { command, type Finding, type Moment, stated } from "../findings/finding.js";
import { groupsText, shownError, shownText, waiting } from "../findings/words.js";
import { failingKeys } from "./failing-keys.js";
import { ofTenant, outcomesText, quoted } from "./tenant-claims.js";
import { withTenants } from "./tenant-findings.js";
import { BRIEF_MS, RECENT_DEATH_MS } from "./times.js";

const NO_ERROR =
  "The last failure recorded no error, so check the workers' logs for crashes and timeouts.";

/** An item keeps its error through a crash, so that error belongs to an earlier attempt. */
const lacksError = ({ error, crashes }: QueueItem): boolean => error === "" || crashes > 0;

/** Completes a sentence about an item's failure. */
function reasonText({ bytes }: Moment, { error, crashes }: QueueItem): string {
  const shown = error === "" ? "" : `: ${shownError(bytes, error)}`;
  if (crashes === 0) return `${shown}.`;
  const attempts = crashes === 1 ? "the last attempt" : `each of the last ${crashes} attempts`;
  const earlier = shown && ` An earlier attempt reported${shown}.`;
  return `. Its worker crashed or lost its lease in ${attempts}.${earlier}`;
}

export function queueFindings(
  state: ObservedState,
  moment: Moment,
  view: WorkQueueView,
  tenants: TenantSummary | null,
): Finding[] {
  // A pause and a full queue also concern the items that a tenant's limit holds back.
  const queue =
    tenants === null ? view : { ...view, waitingSinceMs: tenants.waiting.worst?.sinceMs ?? null };
  const blocking = deadItemsOf(state, queue.name, "blocking");
  const others = deadItemsOf(state, queue.name, "others");
  const blocked =
    blocking?.count === 1
      ? blockedGroup(state, moment, queue, blocking)
      : blocking && blockedGroups(state, moment, queue, blocking);
  const found: (Finding | null)[] = [
    queue.settings.paused
      ? withTenants(pausedQueue(state, moment, queue, tenants), tenants?.waiting.tenants)
      : null,
    fullQueue(state, moment, queue, tenants),
    failingKeys(state, moment, queue, {
      kind: "blocking",
      dead: blocked && withTenants(blocked, tenants?.blocked),
    }),
    failingKeys(state, moment, queue, {
      kind: "others",
      dead: others && withTenants(deadItems(state, moment, queue, others), tenants?.recentlyFailed),
    }),
  ];
  return found.filter(one => one !== null);
}

const subject = ({ name }: WorkQueueView) => ({ kind: "queue", name }) as const;

function largestText(moment: Moment, { largest }: TenantSummary): string {
  const whose = largest.name === "" ? "no tenant" : `tenant ${quoted(moment, largest)}`;
  return ` The largest part, ${plural(largest.size, "item")}, belongs to ${whose}.`;
}

function fullQueue(
  state: ObservedState,
  moment: Moment,
  queue: WorkQueueView,
  tenants: TenantSummary | null,
): Finding | null {
  const filledMs = filledAtMs(state, queue.name);
  if (filledMs === null) return null;
  // A slow worker frees a place now and then, so the newest item alone would always look recent.
  const waitingSinceMs = Math.min(queue.waitingSinceMs ?? filledMs, filledMs);
  const sinceMs = Math.max(0, moment.nowMs - waitingSinceMs);
  const contents = groupsText(queue.groupCount) + (tenants ? largestText(moment, tenants) : "");
  return {
    ...subject(queue),
    code: "queue-full",
    severity: sinceMs >= BRIEF_MS ? "warning" : "notice",
    ...stated(
      `The queue has reached its limit of ${plural(queue.settings.maxItems, "item")}, and rejects pushes.`,
      waitingSinceMs < filledMs
        ? `Its items have been waiting for up to ${formatDuration(sinceMs)}.${contents}`
        : `Its newest item was pushed ${formatDuration(sinceMs)} ago.${contents}`,
    ),
    sinceMs,
    waitingCount: queue.counts.ready + queue.counts.blocked,
    advice: `Process or delete items, or raise the limit. Delayed and dead items count too.${queue.tenantConfig === null ? "" : " Give the tenants a maxItems, so that one tenant cannot fill the queue."}`,
    ...command(moment, "queue", queue.tenantConfig === null ? "inspect" : "tenants", queue.name),
  };
}

function pausedQueue(
  state: ObservedState,
  moment: Moment,
  queue: WorkQueueView,
  tenants: TenantSummary | null,
): Finding {
  const { counts, waitingSinceMs } = queue;
  const { atMs = 0, by = "", why = "" } = queue.pause ?? {};
  const sinceMs = atMs > 0 ? Math.max(0, moment.nowMs - atMs) : null;
  const items = counts.ready + counts.blocked;
  const who = by === "" ? "" : ` by ${shownText(moment.bytes, by)}`;
  const since = sinceMs === null ? "" : ` ${formatDuration(sinceMs)} ago`;
  const reason = why === "" ? "" : `: "${shownText(moment.bytes, why)}"`;
  const oldestMs = waitingSinceMs === null ? 0 : moment.nowMs - waitingSinceMs;
  const declaredMs = expectationOf(state, "queue", queue.name)?.waitMs ?? 0;
  const lagMs =
    moment.nowMs - (tenants?.lagSinceMs ?? lagSinceMs(state, queue.name) ?? moment.nowMs);
  const isLate =
    declaredMs > 0 ? lagMs > declaredMs : Math.min(oldestMs, sinceMs ?? oldestMs) >= BRIEF_MS;
  const oldest =
    items === 0
      ? "No items are waiting."
      : `${waiting(items, "item")} for ${formatDuration(oldestMs)}.${groupsText(queue.groupCount)}`;
  return {
    ...subject(queue),
    code: "queue-paused",
    severity: items > 0 && isLate ? "warning" : "notice",
    cause: `The queue was paused${who}${since}${reason}. ${oldest}`,
    summary: `The queue was paused${who}${since}.`,
    details: `${why === "" ? "" : `Reason${reason}. `}${oldest}`,
    ...(sinceMs === null ? {} : { sinceMs }),
    waitingCount: items,
    affectedCount: items,
    advice: "Resume the queue when the pause is no longer needed.",
    action: "resume",
    ...command(moment, "queue", "configure", queue.name, "--resume"),
  };
}

function blockedGroup(
  state: ObservedState,
  moment: Moment,
  queue: WorkQueueView,
  { first: item }: DeadItems,
): Finding {
  const sinceMs = Math.max(0, moment.nowMs - item.sinceMs);
  const reason = reasonText(moment, item);
  const group = shownText(moment.bytes, item.group);
  const waitingCount = viewGroup(state, queue.name, item.group)?.backlog ?? 0;
  const behind =
    waitingCount === 0 ? "" : ` The group contains ${plural(waitingCount, "more item")}.`;
  return {
    ...subject(queue),
    code: "dead-item-blocks",
    severity: "warning",
    cause: `Item ${item.id} failed ${plural(item.attempt, "time")} and is blocking its group "${group}"${reason}${behind}`,
    summary: `Item ${item.id} is blocking its group "${group}".`,
    details: `It failed ${plural(item.attempt, "time")}${reason}${behind}`,
    sinceMs,
    waitingCount,
    affectedCount: 1,
    itemId: item.id,
    ...(mayBeRequeued(state, item)
      ? {
          advice: "Fix the cause and requeue the item, or delete the item.",
          action: "requeue",
          ...command(moment, "queue", "requeue", queue.name, String(item.id)),
        }
      : {
          advice:
            "Another item has taken this item's dedupe key, so a requeue skips this item. If the other item covers its work, delete this item.",
          ...command(moment, "queue", "get", queue.name, String(item.id)),
        }),
  };
}

/** Describes the item that died last. */
function lastDeathText(state: ObservedState, moment: Moment, { count, last }: DeadItems): string {
  const { bytes, nowMs } = moment;
  const group = last.group === "" ? "" : ` of group "${shownText(bytes, last.group)}"`;
  const claims = outcomesText(moment, last.tenant ?? 0, "The tenant's", last.error);
  const ago = formatDuration(Math.max(0, nowMs - last.sinceMs));
  const item = count === 1 ? "Item" : "Most recently, item";
  return `${item} ${last.id}${group}${ofTenant(state, moment, last)} failed ${ago} ago${reasonText(moment, last)}${claims}`;
}

function blockedGroups(
  state: ObservedState,
  moment: Moment,
  queue: WorkQueueView,
  dead: DeadItems,
): Finding {
  return {
    ...subject(queue),
    code: "dead-item-blocks",
    severity: "warning",
    ...stated(
      `${dead.count} groups are blocked by dead items.`,
      lastDeathText(state, moment, dead),
    ),
    sinceMs: Math.max(0, moment.nowMs - dead.first.sinceMs),
    waitingCount: queue.counts.blocked,
    affectedCount: dead.count,
    advice: lacksError(dead.last)
      ? `${NO_ERROR} Then requeue the items.`
      : "Check the errors with holdfast queue groups, fix their cause, and requeue the items.",
    // Requeueing all items would also repeat those that their groups have already passed.
    ...(dead.count === queue.counts.dead
      ? { action: "requeue", ...command(moment, "queue", "requeue", queue.name, "--all") }
      : command(moment, "queue", "groups", queue.name)),
  };
}

function expiryText(
  state: ObservedState,
  { nowMs }: Moment,
  { settings }: WorkQueueView,
  { first }: DeadItems,
): string {
  const { keepDeadMs } = settings;
  if (keepDeadMs === undefined || isExpirySuspended(state)) return "";
  const fromMs = Math.max(first.sinceMs, state.workQueues.expiryFromMs);
  const left = formatDuration(Math.max(0, fromMs + keepDeadMs - nowMs));
  return `The queue deletes dead items after ${formatDuration(keepDeadMs)}, and the next item expires in ${left}. `;
}

const repairText = (superseded: number): string =>
  superseded === 0
    ? "requeue or delete the items."
    : `delete the ${plural(superseded, "item")} that the listing marks as superseded, before you requeue any other. A superseded item has an outdated value, because its key was pushed again.`;

function deadItems(
  state: ObservedState,
  moment: Moment,
  queue: WorkQueueView,
  dead: DeadItems,
): Finding {
  const summary = `${plural(dead.count, "item")} failed and will not be retried.`;
  const deaths = countDeaths(state, queue.name, moment.nowMs - RECENT_DEATH_MS);
  const { groups, recent, superseded } = deaths;
  const spread = dead.count > 1 && groups > 0 ? `This affects ${plural(groups, "group")}. ` : "";
  const lately =
    recent < dead.count ? `${plural(recent, "item")} failed in the last 24 hours. ` : "";
  return {
    ...subject(queue),
    code: "dead-items",
    severity: recent > 0 ? "warning" : "notice",
    ...stated(
      summary,
      spread + lately + expiryText(state, moment, queue, dead) + lastDeathText(state, moment, dead),
    ),
    waitingCount: 0,
    // Old items that are kept on purpose must not make new failures look small.
    affectedCount: recent,
    advice: lacksError(dead.last)
      ? `${NO_ERROR} Then ${repairText(superseded)}`
      : `Check the errors, then ${repairText(superseded)}`,
    ...(superseded === 0 ? { action: "requeue" } : {}),
    ...command(moment, "queue", "items", queue.name, "--dead"),
  };
}
