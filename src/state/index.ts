/** What other modules may import from the state. */
export type { Access, ApiToken, User } from "./access/access.js";
export { CLUSTER, isAboveRights, LOCAL_ADMIN, NOBODY } from "./access/caller.js";
export { HELD_FOR_MS } from "./access/revocations.js";
export type { Rights } from "./access/rights.js";
export type { Permission, Role } from "./access/role.js";
export { bitsOf, NEED, type Need, verbsOf } from "./access/verbs.js";
export * from "./command/command.js";
export { encodeCommand } from "./command/encode.js";
export {
  type DecodedCommand,
  type DecodedEntry,
  decodeEntry,
  EntryBuilder,
  EntryReader,
} from "./command/entry.js";
export { BASE_ENTRY_FORMAT, ENTRY_FORMAT } from "./command/number.js";
export * from "./command/result.js";
export { COMMANDS, newerOption } from "./command/table.js";
export * from "./interface.js";
export { type ActiveRequest, isActiveRequest, KvRecord, LockRequest, viewOf } from "./kv/record.js";
export { MAX_TXN_STEPS } from "./kv/txn.js";
export { STATE_LIMITS, type StateLimits } from "./limits.js";
export type { Blame } from "./lock/ended.js";
export { lockNameOf } from "./lock/grant-status.js";
export type { QueuePosition } from "./lock/lock-queue.js";
export { Machine } from "./machine.js";
export * from "./output.js";
export { CommandFailure, entryOfSkipped, MAX_SKIPPED, withoutSkipSuffix } from "./skipping.js";
export { SnapshotLoader } from "./snapshot/loader.js";
export { type Cause, Change } from "./watch/change.js";
export { ENTRY_WORK } from "./work.js";
