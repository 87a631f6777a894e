/** The public interface of the state machine. */
export type { Access, ApiToken, User } from "./core/access/access.js";
export type * from "./core/access/declarations.js";
export { type Permissions, permissionsOf } from "./core/access/permissions.js";
export { HELD_FOR_MS } from "./core/access/revocations.js";
export type { Permission, Role } from "./core/access/role.js";
export { bitsOf, NEED, type Need, verbsOf } from "./core/access/verbs.js";
export type { BudgetName } from "./core/budget/names.js";
export { ceilingBytes, reserveStartBytes } from "./core/budget/shares.js";
export { leaseCharge, recordCharge } from "./core/budget/size.js";
export { hasStoredResponse } from "./core/dedup/read.js";
export type * from "./core/kv/command-types.js";
export type * from "./core/kv/declarations.js";
export { isDirectory } from "./core/kv/directory.js";
export type { KeyspaceView } from "./core/kv/keyspace-stream.js";
export type { ClaimRef, PushedItem, QueueStep } from "./core/kv/queue-step-codec.js";
export * from "./core/kv/read.js";
export {
  type ActiveRequest,
  isActiveRequest,
  KvRecord,
  LockRequest,
  viewOf,
} from "./core/kv/record.js";
export { MAX_TXN_STEPS } from "./core/kv/txn.js";
export * from "./core/lease/hold-deadlines.js";
export * from "./core/lease/holdings.js";
export * from "./core/lease/read.js";
export { confirmedRequest, isRestoredLease, isRestoredRequest } from "./core/lease/restored.js";
export type { AcquireCommand } from "./core/lock/acquire-codec.js";
export type * from "./core/lock/declarations.js";
export type { Blame } from "./core/lock/ended.js";
export { findRequest, lockNameOf, requestStatus } from "./core/lock/grant-status.js";
export type { QueuePosition } from "./core/lock/lock-queue.js";
export * from "./core/lock/overview.js";
export * from "./core/lock/read.js";
export type * from "./core/lock/views.js";
export { type Cause, Change } from "./core/watch/change.js";
export * from "./core/watch/cursor.js";
export { type Usual, usualOf } from "./features/diagnosis/durations.js";
export { type Expectation, expectationOf } from "./features/diagnosis/expectations.js";
export { muteKey, muteOf } from "./features/diagnosis/mutes.js";
export { listExpectations, listMutes } from "./features/diagnosis/read.js";
export * from "./features/jobs/output/read.js";
export * from "./features/jobs/read.js";
export * from "./features/jobs/reports/read.js";
export { jobsShare } from "./features/jobs/run-history/budget.js";
export * from "./features/jobs/slots/read.js";
export * from "./features/namespaces/before-finalizing.js";
export * from "./features/namespaces/boundary.js";
export * from "./features/namespaces/inside.js";
export * from "./features/namespaces/last-requests.js";
export * from "./features/namespaces/survey.js";
export * from "./features/partitions/read.js";
export type { DeadItems } from "./features/queues/death-order.js";
export type * from "./features/queues/declarations.js";
export { checkQueueInvariants } from "./features/queues/invariants.js";
export { type ItemState, type QueueItem, stateOf } from "./features/queues/item.js";
export { mayBeRequeued } from "./features/queues/lost-keys.js";
export * from "./features/queues/observed/read-affected.js";
export * from "./features/queues/observed/read-priorities.js";
export * from "./features/queues/observed/tenant-summary.js";
export { PRIORITIES, type Priority, priorityOf } from "./features/queues/priorities.js";
export * from "./features/queues/read.js";
export * from "./features/queues/read-groups.js";
export * from "./features/queues/read-items.js";
export type * from "./features/queues/sequences/declarations.js";
export * from "./features/queues/sequences/read.js";
export {
  countHeldQueues,
  countHeldSequences,
  countJumpingSequences,
  holdMatters,
  isExpirySuspended,
  isHeldSequence,
  waitsForRelease,
} from "./features/queues/sequences/restored.js";
export type { IssuedNumbers } from "./features/queues/sequences/sequences.js";
export type { QueueSettings } from "./features/queues/settings.js";
export { type TenantLimits, tenantSettingsOf } from "./features/queues/tenants/limits.js";
export * from "./features/queues/tenants/part.js";
export * from "./features/queues/tenants/read.js";
export { ByteBudget } from "./kernel/byte-budget.js";
export { bypassesPermissions, CLUSTER, LOCAL_ADMIN, NOBODY } from "./kernel/caller.js";
export * from "./kernel/command/command.js";
export { BASE_ENTRY_FORMAT, ENTRY_FORMAT, PREVIOUS_BASE_FORMAT } from "./kernel/command/number.js";
export * from "./kernel/command/result.js";
export { FORMAT_RELEASES } from "./kernel/format-releases.js";
export { SINCE } from "./kernel/formats.js";
export { STATE_LIMITS, type StateLimits } from "./kernel/limits.js";
export * from "./kernel/output.js";
export { StateDigest } from "./kernel/snapshot/digest.js";
export { runToEnd } from "./kernel/steps.js";
export { ENTRY_WORK } from "./kernel/work.js";
export * from "./machine/budgets.js";
export { encodeCommand } from "./machine/command/encode.js";
export {
  type CommandHead,
  type DecodedCommand,
  type DecodedEntry,
  decodeEntry,
  EntryBuilder,
  EntryReader,
} from "./machine/command/entry.js";
export { COMMANDS, checkPermission, estimateWork, newerOption } from "./machine/command/table.js";
export type { StateCounters } from "./machine/counters.js";
export { nextDeadlineMs } from "./machine/due.js";
export { StateMachine } from "./machine/machine.js";
export type { ObservedState } from "./machine/observed-state.js";
export type { ReadonlyState } from "./machine/replicated-state.js";
export {
  CommandFailure,
  entryOfSkipped,
  MAX_SKIPPED,
  withoutSkipSuffix,
} from "./machine/skipping.js";
export { SnapshotLoader } from "./machine/snapshot/loader.js";
export type { StateView } from "./machine/snapshot/stream.js";
export { CLUSTER_ID } from "./machine/system/cluster-id.js";
export { type Imported, type ImportProblem, StateImport } from "./machine/system/import.js";
export { isPlausibleTime, jumpTarget } from "./machine/system/jump.js";
export { longestHoldMs } from "./machine/system/quiet-time.js";
export type { Restore } from "./machine/system/recovery.js";
