/** Findings about the members' disks. */
import { formatDuration, plural } from "holdfast-protocol";
import { formatNodeId } from "../../../base/ids.js";
import type { Finding, Moment } from "../findings/finding.js";
import type { ClusterView } from "./member-findings.js";
import type { NodeReport } from "./node-report.js";

const MIB = 1024 ** 2;
const LOW_BYTES = 1024 * MIB;
const FULL_BYTES = LOW_BYTES / 8;
/** A node needs an inode for each segment of 8 MiB, and a few more. */
const LOW_INODES = 1_000;
const FULL_INODES = 100;
const REPAIR_REPORTED_MS = 24 * 3_600_000;

type Problem = Pick<Finding, "code" | "severity" | "cause" | "advice">;

export function diskFindings(moment: Moment, { members }: ClusterView): Finding[] {
  return members.flatMap(({ id, name, report }) =>
    (report === null ? [] : [space(report), inodes(report), snapshots(report), damage(report)])
      .filter(problem => problem !== null)
      .map(problem => ({
        ...problem,
        kind: "member",
        name: moment.bytes.utf8Encode(name || formatNodeId(id)),
        waitingCount: 0,
      })),
  );
}

function space({ freeDiskBytes: free }: NodeReport): Problem | null {
  if (free === undefined || free >= LOW_BYTES) return null;
  return {
    code: "disk-full",
    severity: free < FULL_BYTES ? "critical" : "warning",
    cause: `The disk that holds the data directory has ${Math.floor(free / MIB)} MiB left. The node exits when the disk is full.`,
    advice: "Free some space, or move the data directory to a larger disk.",
  };
}

function inodes({ freeInodes: free }: NodeReport): Problem | null {
  if (free === undefined || free >= LOW_INODES) return null;
  return {
    code: "disk-full",
    severity: free < FULL_INODES ? "critical" : "warning",
    cause: `The disk that holds the data directory has ${plural(free, "inode")} left. The node exits when it cannot create a file.`,
    advice: "Delete files outside the data directory, or enlarge the volume.",
  };
}

function snapshots({ snapshotNeedsBytes: needed, freeInodes }: NodeReport): Problem | null {
  if (needed === undefined) return null;
  const lacksInodes = freeInodes !== undefined && freeInodes < FULL_INODES;
  const room = lacksInodes ? `${LOW_INODES} inodes` : `${Math.ceil(needed / MIB)} MiB`;
  return {
    code: "snapshots-failing",
    severity: "critical",
    cause:
      "The member's last snapshot did not fit on its disk. Its log grows until the disk is full, and the node then exits.",
    advice: `Enlarge the volume or delete other files from it, until ${room} are free. Do not delete files in the data directory. The member retries the snapshot every minute.`,
  };
}

function damage({ damagedFiles = 0, repairedAgoMs }: NodeReport): Problem | null {
  if (damagedFiles === 0 || (repairedAgoMs ?? 0) >= REPAIR_REPORTED_MS) return null;
  const found = `The member has found ${plural(damagedFiles, "damaged file")} in its data directory`;
  if (repairedAgoMs === undefined)
    return {
      code: "disk-damaged",
      severity: "critical",
      cause: `${found}, and has not finished the repair. Until then, it may be unable to start again.`,
      advice:
        "Do not restart the member. The repair needs room for a snapshot, and a leader. If this finding stays, save a backup and replace the member.",
    };
  return {
    code: "disk-damaged",
    severity: "warning",
    cause: `${found}, and finished the repair ${formatDuration(repairedAgoMs)} ago. No data was lost.`,
    advice:
      "The member's log names the files. Check the disk and the kernel's log, and move the member to another disk if the damage recurs.",
  };
}
