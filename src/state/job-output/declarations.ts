/** Commands that store a job's description and an attempt's output. */

import { onGrant } from "../access/permission-checks.js";
import { NEED } from "../access/verbs.js";
import { type Applied, command } from "../command/declare.js";
import { byteString, struct, yesOrNo } from "../command/field.js";
import { grant } from "../command/parts.js";
import type { ResultTable } from "../command/result.js";
import * as shape from "../command/shape.js";
import { SINCE } from "../formats.js";
import { applyJobAttach, applyJobDescribe } from "./commands.js";

export const JOB_OUTPUT = {
  "job.describe": command(
    93,
    SINCE.jobDescriptions,
    struct({ job: byteString, description: byteString, source: byteString, isPrivate: yesOrNo }),
    {
      dedupReserve: true,
      imposesDeadline: false,
      permission: ({ job }, permissions) => permissions.name(NEED.lock, job),
    },
  ),
  /** Stores the output of an attempt whose claim is still held. */
  "job.attach": command(
    94,
    SINCE.attemptOutput,
    struct({
      grant,
      command: byteString,
      text: byteString,
      note: byteString,
      isTruncated: yesOrNo,
    }),
    { dedupReserve: true, imposesDeadline: false, permission: onGrant(NEED.write) },
  ),
};

export const JOB_OUTPUT_RESULTS = { jobStored: { stored: shape.flag } } satisfies ResultTable;

export const APPLY_JOB_OUTPUT: Applied<typeof JOB_OUTPUT> = {
  "job.describe": applyJobDescribe,
  "job.attach": applyJobAttach,
};
