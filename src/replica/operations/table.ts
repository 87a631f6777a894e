/** Maps every operation of the protocol to its handler on this node. */
import type { OperationName } from "holdfast-protocol";
import { ACCESS_OPERATIONS } from "./access.js";
import { ACTIVITY_OPERATIONS } from "./activity.js";
import { CLIENT_OPERATIONS } from "./clients.js";
import { CLUSTER_OPERATIONS } from "./cluster.js";
import { DIAGNOSIS_OPERATIONS } from "./diagnosis.js";
import { ELECTION_OPERATIONS } from "./election.js";
import { JOB_OPERATIONS } from "./job.js";
import { KV_OPERATIONS } from "./kv.js";
import { LEASE_OPERATIONS } from "./lease.js";
import { LIVE_OPERATIONS } from "./live.js";
import { LOCK_OPERATIONS } from "./lock.js";
import { inLog, type Operation } from "./operation.js";
import { PARTITION_OPERATIONS } from "./partition.js";
import { QUEUE_OPERATIONS } from "./queue.js";
import { RECOVERY_OPERATIONS } from "./recovery.js";
import { SLOT_OPERATIONS } from "./slot.js";
import { txn } from "./txn.js";

export const OPERATIONS: { readonly [Name in OperationName]: Operation<Name> } = {
  ...KV_OPERATIONS,
  // A read-only transaction is not a command, but its permissions are checked like those of a
  // command.
  "kv.txn": inLog(txn),
  ...LEASE_OPERATIONS,
  ...LOCK_OPERATIONS,
  ...SLOT_OPERATIONS,
  ...JOB_OPERATIONS,
  ...ELECTION_OPERATIONS,
  ...PARTITION_OPERATIONS,
  ...QUEUE_OPERATIONS,
  ...CLUSTER_OPERATIONS,
  ...RECOVERY_OPERATIONS,
  ...ACCESS_OPERATIONS,
  ...DIAGNOSIS_OPERATIONS,
  ...CLIENT_OPERATIONS,
  ...ACTIVITY_OPERATIONS,
  ...LIVE_OPERATIONS,
};
