/**
 * The leader's knowledge of one follower's log. Knows no messages and no other follower.
 *
 *   probe      one append at a time, until one is accepted
 *   replicate  appends are sent as they come, optimistically, within a window
 *   snapshot   nothing is sent; a snapshot is on its way
 */
import { assert } from "../../base/assert.js";
import { type LogIndex, logIndex, type NodeId } from "../../base/ids.js";

export type ProgressState = "probe" | "replicate" | "snapshot";

export class Progress {
  state: ProgressState = "probe";
  /** The follower's log matches ours up to here, durably. Never decreases within a term. */
  match: LogIndex = logIndex(0);
  /** The next entry to send: match < next. In `probe` it is a guess. */
  next: LogIndex = logIndex(1);
  /** In `probe`, true while an append is awaiting its reply. */
  paused = false;
  /** The highest commit index sent to the follower. */
  sentCommit: LogIndex = logIndex(0);
  /** The newest read round that the follower has answered. */
  answeredRound = 0;
  /** True if the follower has responded since the last CheckQuorum. */
  recentlyHeard = false;
  /** Ticks since the follower's last message, or since the start of the term if there was none. */
  silentTicks = 0;
  /**
   * False if the connection to it is known to be down. Unlike the other fields, this outlives
   * terms.
   */
  reachable = true;
  /** In `snapshot`, the lowest index that the snapshot must cover. */
  snapshotIndex: LogIndex = logIndex(0);
  /** In `snapshot`, the ticks that the follower has left to acknowledge a delivered snapshot. */
  snapshotTicks = 0;
  /** `match` at the last heartbeat reply. If it has not changed since, something was lost. */
  matchAtHeartbeat: LogIndex = logIndex(0);

  /** The follower's log starts with a snapshot at or after `since`, which is 0 for a full log. */
  constructor(
    readonly id: NodeId,
    readonly since: LogIndex,
  ) {}

  /** A new leader knows nothing but its own last index. */
  reset(lastIndex: LogIndex): void {
    this.state = "probe";
    this.match = logIndex(0);
    this.next = logIndex(lastIndex + 1);
    this.paused = false;
    this.sentCommit = logIndex(0);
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
   * Probes from the last acknowledged entry. If the follower has not replied in this term, that
   * position is a guess.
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

  /** Records that the follower's log matches up to `index`. Returns true if that is new. */
  accepted(index: LogIndex): boolean {
    const news = index > this.match;
    if (news) this.match = index;
    if (this.next <= this.match) this.next = logIndex(this.match + 1);
    if (this.state === "probe" && index >= this.match) {
      this.state = "replicate";
      this.next = logIndex(this.match + 1);
    }
    assert(this.next > this.match, "next stays beyond match");
    return news;
  }

  /**
   * Records that the follower rejected an append after `index`, and that the logs may match up to
   * `agreeing`. Returns true if `next` moved back, or false if the rejection is outdated.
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

  get inFlight(): number {
    return this.next - 1 - this.match;
  }
}
