/** Reports the members whose data directory has vanished while they were running. */
import { formatNodeId } from "../../../base/ids.js";
import { command, type Finding, type Moment } from "../findings/finding.js";
import type { ClusterView } from "./member-findings.js";

export function dataFindings(moment: Moment, { members }: ClusterView): Finding[] {
  const voters = members.filter(({ role }) => role !== "learner");
  const intact = voters.filter(({ report }) => report?.isDataMissing !== true);
  const repair =
    intact.length > voters.length / 2
      ? "replace the member"
      : "restore the cluster from that backup";
  return members
    .filter(({ report }) => report?.isDataMissing === true)
    .map(({ id, name }) => ({
      code: "data-missing",
      severity: "critical",
      kind: "member",
      waitingCount: 0,
      name: moment.bytes.utf8Encode(name || formatNodeId(id)),
      cause:
        "The member's data directory was deleted, moved or unmounted. The member still has the state in memory, but can exit at any time and then loses it.",
      advice: `Save a backup now, before any restart. If the directory was moved, move it back. Otherwise ${repair}.`,
      ...command(moment, "backup", "save", "rescue.backup"),
    }));
}
