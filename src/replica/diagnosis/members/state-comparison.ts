/**
 * Compares the fingerprints in the members' reports. The result for two members stands until they
 * report another common index, so a difference stays known while a member is slow, down or has just
 * restarted. A member without fingerprints is compared with no other.
 */
import type { NodeId } from "../../../base/ids.js";
import type { LogMember } from "../../../log/port/index.js";
import type { Fingerprint, NodeReport } from "./node-report.js";

/** The result for two members at the latest index for which both have reported a fingerprint. */
export interface Compared {
  readonly members: readonly [LogMember, LogMember];
  readonly index: number;
  readonly isSame: boolean;
}

/** A member whose state differs from a state that a majority of the voters share. */
export interface Outvoted {
  readonly member: LogMember;
  readonly majority: readonly LogMember[];
  readonly index: number;
}

export interface Differences {
  readonly outvoted: readonly Outvoted[];
  /** The differences between members that are not outvoted. */
  readonly undecided: readonly Compared[];
}

const keyOf = (a: NodeId, b: NodeId): string => (a < b ? `${a} ${b}` : `${b} ${a}`);
const involves = ({ members }: Compared, id: NodeId): boolean => members.some(one => one.id === id);

export class StateComparison {
  differences: Differences = { outvoted: [], undecided: [] };
  #pairs = new Map<string, Compared>();

  /** Returns the differences that were not known before. */
  update(
    members: readonly LogMember[],
    reports: ReadonlyMap<NodeId, Pick<NodeReport, "fingerprints">>,
  ): Compared[] {
    const reportedBy = ({ id }: LogMember): readonly Fingerprint[] =>
      reports.get(id)?.fingerprints ?? [];
    const before = this.#pairs;
    const found: Compared[] = [];
    this.#pairs = new Map();
    for (const [at, a] of members.entries())
      for (const b of members.slice(at + 1)) {
        const key = keyOf(a.id, b.id);
        const known = before.get(key);
        const result = compare(reportedBy(a), reportedBy(b)) ?? known;
        if (result === undefined) continue;
        const pair: Compared = { ...result, members: [a, b] };
        this.#pairs.set(key, pair);
        if (!pair.isSame && known?.isSame !== false) found.push(pair);
      }
    this.differences = this.#judge(members);
    return found;
  }

  /** The latest index at which the member was compared with another member, or 0. */
  comparedIndex(id: NodeId): number {
    const own = [...this.#pairs.values()].filter(pair => involves(pair, id));
    return Math.max(0, ...own.map(({ index }) => index));
  }

  /** Whether the member is outvoted, or has a difference that no majority decides. */
  isSuspect(id: NodeId): boolean {
    const { outvoted, undecided } = this.differences;
    return (
      outvoted.some(({ member }) => member.id === id) || undecided.some(pair => involves(pair, id))
    );
  }

  #judge(members: readonly LogMember[]): Differences {
    const differing = [...this.#pairs.values()].filter(({ isSame }) => !isSame);
    // A learner's state is a copy of a leader's snapshot, so it is no evidence for that leader.
    const voters = members.filter(({ role }) => role !== "learner");
    const outvoted = members.flatMap(member => this.#outvoted(member, voters) ?? []);
    const undecided = differing.filter(
      pair => !outvoted.some(({ member }) => involves(pair, member.id)),
    );
    return { outvoted, undecided };
  }

  #outvoted(member: LogMember, voters: readonly LogMember[]): Outvoted | null {
    const pairOf = (a: LogMember, b: LogMember): Compared | undefined =>
      this.#pairs.get(keyOf(a.id, b.id));
    const opponents = voters.filter(voter => pairOf(member, voter)?.isSame === false);
    for (const first of opponents) {
      const majority = opponents.filter(one => one === first || pairOf(first, one)?.isSame);
      if (majority.length > voters.length / 2)
        return { member, majority, index: pairOf(member, first)?.index ?? 0 };
    }
    return null;
  }
}

/** Returns null if the lists have no index in common. */
function compare(
  ours: readonly Fingerprint[],
  theirs: readonly Fingerprint[],
): Omit<Compared, "members"> | null {
  for (const { index, digest } of ours.toReversed()) {
    const other = theirs.find(one => one.index === index);
    if (other !== undefined) return { index, isSame: other.digest === digest };
  }
  return null;
}
