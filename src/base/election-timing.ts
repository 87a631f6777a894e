/** The timing of elections, and its effect on the timeouts of other modules. */

export interface ElectionTiming {
  readonly heartbeatIntervalMs: number;
  /** A follower campaigns after its leader has been silent for one to two times this long. */
  readonly electionTimeoutMs: number;
}

export const DEFAULT_ELECTION_TIMING: ElectionTiming = {
  heartbeatIntervalMs: 60,
  electionTimeoutMs: 500,
};

/** Followers notice a silent leader within two election timeouts, and vote within a third. */
const TIMEOUTS_PER_ELECTION = 3;

/**
 * Extends a timeout that was chosen for the default timing by the additional time that an election
 * can take. No timeout is shortened, because a busy node is no faster with faster elections.
 */
export function allowingForElection(
  timeoutMs: number,
  electionTimeoutMs: number = DEFAULT_ELECTION_TIMING.electionTimeoutMs,
): number {
  const extraMs = Math.max(0, electionTimeoutMs - DEFAULT_ELECTION_TIMING.electionTimeoutMs);
  return timeoutMs + TIMEOUTS_PER_ELECTION * extraMs;
}
