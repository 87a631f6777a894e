/** Reports that the scheduled backups have stopped. */
import { formatDuration } from "holdfast-protocol";
import { muteKey, type ReadonlyState } from "../../../state/index.js";
import { type Finding, type Moment, stated } from "../findings/finding.js";
import type { ClusterView } from "../members/member-findings.js";
import type { BackupTimes } from "./backup-times.js";
import { backupDeadlineMs } from "./schedule.js";

const CODE = "backups-stopped";
const RETIRED_DAYS = 30;

/**
 * A mute with this reason means that the operator has stopped the backups on purpose, unless
 * backups have resumed since. The state keeps an expired mute until its space is needed.
 */
function isRetired({ mutes }: ReadonlyState, lastMs: number, wallMs: number): boolean {
  const mute = mutes.get(muteKey({ subject: "cluster", name: "", code: CODE }));
  if (mute?.why.trim().toLowerCase() !== "retired") return false;
  return mute.untilWallMs <= wallMs && mute.untilWallMs - lastMs >= RETIRED_DAYS * 86_400_000;
}

export function backupFindings(
  { wallMs }: Moment,
  state: ReadonlyState,
  { clusterId, members }: ClusterView,
  backups: BackupTimes,
): Finding[] {
  const timesMs = backups.until(wallMs);
  const [deadlineMs, lastMs = 0] = [backupDeadlineMs(timesMs), timesMs.at(-1)];
  if (deadlineMs === null || wallMs <= deadlineMs) return [];
  if (!backups.isComplete(members) || isRetired(state, lastMs, wallMs)) return [];
  const sinceMs = wallMs - lastMs;
  return [
    {
      code: CODE,
      kind: "cluster",
      name: clusterId,
      severity: "warning",
      waitingCount: 0,
      sinceMs,
      ...stated(
        `No backup has been completed for ${formatDuration(sinceMs)}, ` +
          "although the cluster was backed up regularly.",
        "A restore would lose all changes since the last backup.",
      ),
      advice:
        "Check the log of the job that runs holdfast backup save, its token and its disk space. " +
        "If you have stopped the backups on purpose, run " +
        `holdfast mute cluster --code ${CODE} --for ${RETIRED_DAYS}d --reason retired.`,
    },
  ];
}
