/** The consensus module. README.md states its contract, and ./message defines its messages. */
export type { CampaignCause, RaftStart, Role } from "./core.js";
export type { StoredLog } from "./log/stored-log.js";
export type { ChangeRefusal } from "./membership/admission.js";
export type { MembershipChange, NewMember } from "./membership/change.js";
export { DEFAULT_RAFT_OPTIONS, type RaftOptions } from "./options.js";
export * from "./raft.js";
export type { Fetch, Leadership, ReadState, Ready, SnapshotRequest } from "./ready.js";
export type { Conflict } from "./replication/conflict.js";
