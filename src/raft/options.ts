/**
 * The settings of a Raft node. Each name includes the unit. The caller defines the length of a
 * tick, which is 20 ms in Holdfast.
 */
import { assert } from "../base/assert.js";

export interface RaftOptions {
  readonly heartbeatTicks: number;
  /**
   * The minimum election timeout. It is also used as the interval of CheckQuorum, as the timeout of
   * a leadership transfer, and as the time for which a follower rejects candidates after hearing
   * from its leader.
   */
  readonly electionTicksMin: number;
  /**
   * The maximum election timeout. Each timeout is random, from the minimum to the maximum
   * inclusive.
   */
  readonly electionTicksMax: number;
  /**
   * The maximum delay before a pre-vote when the connection to the leader has closed. A cluster of
   * up to three voters needs no delay.
   */
  readonly failoverTicksMax: number;
  /** The maximum size of the entries in one append message. A single larger entry is sent alone. */
  readonly messageBytes: number;
  /** The maximum number of entries that are in flight to one follower. */
  readonly windowEntries: number;
  readonly windowBytes: number;
  /** The limit on unapplied entries in this node's log. Above it, `propose` fails with "full". */
  readonly unappliedBytes: number;
  /** The size of the applied entries that are kept in memory for lagging followers. */
  readonly tailBytes: number;
  /**
   * The maximum size of the entries that are kept for a lagging follower. This limit applies if the
   * follower has responded recently, or if the follower is receiving a snapshot and will need the
   * entries that follow the snapshot.
   */
  readonly laggingTailBytes: number;
  /**
   * How long the leader keeps entries for an unresponsive follower, in case the follower is
   * restarting. Without those entries the follower might need a snapshot.
   */
  readonly awayTicks: number;
  /**
   * The maximum size of the committed entries in one Ready. A single larger entry is still
   * returned.
   */
  readonly committedBytes: number;
}

const MEBIBYTE = 1024 * 1024;

export const DEFAULT_RAFT_OPTIONS: RaftOptions = {
  heartbeatTicks: 3,
  electionTicksMin: 25,
  electionTicksMax: 50,
  failoverTicksMax: 2,
  messageBytes: MEBIBYTE,
  windowEntries: 1024,
  windowBytes: 8 * MEBIBYTE,
  unappliedBytes: 64 * MEBIBYTE,
  tailBytes: 16 * MEBIBYTE,
  laggingTailBytes: 128 * MEBIBYTE,
  awayTicks: 1_500,
  committedBytes: 4 * MEBIBYTE,
};

export function checkOptions(options: RaftOptions): void {
  for (const value of Object.values(options)) {
    assert(Number.isSafeInteger(value) && value >= 0, "Raft's options are whole numbers");
  }
  assert(options.heartbeatTicks >= 1, "a heartbeat takes at least one tick");
  assert(
    options.electionTicksMin > options.heartbeatTicks,
    "an election timeout is longer than a heartbeat",
  );
  assert(options.electionTicksMax >= options.electionTicksMin, "max is at least min");
  assert(options.windowEntries >= 1, "a window holds at least one entry");
}
