/** The sections of a snapshot. Their order is part of the format. */

import { ACCESS_CONTROL } from "../access/snapshot.js";
import { RESPONSES } from "../dedup/snapshot.js";
import { DIAGNOSIS_DATA } from "../diagnosis/snapshot.js";
import { JOBS } from "../job/snapshot.js";
import { JOB_OUTPUTS } from "../job-output/snapshot.js";
import { JOB_REPORTS } from "../job-reports/snapshot.js";
import { CLEARINGS, KEYS } from "../kv/snapshot.js";
import { ENDED_LEASES, LEASES } from "../lease/snapshot.js";
import { ENDED_REQUESTS, LOCK_SETTINGS } from "../lock/snapshot.js";
import { PARTITION_SETS } from "../partition/snapshot.js";
import { SEQUENCES } from "../sequence/snapshot.js";
import { SLOTS } from "../slot/snapshot.js";
import { LAST_RESTORE, PENDING_JUMP, QUIET_TIME, SKIPPED } from "../system/snapshot.js";
import { HISTORY } from "../watch/snapshot.js";
import { WORK_QUEUES } from "../work-queue/snapshot.js";
import type { Section } from "./section.js";

export const SECTIONS: readonly Section[] = [
  KEYS,
  LEASES,
  LOCK_SETTINGS,
  SLOTS,
  JOBS,
  JOB_OUTPUTS,
  JOB_REPORTS,
  PARTITION_SETS,
  QUIET_TIME,
  PENDING_JUMP,
  LAST_RESTORE,
  WORK_QUEUES,
  SEQUENCES,
  ACCESS_CONTROL,
  SKIPPED,
  CLEARINGS,
  DIAGNOSIS_DATA,
  ENDED_LEASES,
  ENDED_REQUESTS,
  HISTORY,
  RESPONSES,
];
