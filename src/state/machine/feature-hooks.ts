/**
 * The calls that go up or across the layers. The core may not import a feature, and a feature may
 * not import another feature, so they call these functions through `state.hooks`. A hook is a part
 * of the command that calls it: the order of its effects belongs to the log entry format.
 */

import type { KvRecord } from "../core/kv/record.js";
import { recordClaim, recordHold, recordWait } from "../features/diagnosis/durations.js";
import { closeSlot } from "../features/jobs/slots/close.js";
import { checkEnding } from "../features/namespaces/boundary.js";
import { isOutsideRequest } from "../features/namespaces/inside.js";
import { leaveAllSets } from "../features/partitions/leave.js";
import { endClaims } from "../features/queues/changes.js";
import { QueuePlan } from "../features/queues/plan.js";
import type { Refusal } from "../kernel/command/result.js";
import type { ReplicatedState } from "./replicated-state.js";

export const FEATURE_HOOKS = {
  /** Ends the lease's claims on queue items, and its membership of partition sets. */
  leaseEnded(state: ReplicatedState, lease: string): void {
    if (state.workQueues.countClaims(lease) > 0) endClaims(state, lease);
    if (state.partitions.workers.size > 0) leaveAllSets(state, lease);
  },
  /** Records the outcome of a scheduled run, when the lock request that claimed the run ends. */
  runClaimEnded: closeSlot,
  /** Starts the plan for a transaction's queue and sequence steps. */
  planQueueSteps: (state: ReplicatedState, doubtedMs: number): QueuePlan =>
    new QueuePlan(state, doubtedMs),
  /** Whether a deletion must skip the key, because the key is outside the command's namespace. */
  isOutside: (state: ReplicatedState, record: KvRecord): boolean =>
    state.applying.namespace !== "" && isOutsideRequest(state, state.applying.namespace, record),
  /** Rejects the deletion of a key whose cascade would leave the command's namespace. */
  checkEnding: (state: ReplicatedState, record: KvRecord): Refusal | null =>
    state.applying.namespace === "" ? null : checkEnding(state, state.applying.namespace, record),

  // The diagnosis learns the usual durations from these three calls.
  recordHold,
  recordClaim,
  recordWait,
} as const;
