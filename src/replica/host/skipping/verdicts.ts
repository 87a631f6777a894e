/**
 * The rules that a member applies to the reports of all members. The rules decide whether to skip a
 * command, and whether the member's state matches the cluster's state.
 *
 * Skipping a command that other members have applied rewrites history, because later revisions,
 * conditions and lock tokens change. A command is therefore skipped only if it has crashed a
 * majority of the voters and no reachable member has applied it. Any two majorities overlap, so
 * every later majority includes a member that knows about the decision. A member that was absent
 * thus learns about the decision before it applies the command.
 */
import { type SkipReport, type Stance, stanceOf } from "./reports.js";

export interface Witness {
  readonly name: string;
  readonly isVoter: boolean;
  readonly isConnected: boolean;
  /** Null if the member has not answered. */
  readonly report: SkipReport | null;
}

export interface Evidence {
  readonly own: SkipReport;
  /** All members, including this one. */
  readonly members: readonly Witness[];
}

/** Members that are started together are connected within this time. */
export const CONNECT_WITHIN_MS = 2_000;
/**
 * How long a member waits for absent members. If the command has crashed the absent members too,
 * their reports could complete a majority for skipping.
 */
export const ABSENT_AFTER_MS = 5_000;

export interface Verdict {
  readonly outcome: "skipped" | "applied";
  /**
   * The members that skipped or applied the command, as given by `outcome`. Empty if no member has
   * got past the command yet.
   */
  readonly by: readonly string[];
}

function isMajority({ members }: Evidence, some: readonly Witness[]): boolean {
  const voters = (list: readonly Witness[]): number => list.filter(one => one.isVoter).length;
  return 2 * voters(some) > voters(members);
}

const taking = ({ members }: Evidence, id: string, stance: Stance): readonly Witness[] =>
  members.filter(({ report }) => report !== null && stanceOf(report, id) === stance);

const isLeader = ({ report }: Witness): boolean => report?.isServingLeader === true;

function verdictOf(evidence: Evidence, id: string, outcome: Verdict["outcome"]): Verdict {
  return { outcome, by: taking(evidence, id, outcome).map(one => one.name) };
}

/**
 * Decides what to do with a command that this member has reached. Returns null if the member must
 * wait for more reports.
 */
export function decide(evidence: Evidence, id: string, waitedMs: number): Verdict | null {
  const isOverdue = waitedMs >= CONNECT_WITHIN_MS;
  const skip = verdictOf(evidence, id, "skipped");
  const apply = verdictOf(evidence, id, "applied");
  const skipped = taking(evidence, id, "skipped");
  const applied = taking(evidence, id, "applied");
  if (isMajority(evidence, skipped)) return skip;
  if (isMajority(evidence, applied) || applied.some(isLeader)) return apply;
  if (skipped.some(isLeader)) return skip;

  const answered = evidence.members.filter(({ report }) => report !== null);
  const isComplete = answered.length === evidence.members.length;
  if (!isComplete && !isOverdue) return null;
  if (applied.length > 0 && skipped.length === 0) return apply;
  if (isMajority(evidence, [...skipped, ...taking(evidence, id, "failed")])) return skip;
  if (skipped.length > 0 && applied.length === 0) return skip;

  // The only way to learn whether the command also crashes this member is to try applying it.
  if (stanceOf(evidence.own, id) === "failed") return null;
  const present = evidence.members.filter(one => one.isConnected || one.report !== null);
  const hasWaited = waitedMs >= ABSENT_AFTER_MS && isMajority(evidence, present);
  return isComplete || hasWaited ? apply : null;
}

export type Comparison =
  | { readonly kind: "agrees" | "unknown" }
  /** `verdict` is what the cluster has done with the command. This member has done the opposite. */
  | { readonly kind: "differs"; readonly id: string; readonly verdict: Verdict };

/**
 * Checks whether this member has so far skipped the same commands as the serving leader or a
 * majority.
 */
export function compare(evidence: Evidence): Comparison {
  const { own, members } = evidence;
  const doubters = new Set<Witness>();
  for (const id of mentioned(evidence)) {
    const stance = stanceOf(own, id);
    if (stance !== "applied" && stance !== "skipped") continue;
    const outcome = stance === "applied" ? "skipped" : "applied";
    const opposed = taking(evidence, id, outcome);
    if (isMajority(evidence, opposed) || opposed.some(isLeader))
      return { kind: "differs", id, verdict: verdictOf(evidence, id, outcome) };
    // A member that crashed on a command that this member applied may still skip the command. Such
    // a member does not count as agreeing.
    const waiting = stance === "applied" ? taking(evidence, id, "failed") : [];
    for (const one of [...opposed, ...waiting]) doubters.add(one);
  }
  const agreeing = members.filter(one => one.report !== null && !doubters.has(one));
  const hasLeader = agreeing.some(one => isLeader(one) && one.report !== own);
  return { kind: hasLeader || isMajority(evidence, agreeing) ? "agrees" : "unknown" };
}

/** The commands that some member has skipped or is waiting to skip. */
export function mentioned({ members }: Evidence): ReadonlySet<string> {
  const idsOf = ({ report }: Witness) => (report ? [...report.skipped, ...report.failed] : []);
  return new Set(members.flatMap(idsOf));
}
