/** The public interface of the replica. See `coordinator/index.ts` for what the replica does. */
export type { BackupTimesStore } from "./diagnosis/backups/backup-times.js";
export type { FreeSpace } from "./diagnosis/members/disk-report.js";
export type { Fingerprint, NodeHealth, ReadHealth } from "./diagnosis/members/node-report.js";
export type { ZoneOffsets, ZoneReport } from "./diagnosis/members/zone-report.js";
export { HEAP_FOR_ALL_BYTES, type LiveHeap, stateWithin } from "./host/leader/fitting-state.js";
export type { Replica, ReplicaOptions } from "./host/options.js";
export { createReplica } from "./host/replica.js";
export { APPLIED_BEFORE } from "./host/skipping/advice.js";
export { type RecordKind, recordsInMemory, type SkipRecords } from "./host/skipping/records.js";
export { RECONNECT_MS, type ReplicaLimits } from "./kernel/limits.js";
