/** A follower's view of its own lag behind the leader. */
import type { Raft } from "../raft/index.js";
import type { Message } from "../raft/message/index.js";
import type { ApplyQueue } from "./apply-queue.js";

export class OwnLag {
  /** The number of snapshots that this process has installed. */
  snapshots = 0;
  /** The number of snapshots that it has installed since it last had all committed entries. */
  snapshotsInRow = 0;
  readonly #raft: Raft;
  readonly #applyQueue: ApplyQueue;
  readonly #maxBacklogBytes: number;
  #leaderCommit = 0;
  /** True until the leader has committed an entry of its term. It renews no lease before that. */
  #isLeaderNew = false;

  constructor(raft: Raft, applyQueue: ApplyQueue, maxBacklogBytes: number) {
    this.#raft = raft;
    this.#applyQueue = applyQueue;
    this.#maxBacklogBytes = maxBacklogBytes;
  }

  /** Call this after raft has processed the message. */
  received(message: Message): void {
    if (message.type !== "append" && message.type !== "heartbeat") return;
    if (message.type === "heartbeat") this.#isLeaderNew = message.commitTerm !== message.term;
    this.#leaderCommit = Math.max(this.#leaderCommit, message.commit);
    if (this.#raft.committed >= this.#leaderCommit) this.snapshotsInRow = 0;
  }

  installed(): void {
    this.snapshots += 1;
    this.snapshotsInRow += 1;
  }

  /**
   * Returns true for an acknowledgement that must be dropped, so that the leader pauses. The leader
   * can send its log faster than this node applies it, and unapplied entries fill the disk. The
   * leader requests the acknowledgement again after each heartbeat.
   *
   * An acknowledgement that could commit an entry is sent while a backlog is temporary, as during
   * the loading of a snapshot. A host that pauses may never catch up, however, so its backlog may
   * not grow further. The majority is then as slow as this node. A node whose host declines entries
   * always acknowledges, because the host may be waiting for a commit.
   */
  withholds(message: Message): boolean {
    if (message.type !== "append-reply" || message.rejected) return false;
    const { backlogBytes, backlogAtPause, isHeld } = this.#applyQueue;
    if (isHeld || backlogBytes <= this.#maxBacklogBytes) return false;
    if (this.#isLeaderNew) return false;
    return message.index < this.#leaderCommit || backlogBytes > (backlogAtPause ?? backlogBytes);
  }
}
