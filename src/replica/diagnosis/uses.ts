/** Describes the lock, election, queue or job with a given name in one sentence. */
import { formatDuration, type ResultOf } from "holdfast-protocol";
import {
  inspectLock,
  lockFacts,
  type SlotRun,
  type StateMachine,
  type WorkQueueView,
} from "../../state/index.js";
import type { LastKeepAlive } from "../leases/lease-clock.js";
import type { Moment } from "./finding.js";
import { isElection, waitOf } from "./lock-findings.js";
import { isTime, timeText } from "./runs.js";
import type { Workers } from "./survey.js";
import { ownerText, plural, shownText, waitersText } from "./words.js";

type Use = ResultOf<"diagnosis.explain">["uses"][number];

export function lockUse(
  machine: StateMachine,
  moment: Moment,
  name: string,
  lastKeepAlives: ReadonlyMap<string, LastKeepAlive>,
): Use | null {
  const facts = lockFacts(machine.state, name);
  const { holder, holderCount, waiterCount } = facts;
  const kind = isElection(facts) ? "election" : "lock";
  const verb = kind === "election" ? "led" : "held";
  const waits = waiterCount === 0 ? "" : ` ${waitersText(waiterCount, waitOf(moment, facts))}`;
  if (holderCount > 0 && holder?.request != null) {
    const who = ownerText(moment.bytes, holder.request.owner, holder.lease);
    const heldFor = formatDuration(moment.nowMs - holder.request.grantedMs);
    const more = holderCount > 1 ? ` and ${holderCount - 1} more` : "";
    const life = keepAliveText(lastKeepAlives.get(holder.lease));
    return { kind, state: `It has been ${verb} by ${who}${more} for ${heldFor}${life}.${waits}` };
  }
  if (holderCount > 0)
    return { kind, state: `It is in lock-delay because its holder's lease expired.${waits}` };
  const [last] = inspectLock(machine.state, name, 1).recent;
  if (last === undefined && waiterCount === 0) return null;
  const before =
    last === undefined
      ? ""
      : `; ${ownerText(moment.bytes, last.owner, last.lease)} held it until ${formatDuration(moment.nowMs - last.endedMs)} ago (${last.reason})`;
  return { kind, state: `It is free${before}.${waits}` };
}

/**
 * Returns a phrase that describes the holder's last keep-alive and lease, or "" if the last
 * keep-alive is unknown.
 */
function keepAliveText(lastKeepAlive: LastKeepAlive | undefined): string {
  if (lastKeepAlive === undefined) return "";
  const ends = `the lease has ${formatDuration(lastKeepAlive.remainingMs)} left`;
  return lastKeepAlive.isKnown
    ? `; the last keep-alive was ${formatDuration(lastKeepAlive.silentMs)} ago, and ${ends}`
    : `; ${ends}`;
}

export function queueUse(moment: Moment, queue: WorkQueueView, workers?: Workers): Use | null {
  const { counts, readySinceMs, settings } = queue;
  const { ready, blocked, delayed, claimed, dead } = counts;
  const all = ready + blocked + delayed + claimed + dead;
  if (all === 0 && workers === undefined && !settings.paused) return null;
  const parts = Object.entries({ ready, claimed, blocked, delayed, dead }).filter(([, n]) => n > 0);
  const states = parts.map(([state, n]) => `${n} ${state}`).join(", ");
  const items = all === 0 ? "no items" : `${plural(all, "item")} (${states})`;
  const oldest =
    readySinceMs === null
      ? ""
      : `; the next item has been waiting for ${formatDuration(moment.nowMs - readySinceMs)}`;
  const who = plural(workers?.size ?? 0, "worker");
  return { kind: "queue", state: `The queue has ${who} and ${items}${oldest}.` };
}

/** The runs are sorted newest first. */
export function jobUse(
  { bytes, nowMs: _nowMs, wallMs }: Moment,
  [last]: readonly SlotRun[],
): Use | null {
  if (last === undefined) return null;
  const run = isTime(last.slot) ? `scheduled for ${timeText(last.slot)}` : `for slot ${last.slot}`;
  const host = last.owner === "" ? "" : ` on ${shownText(bytes, last.owner)}`;
  if (last.state === "running")
    return {
      kind: "job",
      state: `The run ${run} has been in progress${host} for ${formatDuration(last.heldMs ?? 0)}.`,
    };
  const { endedWallMs = wallMs } = last;
  const ago = formatDuration(wallMs - endedWallMs);
  const how =
    last.state === "done" ? "succeeded" : last.state === "failed" ? "failed" : "was abandoned";
  return { kind: "job", state: `The last run, ${run}, ${how}${host} ${ago} ago.` };
}
