/**
 * What the leader knows about one follower's log. This file does not deal with messages or with
 * other followers. A follower is in one of three states:
 *
 *   probe      The leader sends one append at a time, until the follower accepts an append.
 *   replicate  The leader sends appends without waiting for replies, up to the size of a window.
 *   snapshot   The leader sends no appends, because a snapshot is being transferred.
 */
import { assert } from "../../base/assert.js";
import { type LogIndex, logIndex, type NodeId } from "../../base/ids.js";

export type ProgressState = "probe" | "replicate" | "snapshot";

export class Progress {
  state: ProgressState = "probe";
  /**
   * The index up to which the follower's log is durable and matches the leader's log. It never
   * decreases within a term.
   */
  match: LogIndex = logIndex(0);
  /**
   * The index of the next entry to send, always greater than `match`. In the `probe` state, this
   * index is a guess.
   */
  next: LogIndex = logIndex(1);
  /** True while an append is awaiting its reply in the `probe` state. */
  paused = false;
  /** True while the caller is reading entries for the follower from its disk. */
  isFetching = false;
  /** The unacknowledged appends whose entries came from disk. The log in memory lacks their sizes. */
  private storedAppends: { readonly last: number; readonly bytes: number }[] = [];
  /** The highest commit index sent to the follower. */
  sentCommit: LogIndex = logIndex(0);
  /** The newest read round that the follower has answered. */
  answeredRound = 0;
  /** True if the follower has responded since the last CheckQuorum. */
  recentlyHeard = false;
  /**
   * Ticks since the follower's last message, or since the start of the term if it has sent none.
   */
  silentTicks = 0;
  /**
   * False if the connection to the follower is known to be down. Unlike the other fields, this
   * field is not reset in a new term.
   */
  reachable = true;
  /** In the `snapshot` state, the lowest index that the snapshot must cover. */
  snapshotIndex: LogIndex = logIndex(0);
  /**
   * In the `snapshot` state, the ticks that the follower has left to acknowledge a delivered
   * snapshot.
   */
  snapshotTicks = 0;
  /**
   * The value of `match` at the last heartbeat reply. If `match` has not advanced by the next
   * reply, an append or its acknowledgement may have been lost.
   */
  matchAtHeartbeat: LogIndex = logIndex(0);

  /**
   * `since` is the index of the configuration that added the follower. The follower's log must
   * start with a snapshot at or after that index. `since` is 0 if the follower can receive the log
   * from the first entry.
   */
  constructor(
    readonly id: NodeId,
    readonly since: LogIndex,
  ) {}

  /**
   * Resets the progress for a new term. A new leader knows nothing about the follower's log, so it
   * starts probing at the end of its own log.
   */
  reset(lastIndex: LogIndex): void {
    this.state = "probe";
    this.match = logIndex(0);
    this.next = logIndex(lastIndex + 1);
    this.paused = false;
    this.sentCommit = logIndex(0);
    this.isFetching = false;
    this.answeredRound = 0;
    this.heard();
    this.snapshotTicks = 0;
    this.matchAtHeartbeat = logIndex(0);
  }

  heard(): void {
    this.recentlyHeard = true;
    this.silentTicks = 0;
  }

  /**
   * Enters the `probe` state and continues after the last acknowledged entry. If the follower is
   * already being probed and has acknowledged nothing in this term, the current guess for `next` is
   * kept.
   */
  becomeProbe(): void {
    const isUnheard = this.state === "probe" && this.match === 0;
    if (!isUnheard) this.next = logIndex(this.match + 1);
    this.state = "probe";
    this.paused = false;
    this.sentCommit = this.match < this.sentCommit ? this.match : this.sentCommit;
  }

  becomeSnapshot(atLeast: LogIndex): void {
    this.state = "snapshot";
    this.snapshotIndex = atLeast;
    this.snapshotTicks = 0;
  }

  /** Records that the follower's log matches up to `index`. Returns true if `match` advanced. */
  accepted(index: LogIndex): boolean {
    const news = index > this.match;
    if (news) this.match = index;
    if (this.next <= this.match) this.next = logIndex(this.match + 1);
    if (this.state === "probe" && index >= this.match) {
      this.state = "replicate";
      this.storedAppends = [];
      this.next = logIndex(this.match + 1);
    }
    while ((this.storedAppends[0]?.last ?? this.next) <= this.match) this.storedAppends.shift();
    assert(this.next > this.match, "next stays beyond match");
    return news;
  }

  /**
   * Records that the follower rejected the append that follows entry `index`. `agreeing` is the
   * highest index up to which the logs may match. Returns true if `next` moved back, or false if
   * the rejection is outdated.
   */
  refused(index: LogIndex, agreeing: LogIndex): boolean {
    if (this.state === "snapshot" || index <= this.match) return false;
    if (this.state === "replicate") {
      this.state = "probe";
      this.sentCommit = this.match < this.sentCommit ? this.match : this.sentCommit;
    } else if (index !== this.next - 1) {
      return false;
    }
    this.next = logIndex(Math.max(Math.min(index, agreeing + 1), this.match + 1));
    this.paused = false;
    return true;
  }

  /** Records that `count` entries were sent. */
  sent(count: number): void {
    if (this.state === "replicate") this.next = logIndex(this.next + count);
    else this.paused = true;
  }

  /** Like `sent`, for entries from disk. */
  sentStored(count: number, bytes: number): void {
    this.sent(count);
    if (this.state === "replicate") this.storedAppends.push({ last: this.next - 1, bytes });
  }

  get storedBytesInFlight(): number {
    let sum = 0;
    for (const { bytes } of this.storedAppends) sum += bytes;
    return sum;
  }

  get inFlight(): number {
    return this.next - 1 - this.match;
  }
}
