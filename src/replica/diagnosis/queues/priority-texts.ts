/** Describes the waits of a queue with priorities. */
import { formatDuration, plural } from "holdfast-protocol";
import {
  lowAdvancedMs,
  type ObservedState,
  PRIORITIES,
  type PrioritiesView,
  type Priority,
  viewPriorities,
} from "../../../state/index.js";
import type { Moment } from "../findings/finding.js";

/** Whether items of the level wait in groups whose earlier items can have a lower priority. */
function mayWaitForLower(levels: PrioritiesView, priority: Priority): boolean {
  const lower = PRIORITIES.slice(PRIORITIES.indexOf(priority) + 1);
  return levels[priority].blocked > 0 && lower.some(one => levels[one].ready > 0);
}

/** Returns sentences to append, or "" if the queue has no priorities. */
export function levelsText(state: ObservedState, { nowMs }: Moment, name: string): string {
  const levels = viewPriorities(state, name, nowMs);
  if (levels === null) return "";

  const shared = state.workQueues.get(name)?.latestKeys ? "group or key" : "group";
  const sentences = PRIORITIES.map(priority => {
    const { ready, blocked, waitingMs } = levels[priority];
    if (ready + blocked === 0) return "";
    const wait = waitingMs === undefined ? "" : ` for up to ${formatDuration(waitingMs)}`;
    const behind = blocked === 0 ? "" : ` (${blocked} behind earlier items of the same ${shared})`;
    const verb = ready + blocked === 1 ? "is" : "are";
    return ` ${plural(ready + blocked, `${priority} item`)} ${verb} waiting${wait}${behind}.`;
  });

  const advancedMs = lowAdvancedMs(state, name);
  if (advancedMs > 0 && levels.low.ready + levels.low.blocked > 0)
    sentences.push(
      ` The low backlog last advanced ${formatDuration(Math.max(0, nowMs - advancedMs))} ago.`,
    );
  if (PRIORITIES.some(priority => mayWaitForLower(levels, priority)))
    sentences.push(" A group waits at the priority of its first item.");
  return sentences.join("");
}

/**
 * Returns advice if the late items may be waiting behind less urgent items of their groups. Omit
 * `declaredMs` for the wait for a tenant's limit, which the waits of the levels exclude.
 */
export function groupOrderAdvice(
  state: ObservedState,
  { nowMs }: Moment,
  name: string,
  declaredMs = Number.NEGATIVE_INFINITY,
): string[] {
  const levels = viewPriorities(state, name, nowMs);
  const isPossible =
    levels !== null &&
    PRIORITIES.some(
      one => (levels[one].waitingMs ?? 0) > declaredMs && mayWaitForLower(levels, one),
    );
  return isPossible
    ? [
        "An urgent item never overtakes within its group, so give all items of a group the same priority.",
      ]
    : [];
}
