/** The public interface of the state machine. */
export type { Access, ApiToken, User } from "./access/access.js";
export { bypassesPermissions, CLUSTER, LOCAL_ADMIN, NOBODY } from "./access/caller.js";
export type * from "./access/declarations.js";
export { type Permissions, permissionsOf } from "./access/permissions.js";
export { HELD_FOR_MS } from "./access/revocations.js";
export type { Permission, Role } from "./access/role.js";
export { bitsOf, NEED, type Need, verbsOf } from "./access/verbs.js";
export type { BudgetName } from "./budget/names.js";
export * from "./budget/read.js";
export { ceilingBytes, reserveStartBytes } from "./budget/shares.js";
export { leaseCharge, recordCharge } from "./budget/size.js";
export { ByteBudget } from "./byte-budget.js";
export * from "./command/command.js";
export { encodeCommand } from "./command/encode.js";
export {
  type CommandHead,
  type DecodedCommand,
  type DecodedEntry,
  decodeEntry,
  EntryBuilder,
  EntryReader,
} from "./command/entry.js";
export { BASE_ENTRY_FORMAT, ENTRY_FORMAT } from "./command/number.js";
export * from "./command/result.js";
export { COMMANDS, checkPermission, estimateWork, newerOption } from "./command/table.js";
export type { StateCounters } from "./counters.js";
export { hasStoredResponse } from "./dedup/read.js";
export { type Usual, usualOf } from "./diagnosis/durations.js";
export { type Expectation, expectationOf } from "./diagnosis/expectations.js";
export { muteKey, muteOf } from "./diagnosis/mutes.js";
export { listExpectations, listMutes } from "./diagnosis/read.js";
export { nextDeadlineMs } from "./due.js";
export { FORMAT_RELEASES } from "./format-releases.js";
export { SINCE } from "./formats.js";
export * from "./job/read.js";
export * from "./job-output/read.js";
export * from "./job-reports/read.js";
export type * from "./kv/command-types.js";
export type * from "./kv/declarations.js";
export type { KeyspaceView } from "./kv/keyspace-stream.js";
export * from "./kv/read.js";
export { type ActiveRequest, isActiveRequest, KvRecord, LockRequest, viewOf } from "./kv/record.js";
export { MAX_TXN_STEPS } from "./kv/txn.js";
export * from "./lease/hold-deadlines.js";
export * from "./lease/holdings.js";
export * from "./lease/read.js";
export { confirmedRequest, isRestoredLease, isRestoredRequest } from "./lease/restored.js";
export { STATE_LIMITS, type StateLimits } from "./limits.js";
export type { AcquireCommand } from "./lock/acquire-codec.js";
export type * from "./lock/declarations.js";
export type { Blame } from "./lock/ended.js";
export { findRequest, lockNameOf, requestStatus } from "./lock/grant-status.js";
export type { QueuePosition } from "./lock/lock-queue.js";
export * from "./lock/overview.js";
export * from "./lock/read.js";
export type * from "./lock/views.js";
export { StateMachine } from "./machine.js";
export type { ObservedState } from "./observed-state.js";
export * from "./output.js";
export * from "./partition/read.js";
export type { ReadonlyState } from "./replicated-state.js";
export { jobsShare } from "./run-history/budget.js";
export type * from "./sequence/declarations.js";
export * from "./sequence/read.js";
export {
  countHeldSequences,
  countJumpingSequences,
  isHeldSequence,
} from "./sequence/restored.js";
export type { IssuedNumbers } from "./sequence/sequences.js";
export { CommandFailure, entryOfSkipped, MAX_SKIPPED, withoutSkipSuffix } from "./skipping.js";
export * from "./slot/read.js";
export { StateDigest } from "./snapshot/digest.js";
export { SnapshotLoader } from "./snapshot/loader.js";
export type { StateView } from "./snapshot/stream.js";
export { runToEnd } from "./steps.js";
export { type Imported, type ImportProblem, StateImport } from "./system/import.js";
export { isPlausibleTime, jumpTarget } from "./system/jump.js";
export { longestHoldMs } from "./system/quiet-time.js";
export type { Restore } from "./system/recovery.js";
export { type Cause, Change } from "./watch/change.js";
export * from "./watch/cursor.js";
export { ENTRY_WORK } from "./work.js";
export type { DeadItems } from "./work-queue/death-order.js";
export type * from "./work-queue/declarations.js";
export { checkQueueInvariants } from "./work-queue/invariants.js";
export { type ItemState, type QueueItem, stateOf } from "./work-queue/item.js";
export * from "./work-queue/observed/read-affected.js";
export * from "./work-queue/observed/read-priorities.js";
export * from "./work-queue/observed/tenant-summary.js";
export { PRIORITIES, type Priority, priorityOf } from "./work-queue/priorities.js";
export * from "./work-queue/read.js";
export * from "./work-queue/read-groups.js";
export * from "./work-queue/read-items.js";
export type { QueueSettings } from "./work-queue/settings.js";
export type { ClaimRef, PushedItem, QueueStep } from "./work-queue/step-codec.js";
export { type TenantLimits, tenantSettingsOf } from "./work-queue/tenants/limits.js";
export * from "./work-queue/tenants/part.js";
export * from "./work-queue/tenants/read.js";
