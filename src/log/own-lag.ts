/** A follower's view of its own lag behind the leader. */
import type { LogIndex } from "../base/ids.js";
import type { Raft, RaftOptions } from "../raft/index.js";
import type { Message } from "../raft/message/index.js";
import type { ApplyQueue } from "./apply-queue.js";

export class OwnLag {
  /** The number of snapshots that this process has installed. */
  snapshots = 0;
  /** The number of snapshots that it has installed since it last had all committed entries. */
  snapshotsInRow = 0;
  readonly #raft: Raft;
  readonly #applyQueue: ApplyQueue;
  readonly #options: RaftOptions;
  /** The entries up to this index were in memory from the start, so they do not count. */
  readonly #recovered: LogIndex;
  #leaderCommit = 0;

  constructor(raft: Raft, applyQueue: ApplyQueue, options: RaftOptions) {
    this.#raft = raft;
    this.#applyQueue = applyQueue;
    this.#options = options;
    this.#recovered = raft.lastIndex;
  }

  /** Call this after raft has processed the message. */
  received(message: Message): void {
    if (message.type !== "append" && message.type !== "heartbeat") return;
    this.#leaderCommit = Math.max(this.#leaderCommit, message.commit);
    if (this.#raft.committed >= this.#leaderCommit) this.snapshotsInRow = 0;
  }

  installed(): void {
    this.snapshots += 1;
    this.snapshotsInRow += 1;
  }

  /**
   * Returns true for an acknowledgement that must be dropped, so that the leader pauses. The leader
   * can send its log faster than this node applies it, and unapplied entries stay in memory. The
   * leader requests the acknowledgement again after each heartbeat.
   *
   * An acknowledgement that could commit an entry is always sent. So are the acknowledgements of a
   * node whose host declines entries, because the host may be waiting for a commit.
   */
  withholds(message: Message): boolean {
    if (message.type !== "append-reply" || message.rejected) return false;
    if (message.index >= this.#leaderCommit || this.#applyQueue.isHeld) return false;
    return this.#raft.backlogAfter(this.#recovered) > this.#options.laggingTailBytes;
  }
}
