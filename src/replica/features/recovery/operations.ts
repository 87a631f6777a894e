/** Operations on the last restore of the cluster. */

import type { ResultOf } from "holdfast-protocol";
import { countHeldQueues, countJumpingSequences } from "../../../state/index.js";
import { reading, writing } from "../../kernel/calls/call.js";
import { inLog, needing, type Operations } from "../../kernel/calls/operation.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { denialOfCaller } from "../../kernel/permissions/authorize.js";
import { anyUser } from "../../kernel/permissions/operation-permissions.js";
import { invalid } from "../../kernel/results/failure.js";
import { given } from "../../kernel/results/given.js";

export function restoreView(core: ReplicaCore): ResultOf<"recovery.get"> {
  const { restore, quietTime } = core.machine.state;
  if (restore === null) return {};
  const { atMs, dataAtMs, isForced, holdsSequences, clusterTimeMs } = restore;
  const sinceMs = Math.max(0, core.clusterNowMs() - clusterTimeMs);
  const quietForMs = core.quietForMs();
  const quietMs = quietForMs === 0 ? undefined : quietTime.untilMs - clusterTimeMs;
  const optional = given({
    quietMs,
    isForced: isForced || undefined,
    jumpingSequences: countJumpingSequences(core.machine.state) || undefined,
    heldQueues: countHeldQueues(core.machine.state) || undefined,
  });
  return { restore: { atMs, dataAtMs, sinceMs, quietForMs, ...optional, holdsSequences } };
}

/** A sequence that only those workers use is not listed yet, and would start at 1 again. */
const QUEUES_ARE_HELD = invalid(
  "releaseQueues",
  "the workers of queues with keepDeadMs have not run since the restore; set all their " +
    "sequences, and run holdfast recovery release-sequences --force with the nodes' release",
);

const update = writing<"recovery.update">(
  ({ quietMs, holdSequences, releaseSequences, releaseQueues }, { core, caller }) => {
    const isEarly = releaseSequences && !releaseQueues && countHeldQueues(core.machine.state) > 0;
    // The log rejects a caller without permission.
    if (isEarly && denialOfCaller(core, caller, "admins") === null) return QUEUES_ARE_HELD;
    return {
      kind: "system.recover",
      ...given({
        quietMs,
        holdsSequences: holdSequences || undefined,
        releasesSequences: releaseSequences || undefined,
      }),
    };
  },
  (result, { core }) => (result.kind === "configured" ? restoreView(core) : null),
);

export const RECOVERY_OPERATIONS: Operations<"recovery"> = {
  "recovery.get": needing(
    anyUser,
    reading<"recovery.get">(({ core }) => restoreView(core)),
  ),
  "recovery.update": inLog(update),
};
