/**
 * The settings of a Raft node. Units are in the names; the caller defines the length of a tick (20
 * ms in Holdfast).
 */
import { assert } from "../base/assert.js";

export interface RaftOptions {
  readonly heartbeatTicks: number;
  /**
   * Also the interval of CheckQuorum, the time for which followers protect a leader, and the
   * timeout of a leadership transfer.
   */
  readonly electionTicksMin: number;
  /** Timeouts are drawn from min to max, both included. */
  readonly electionTicksMax: number;
  /** The maximum delay before a pre-vote when the connection to the leader has closed. */
  readonly failoverTicksMax: number;
  /** The maximum size of the entries in one append message. A single larger entry is sent alone. */
  readonly messageBytes: number;
  /** The maximum number of entries that are in flight to one follower. */
  readonly windowEntries: number;
  readonly windowBytes: number;
  /** If more of the log than this is not applied here yet, `propose` refuses with "full". */
  readonly unappliedBytes: number;
  /** Applied entries kept in memory for lagging followers. */
  readonly tailBytes: number;
  /**
   * The maximum size of the entries that are kept for lagging followers, if they have responded
   * recently or are receiving a snapshot and will need the entries after it.
   */
  readonly laggingTailBytes: number;
  /**
   * How long entries are kept for a follower that does not respond, in case it is restarting.
   * Without them it would need a snapshot, and a follower whose heap cannot hold two copies of the
   * state must restart to load one.
   */
  readonly awayTicks: number;
  /** The maximum size of the committed entries in one Ready, which always contains at least one. */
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
