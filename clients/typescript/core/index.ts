/** The platform-independent client. Users import `node/` or `browser/`, which add a platform. */

export type { ErrorCode } from "holdfast-protocol";
export { connectOver } from "./client.js";
export type * from "./cluster/cluster-types.js";
export { judgeAddress } from "./connection/address-rules.js";
export {
  FunctionFailed,
  HandOverAsked,
  HoldfastError,
  LockLostError,
  type LossReason,
  OutcomeUnknownError,
  RunStoppedError,
  StuckError,
  UnavailableError,
  WaitTimeoutError,
  YieldAsked,
} from "./errors.js";
export type * from "./hook/hook-types.js";
export type * from "./job/job-types.js";
export type * from "./kv/kv-types.js";
export type * from "./lock/lock-types.js";
export { zoneNamed } from "./lock/ticks.js";
export { partitionOf } from "./partition/partition-of.js";
export type * from "./partition/partition-types.js";
export type { Cancel, Platform, Wire, WireEvents } from "./platform.js";
export { cancelItem, findItem, getItem } from "./queue/item-keys.js";
export type * from "./queue/queue-types.js";
export type * from "./queue/tenant-types.js";
export { type Barrier, barrier } from "./recipes/barrier.js";
export { type Counter, counter } from "./recipes/counter.js";
export { type DoubleBarrier, doubleBarrier, type Round } from "./recipes/double-barrier.js";
export { type Latch, latch } from "./recipes/latch.js";
export type * from "./types.js";
