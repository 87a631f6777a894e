/** The last restore, and the precautions that follow it. */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import { count, flag, record, remark, text } from "./fields.js";

export const Restore = record(
  {
    atMs: count("When the restored cluster first started, in milliseconds since 1970."),
    dataAtMs: count(
      "When the backup was taken, or when the member of a forced new cluster received its last log entry. Later changes are lost.",
    ),
    isForced: Type.Optional(
      flag("True after `--force-new-cluster`, or after a backup that was taken with `--local`."),
    ),
    sinceMs: count("How long the restored cluster has been serving."),
    quietForMs: count("The time until the cluster grants locks and issues numbers, or 0."),
    quietMs: Type.Optional(count("The whole length of the quiet time, while it lasts.")),
    jumpingSequences: Type.Optional(
      count(
        "The number of sequences that are neither held nor set, and whose next number will have 16 digits.",
        1,
      ),
    ),
    holdsSequences: flag("Whether sequences issue numbers only once they have been set."),
    heldQueues: Type.Optional(
      count("The number of queues whose ready items wait for the hold to end, if any.", 1),
    ),
  },
  "The last restore of the cluster.",
);

const RecoveryResult = record({ restore: Type.Optional(Restore) });

export const RECOVERY_OPERATIONS = {
  "recovery.get": {
    description: "Returns the last restore of the cluster, if there was one.",
    params: record({}),
    result: RecoveryResult,
    errors: [],
  },
  "recovery.update": {
    description: "Changes the quiet time after a restore, or begins or ends the hold on sequences.",
    params: record({
      quietMs: Type.Optional(
        count(
          "The remaining quiet time. Ignored once the quiet time has ended. A lock can have two holders if the quiet time ends before the leases of the lost cluster do.",
          0,
          LIMITS.ttlMaxMs,
        ),
      ),
      holdSequences: Type.Optional(flag("Begins the hold. Ignored once the quiet time has ended.")),
      releaseSequences: Type.Optional(
        flag("Ends the hold. Every sequence continues at its next number, even if it was not set."),
      ),
      releaseQueues: Type.Optional(
        flag("Required to end the hold while `heldQueues` is set, as their workers have not run."),
      ),
      by: Type.Optional(text("Who is making the change, for the audit log.")),
      why: Type.Optional(remark("The reason, for the audit log.")),
    }),
    result: RecoveryResult,
    errors: [],
  },
} as const;
