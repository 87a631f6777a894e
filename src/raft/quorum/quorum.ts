/**
 * Computes majorities of one set of voters, or of two sets for joint consensus (thesis section
 * 4.3). It works on a number or a vote for each node ID, and knows nothing about roles, terms or
 * messages.
 */
import type { NodeId } from "../../base/ids.js";

/** The voters. Both lists ascend; `outgoing` is empty unless the configuration is joint. */
export interface Voters {
  readonly incoming: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
}

export type Verdict = "won" | "lost" | "pending";
export type NumberOf = (id: NodeId) => number;
/** Returns a node's vote, or null if it has not replied yet. */
export type AnswerOf = (id: NodeId) => boolean | null;

/** The greatest number that a quorum has reached; infinity without voters. */
export function reachedByQuorum(voters: Voters, numberOf: NumberOf): number {
  const incoming = reachedByMajority(voters.incoming, numberOf);
  if (voters.outgoing.length === 0) return incoming;
  return Math.min(incoming, reachedByMajority(voters.outgoing, numberOf));
}

/** Infinity without voters, so that an empty half of a joint configuration decides nothing. */
function reachedByMajority(voters: readonly NodeId[], numberOf: NumberOf): number {
  const size = voters.length;
  if (size === 0) return Number.POSITIVE_INFINITY;
  // Insertion sort in descending order, because the sets are small and this allocates only the
  // array.
  const sorted: number[] = [];
  for (const id of voters) {
    const value = numberOf(id);
    let at = sorted.length;
    for (; at > 0; at--) {
      const left = sorted[at - 1];
      if (left === undefined || left >= value) break;
      sorted[at] = left;
    }
    sorted[at] = value;
  }
  return sorted[size >> 1] ?? 0;
}

/** The state of a vote. It is lost as soon as the outstanding replies can no longer win it. */
export function verdict(voters: Voters, answerOf: AnswerOf): Verdict {
  const incoming = majorityVerdict(voters.incoming, answerOf);
  const outgoing = majorityVerdict(voters.outgoing, answerOf);
  if (incoming === "lost" || outgoing === "lost") return "lost";
  return incoming === "won" && outgoing === "won" ? "won" : "pending";
}

export function majorityVerdict(voters: readonly NodeId[], answerOf: AnswerOf): Verdict {
  if (voters.length === 0) return "won";
  const needed = (voters.length >> 1) + 1;
  let yes = 0;
  let open = 0;
  for (const id of voters) {
    const answer = answerOf(id);
    if (answer === null) open += 1;
    else if (answer) yes += 1;
  }
  if (yes >= needed) return "won";
  return yes + open >= needed ? "pending" : "lost";
}
