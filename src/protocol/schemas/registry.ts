/**
 * One table of all operations with their schemas and errors. Routes, validation, the OpenAPI
 * document, the clients' types and the documentation are derived from this table. This module loads
 * TypeBox, which clients and the command line must not load. They may therefore import only types
 * from this module.
 */
import { ACTIVITY_OPERATIONS } from "./activity.js";
import { ADMIN_OPERATIONS } from "./admin-operations.js";
import { DIAGNOSIS_OPERATIONS } from "./diagnosis-operations.js";
import { ELECTION_OPERATIONS } from "./election.js";
import { JOB_OPERATIONS } from "./job.js";
import { JOB_OUTPUT_OPERATIONS } from "./job-output.js";
import { JOB_REQUEST_OPERATIONS } from "./job-requests.js";
import { KV_OPERATIONS } from "./kv.js";
import { LEASE_OPERATIONS } from "./lease.js";
import { LOCK_OPERATIONS } from "./lock.js";
import { NAMESPACE_OPERATIONS } from "./namespace.js";
import { PARTITION_OPERATIONS } from "./partition.js";
import { QUEUE_OPERATIONS } from "./queue.js";
import { QUEUE_ADMIN_OPERATIONS } from "./queue-admin.js";
import { QUEUE_KEY_OPERATIONS } from "./queue-keys.js";
import { QUEUE_TENANT_OPERATIONS } from "./queue-tenants.js";
import { RECOVERY_OPERATIONS } from "./recovery.js";
import { SEQUENCE_OPERATIONS } from "./sequence.js";
import { SLOT_OPERATIONS } from "./slot.js";
import { TXN_OPERATIONS } from "./txn.js";
import { WATCH_OPERATIONS } from "./watch.js";

export { COMMON_ERRORS, WRITE_ERRORS } from "./operation-errors.js";

export const OPERATIONS = {
  ...KV_OPERATIONS,
  ...TXN_OPERATIONS,
  ...WATCH_OPERATIONS,
  ...LEASE_OPERATIONS,
  ...LOCK_OPERATIONS,
  ...SLOT_OPERATIONS,
  ...JOB_OPERATIONS,
  ...JOB_REQUEST_OPERATIONS,
  ...JOB_OUTPUT_OPERATIONS,
  ...ELECTION_OPERATIONS,
  ...PARTITION_OPERATIONS,
  ...QUEUE_OPERATIONS,
  ...QUEUE_ADMIN_OPERATIONS,
  ...QUEUE_KEY_OPERATIONS,
  ...QUEUE_TENANT_OPERATIONS,
  ...SEQUENCE_OPERATIONS,
  ...NAMESPACE_OPERATIONS,
  ...DIAGNOSIS_OPERATIONS,
  ...ACTIVITY_OPERATIONS,
  ...ADMIN_OPERATIONS,
  ...RECOVERY_OPERATIONS,
} as const;

export type Registry = typeof OPERATIONS;
