/**
 * Computes majorities of one set of voters, or of two sets for joint consensus (thesis section
 * 4.3). The input is a number or a vote for each node ID. This file knows nothing about roles,
 * terms or messages.
 */
import type { NodeId } from "../../base/ids.js";

/**
 * The voters, each list in ascending order. `outgoing` is empty unless the configuration is joint.
 */
export interface Voters {
  readonly incoming: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
}

export type Verdict = "won" | "lost" | "pending";
export type NumberOf = (id: NodeId) => number;
/** Returns a node's vote, or null if it has not replied yet. */
export type AnswerOf = (id: NodeId) => boolean | null;

/** Returns the greatest number that a quorum has reached, or Infinity if there are no voters. */
export function reachedByQuorum(voters: Voters, numberOf: NumberOf): number {
  const incoming = reachedByMajority(voters.incoming, numberOf);
  if (voters.outgoing.length === 0) return incoming;
  return Math.min(incoming, reachedByMajority(voters.outgoing, numberOf));
}

/**
 * Returns the greatest number that a majority of `voters` has reached, or Infinity if there are no
 * voters. The caller takes the minimum over the incoming and the outgoing voters, so an empty set
 * does not affect the result.
 */
function reachedByMajority(voters: readonly NodeId[], numberOf: NumberOf): number {
  const size = voters.length;
  if (size === 0) return Number.POSITIVE_INFINITY;
  // Sort in descending order. Insertion sort suits these small sets and allocates only the array.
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

/**
 * Returns the outcome of a vote so far. The vote is lost as soon as it can no longer be won with
 * the outstanding replies.
 */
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
