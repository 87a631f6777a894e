/**
 * Applies `queue.requeue`. A dead item goes to the end of its group, unless it is blocking that
 * group. A delayed item whose id is listed becomes claimable immediately. `lost-keys.ts` decides
 * which dead items must stay dead.
 */

import { checkRoom } from "../../core/budget/room.js";
import { invalid } from "../../core/kv/check.js";
import type { CommandOf } from "../../kernel/command/command.js";
import { type CommandResult, refuse } from "../../kernel/command/result.js";
import { WORK } from "../../kernel/work.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { selectItems, spend } from "./batch.js";
import { endDelay, enqueue } from "./changes.js";
import { MAX_CHANGES } from "./due.js";
import { type QueueItem, revived, stateOf } from "./item.js";
import { RequeuedKeys } from "./lost-keys.js";
import { reportBacklog } from "./reports.js";
import { transition } from "./transition.js";
import type { WorkQueue } from "./work-queue.js";

/** The work of looking up a skipped item's key. It is part of the log entry format. */
const SKIP_WORK = 4 * WORK.record;

export function applyQueueRequeue(
  state: ReplicatedState,
  command: CommandOf<"queue.requeue">,
): CommandResult {
  const { applying, workQueues } = state;
  if (command.ids.length > MAX_CHANGES) return invalid("ids");

  const keys = new RequeuedKeys(state);
  let rejected = 0;
  const { items, more } = selectItems(state, command, "requeueable", item => {
    if (!item.dead) return stateOf(item) === "delayed";
    if (keys.admit(item)) return true;
    rejected++;
    return false;
  });
  if (items.length + rejected === 0 && command.ids.length > 0)
    return refuse("NO_SUCH_ITEM", { name: command.name });

  const full = checkRoom(state, "setup", keys.growth) ?? spend(state, items.length);
  if (full !== null) return full;
  applying.spend(rejected * SKIP_WORK);

  keys.commit();
  for (const item of items) {
    const queue = workQueues.ofItem(item);
    if (item.dead) revive(state, queue, item);
    else endDelay(state, queue, item, "requeued");
  }
  const count = items.length;
  // The search passes over the items that have lost their keys, so the last batch reports them.
  const isLastBatch = command.ids.length === 0 && !more;
  const skipped = rejected + (isLastBatch ? workQueues.countLostKeys(command.name) : 0);
  // A client repeats the command while `more` is set, so `more` must imply progress.
  return skipped === 0
    ? { kind: "itemsChanged", count, more }
    : { kind: "itemsChanged", count, more: more && count > 0, skipped };
}

function revive(state: ReplicatedState, queue: WorkQueue, dead: QueueItem): void {
  const alive = revived(dead, state.clusterTimeMs);
  if (dead.blocks) transition(state, queue, dead, alive);
  else enqueue(state, queue, dead, { ...alive, rank: 0, groupPosition: state.workQueues.next() });
  reportBacklog(state, queue, 1);
}
