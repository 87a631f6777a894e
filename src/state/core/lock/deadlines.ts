/**
 * Enforces the deadlines of locks: a grant's `maxHoldMs`, the deadline of a break, and the lock
 * delay after a holder's lease has expired. Deadlines use cluster time, which stops while there is
 * no leader. In real time, a deadline may therefore fire late, but it never fires early.
 */

import { assert } from "../../../base/assert.js";
import { SINCE } from "../../kernel/formats.js";
import type { Steps } from "../../kernel/steps.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { REVOKED_BY } from "../access/revocations.js";
import type { Removal } from "../kv/removal.js";
import { removeInSteps, removeRecord } from "../kv/remove.js";

/** Removes the requests whose deadline has passed, each in its own write. */
export function* endOverdue(state: ReplicatedState): Steps {
  const { applying, deadlines, clusterTimeMs, limits } = state;
  for (let ends = 0; ends < limits.maxMovesPerCommand; ends++) {
    if (deadlines.nextDeadline() > clusterTimeMs) return;
    // The cascade of the previous request may have used up the budget.
    if (applying.format >= SINCE.limitedCascade && applying.isSpent) return;
    const key = deadlines.nextId();
    const record = key === undefined ? undefined : state.kv.get(key);
    assert(record !== undefined && record.request !== null, "a deadline belongs to a request");
    state.beginWrite();
    if (record.lease === "") {
      removeRecord(state, record, { cause: "expired" });
      continue;
    }
    const { asked } = record.request.extra;
    const isBroken = asked?.breaks === true && asked.untilMs <= clusterTimeMs;
    // This is the end of the further grace period in `end-revocations.ts`.
    const isDenied = asked?.by === REVOKED_BY && state.leases.get(record.lease)?.isLengthened;
    const removal: Removal = isBroken
      ? { cause: "broken", blame: { by: asked.by, why: asked.why }, ...(isDenied && { isDenied }) }
      : { cause: "overdue" };
    yield* removeInSteps(state, record, removal);
  }
}
