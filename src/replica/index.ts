/** The public interface of the replica. See `coordinator/index.ts` for what the replica does. */
export type { NodeHealth, ReadHealth } from "./diagnosis/node-report.js";
export type { ZoneOffsets, ZoneReport } from "./diagnosis/zone-report.js";
export { HEAP_FOR_ALL_BYTES, type LiveHeap, stateWithin } from "./leader/fitting-state.js";
export { RECONNECT_MS, type ReplicaLimits } from "./limits.js";
export type { Replica, ReplicaOptions } from "./options.js";
export { createReplica } from "./replica.js";
export { APPLIED_BEFORE } from "./skipping/advice.js";
export { type RecordKind, recordsInMemory, type SkipRecords } from "./skipping/records.js";
