/** Maps every operation of the protocol to its handler on this node. */

import type { OperationName } from "holdfast-protocol";
import { CLIENT_OPERATIONS } from "../../diagnosis/clients.js";
import { DIAGNOSIS_OPERATIONS } from "../../diagnosis/operations.js";
import { ACCESS_OPERATIONS } from "../../features/access/operations.js";
import { ACTIVITY_OPERATIONS } from "../../features/activity/operations.js";
import { ELECTION_OPERATIONS } from "../../features/elections/operations.js";
import { JOB_OPERATIONS } from "../../features/jobs/operations.js";
import { SLOT_OPERATIONS } from "../../features/jobs/slot-operations.js";
import { KV_OPERATIONS } from "../../features/kv/operations.js";
import { txn } from "../../features/kv/txn.js";
import { LEASE_OPERATIONS } from "../../features/leases/operations.js";
import { LIVE_OPERATIONS } from "../../features/live/operations.js";
import { LOCK_OPERATIONS } from "../../features/locks/operations.js";
import { CLUSTER_OPERATIONS } from "../../features/members/operations.js";
import { NAMESPACE_OPERATIONS } from "../../features/namespaces/operations.js";
import { PARTITION_OPERATIONS } from "../../features/partitions/operations.js";
import { QUEUE_OPERATIONS } from "../../features/queues/operations.js";
import { RECOVERY_OPERATIONS } from "../../features/recovery/operations.js";
import { SEQUENCE_OPERATIONS } from "../../features/sequences/operations.js";
import { inLog, type Operation } from "../../kernel/calls/operation.js";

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
  ...SEQUENCE_OPERATIONS,
  ...NAMESPACE_OPERATIONS,
  ...CLUSTER_OPERATIONS,
  ...RECOVERY_OPERATIONS,
  ...ACCESS_OPERATIONS,
  ...DIAGNOSIS_OPERATIONS,
  ...CLIENT_OPERATIONS,
  ...ACTIVITY_OPERATIONS,
  ...LIVE_OPERATIONS,
};
