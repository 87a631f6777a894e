/** Serves `queue.claim`. waiting-claim.ts describes the phases of the call. */

import type { ResultOf } from "holdfast-protocol";
import {
  type ClaimedResult,
  claimDeadline,
  claimedByOthers,
  claimedItems,
  type HoldDeadline,
  isRestoredLease,
  NEED,
  type QueueItem,
  throttledForMs,
  waitsForRelease,
} from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import { type Handler, unexpectedResult } from "../../kernel/calls/call.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { given } from "../../kernel/results/given.js";
import { type ClaimedWork, WaitingClaim } from "../waits/waiting-claim.js";
import { GivingWay, isSuspect } from "./giving-way.js";

export const claimItems: Handler<"queue.claim"> = (
  call,
  { name, limit = 1, owner, lease: own = "" },
) => {
  const { core } = call;
  const givingWay = new GivingWay(core, name, own);
  new WaitingClaim(call, {
    name,
    waits: core.itemWaits,
    need: NEED.work,
    awaited: "an item",
    obstacle: () => (waitsForRelease(core.machine.state, name) ? heldBack(name) : null),
    goesLast: () => givingWay.goesLast(),
    givesWay: (forMs, isWoken) => givingWay.mustWait(forMs, isWoken),
    command: ({ lease, share, asksAgain }) => ({
      kind: "queue.claim",
      name,
      lease,
      limit: givingWay.takesOneItem() ? 1 : Math.min(share, limit),
      asksAgain,
      ...given({ owner }),
    }),
    workOf: result =>
      result.kind === "claimed"
        ? itemsOf(core, name, result)
        : unexpectedResult("queue.claim", result.kind),
    answerNone: () => {
      const limitedForMs = throttledForMs(core.machine.state, name) || undefined;
      call.succeed({ items: [], ...given({ limitedForMs }) });
    },
  }).start();
};

/** `isHeld` makes clients retry this call without delaying their other calls. */
const heldBack = (name: string): Failure => ({
  code: "UNAVAILABLE",
  message:
    `queue ${name} delivers no items while sequences are held after a restore, because ` +
    "keepDeadMs would delete the items that fail for lack of a number; retry once an operator " +
    "has ended the hold, see holdfast recovery status",
  details: { name, isHeld: true },
});

/** Returns null if the claim comes from a stored response and has already ended. */
function itemsOf(
  core: ReplicaCore,
  name: string,
  claim: ClaimedResult,
): ClaimedWork<"queue.claim"> | null {
  const items = claimedItems(core.machine.state, claim);
  if (items.length === 0 || isRestoredLease(core.machine.state, claim.lease)) return null;
  const { lease, ttlMs } = claim;
  return {
    lease,
    ttlMs,
    deadline: earliestDeadline(core, items),
    response: remainingMs => {
      const shown = items.map(item => shownItem(item, core.machine.clusterTimeMs));
      const result = { items: shown, lease, ttlMs, remainingMs };
      if (!isSuspect(core, name, lease)) return result;
      const othersClaimed = claimedByOthers(core.machine.state, name, lease) || undefined;
      return { ...result, isFailing: true, ...given({ othersClaimed }) };
    },
    givingBack: () =>
      items.map(({ token }) => ({ kind: "queue.nack", name, token, outcome: "return" })),
  };
}

/** The items of one claim have the same deadline, unless some were extended before a retry. */
function earliestDeadline(core: ReplicaCore, items: readonly QueueItem[]): HoldDeadline | null {
  let first: QueueItem | null = null;
  for (const item of items)
    if (item.dueMs > 0 && (first === null || item.dueMs < first.dueMs)) first = item;
  return first === null ? null : claimDeadline(core.machine.state, first.token);
}

function shownItem(item: QueueItem, nowMs: number): ResultOf<"queue.claim">["items"][number] {
  const { id, token, attempt, value, group, labels, error } = item;
  return {
    id,
    token,
    attempt,
    value,
    ...(group === "" ? {} : { group }),
    ...(labels === null ? {} : { labels }),
    ageMs: Math.max(0, nowMs - item.pushedMs),
    ...(error === "" ? {} : { error }),
  };
}
