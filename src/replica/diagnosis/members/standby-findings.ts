/**
 * Reports a standby that is unreachable or behind. The leader's view counts, because only the
 * leader sends entries to the standby.
 */
import { formatDuration } from "holdfast-protocol";
import { formatNodeId } from "../../../base/ids.js";
import type { StandbyLag } from "../../features/monitoring/standby-watch.js";
import { command, type Finding, type Moment } from "../findings/finding.js";
import type { ClusterView, MemberView } from "./member-findings.js";

/** A link between sites recovers from lost packets or a new route within this time. */
const PATIENCE_MS = 15_000;
const HARMLESS = "The cluster's majority is not affected.";

export function standbyFindings(moment: Moment, { members, leader }: ClusterView): Finding[] {
  const lags = members.find(({ id }) => id === leader)?.report?.standbys;
  return members
    .filter(({ standby }) => standby)
    .flatMap(member => {
      const lag = lags?.find(({ id }) => id === member.id);
      const awayMs = lag?.awayMs ?? member.awayMs;
      const problem = awayMs >= PATIENCE_MS ? away(member, awayMs, lag) : behind(lag);
      if (problem === null) return [];
      const name = moment.bytes.utf8Encode(member.name || formatNodeId(member.id));
      const about = { severity: "warning", kind: "member", name, waitingCount: 0 } as const;
      return [{ ...about, ...problem, ...command(moment, "status") }];
    });
}

type Problem = Pick<Finding, "code" | "cause" | "sinceMs" | "advice">;

function away(member: MemberView, awayMs: number, lag: StandbyLag | undefined): Problem {
  const about = { code: "standby-away", sinceMs: awayMs } as const;
  if (member.clientUrls.length === 0)
    return {
      ...about,
      cause: `The standby has never connected, so it cannot take over. ${HARMLESS}`,
      advice: "Start the standby and check the network between the sites, or remove the standby.",
    };
  const from = lag === undefined ? "this node" : "the leader";
  const loss = lag === undefined || lag.behindMs === 0 ? "any later write" : lossOf(lag);
  return {
    ...about,
    cause:
      `The standby has been unreachable from ${from} for ${formatDuration(awayMs)}. ` +
      `A takeover would lose ${loss}. ${HARMLESS}`,
    advice:
      "Start the standby, or check the network between the sites. It then catches up automatically. " +
      "If its data is lost, remove it and add it again with --standby.",
  };
}

function behind(lag: StandbyLag | undefined): Problem | null {
  if (lag === undefined || lag.behindMs < PATIENCE_MS) return null;
  return {
    code: "standby-behind",
    cause: `The standby is behind the leader. A takeover would lose ${lossOf(lag)}. ${HARMLESS}`,
    sinceMs: lag.behindMs,
    advice:
      "A standby that is new or was unreachable needs time to catch up. If the lag keeps growing, " +
      "check the bandwidth between the sites, and the standby's disk and log.",
  };
}

function lossOf({ behindMs, behindEntries }: StandbyLag): string {
  const writes = `the writes of the last ${formatDuration(behindMs)}`;
  if (behindEntries === 0) return `at least ${writes}`;
  return `${writes} (${behindEntries} log ${behindEntries === 1 ? "entry" : "entries"})`;
}
