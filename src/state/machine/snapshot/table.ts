/** The sections of a snapshot. Their order is part of the format. */

import { ACCESS_CONTROL } from "../../core/access/snapshot.js";
import { CLEARINGS, KEYS } from "../../core/kv/snapshot.js";
import { ENDED_LEASES, LEASES } from "../../core/lease/snapshot.js";
import { ENDED_REQUESTS, LOCK_SETTINGS } from "../../core/lock/snapshot.js";
import { HISTORY } from "../../core/watch/snapshot.js";
import { DIAGNOSIS_DATA } from "../../features/diagnosis/snapshot.js";
import { JOB_OUTPUTS } from "../../features/jobs/output/snapshot.js";
import { JOB_REPORTS } from "../../features/jobs/reports/snapshot.js";
import { SLOTS } from "../../features/jobs/slots/snapshot.js";
import { JOBS } from "../../features/jobs/snapshot.js";
import { PARTITION_SETS } from "../../features/partitions/snapshot.js";
import { SEQUENCES } from "../../features/queues/sequences/snapshot.js";
import { WORK_QUEUES } from "../../features/queues/snapshot.js";
import type { Section } from "../../kernel/snapshot/section.js";
import {
  IDENTITY,
  LAST_RESTORE,
  LONGEST_TTL,
  PENDING_JUMP,
  QUIET_TIME,
  SKIPPED,
} from "../system/snapshot.js";
import { RESPONSES } from "./dedup.js";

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
  IDENTITY,
  LONGEST_TTL,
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
