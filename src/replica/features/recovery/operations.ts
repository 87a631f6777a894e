/** Operations on the last restore of the cluster. */

import type { ResultOf } from "holdfast-protocol";
import { countHeldQueues, countJumpingSequences } from "../../../state/index.js";
import { reading, writing } from "../../kernel/calls/call.js";
import { inLog, needing, type Operations } from "../../kernel/calls/operation.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { anyUser } from "../../kernel/permissions/operation-permissions.js";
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

const update = writing<"recovery.update">(
  ({ quietMs, holdSequences, releaseSequences }) => ({
    kind: "system.recover",
    ...given({
      quietMs,
      holdsSequences: holdSequences || undefined,
      releasesSequences: releaseSequences || undefined,
    }),
  }),
  (result, { core }) => (result.kind === "configured" ? restoreView(core) : null),
);

export const RECOVERY_OPERATIONS: Operations<"recovery"> = {
  "recovery.get": needing(
    anyUser,
    reading<"recovery.get">(({ core }) => restoreView(core)),
  ),
  "recovery.update": inLog(update),
};
