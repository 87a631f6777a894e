/**
 * The bugs that the simulator must find: each is a mistake that was made in some consensus or lock
 * service, or could be made here in one line. A new module of the product brings a list of its own.
 */
import { ACCESS } from "./access.js";
import type { Bug } from "./bug.js";
import { CATCH_UP } from "./catch-up.js";
import { CLIENT } from "./client.js";
import { CLUSTER_ID_BUGS } from "./cluster-ids.js";
import { COPIES } from "./copies.js";
import { DEADLINE_BUGS } from "./deadlines.js";
import { DIAGNOSIS_BUGS } from "./diagnosis.js";
import { JOB_OUTPUT_BUGS } from "./job-output.js";
import { JOB_REPORT_BUGS } from "./job-reports.js";
import { JOB_BUGS } from "./jobs.js";
import { KEY_BUGS } from "./keys.js";
import { LATEST_BUGS } from "./latest.js";
import { LOCKS } from "./locks.js";
import { MEMBERSHIP } from "./membership.js";
import { MEMORY } from "./memory.js";
import { OVERLOAD } from "./overload.js";
import { PARTITION_BUGS } from "./partitions.js";
import { PROGRESS } from "./progress.js";
import { PURGE_BUGS } from "./purges.js";
import { QUEUE_KEY_BUGS } from "./queue-keys.js";
import { QUEUE_TENANT_BUGS } from "./queue-tenants.js";
import { QUEUES } from "./queues.js";
import { RAFT } from "./raft.js";
import { REPLICA } from "./replica.js";
import { RESTORE_BUGS } from "./restores.js";
import { RETRY_TURN_BUGS } from "./retry-turns.js";
import { SILENCE } from "./silence.js";
import { SLICES } from "./slices.js";
import { SLOW } from "./slow.js";
import { STATE } from "./state.js";
import { STATE_SIZE_BUGS } from "./state-size.js";
import { STORAGE } from "./storage.js";
import { UPGRADE_BUGS } from "./upgrades.js";

export const BUGS: readonly Bug[] = [
  ...RAFT,
  ...MEMBERSHIP,
  ...STORAGE,
  ...CATCH_UP,
  ...MEMORY,
  ...REPLICA,
  ...STATE,
  ...STATE_SIZE_BUGS,
  ...KEY_BUGS,
  ...LOCKS,
  ...QUEUES,
  ...RETRY_TURN_BUGS,
  ...QUEUE_TENANT_BUGS,
  ...QUEUE_KEY_BUGS,
  ...LATEST_BUGS,
  ...PURGE_BUGS,
  ...JOB_BUGS,
  ...JOB_OUTPUT_BUGS,
  ...JOB_REPORT_BUGS,
  ...COPIES,
  ...DIAGNOSIS_BUGS,
  ...ACCESS,
  ...CLIENT,
  ...DEADLINE_BUGS,
  ...SLOW,
  ...OVERLOAD,
  ...PROGRESS,
  ...SILENCE,
  ...SLICES,
  ...PARTITION_BUGS,
  ...RESTORE_BUGS,
  ...UPGRADE_BUGS,
  ...CLUSTER_ID_BUGS,
];
