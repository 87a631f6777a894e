/** The cases of all operations. An operation without a case is a compile error. */
import type { OperationName } from "holdfast-protocol";
import { ACCESS_CASES } from "./access.js";
import type { Case } from "./case.js";
import { JOB_CASES } from "./jobs.js";
import { KEY_CASES } from "./keys.js";
import { LOCK_CASES } from "./locks.js";
import { NAMESPACE_CASES } from "./namespaces.js";
import { NODE_CASES } from "./node.js";
import { PARTITION_CASES } from "./partitions.js";
import { QUEUE_CASES } from "./queues.js";

export const CASES: Readonly<Record<OperationName, readonly Case<object>[]>> = {
  ...KEY_CASES,
  ...LOCK_CASES,
  ...JOB_CASES,
  ...PARTITION_CASES,
  ...QUEUE_CASES,
  ...NAMESPACE_CASES,
  ...NODE_CASES,
  ...ACCESS_CASES,
};
