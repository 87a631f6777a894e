/**
 * Lets a leader send entries from its disk, once they have left raft's memory. Each follower that
 * needs such entries has a cursor, which keeps the log that it needs next. Without the cursor, the
 * writes during a large snapshot's transfer would make the follower need another snapshot.
 */
import { type LogIndex, logIndex, type NodeId, type Term } from "../base/ids.js";
import type { Fetch, Raft, StoredLog } from "../raft/index.js";
import type { LogCursor, Storage } from "../storage/contract.js";
import type { LogNote } from "./options.js";

export interface LaggingFollowersParts {
  readonly raft: () => Raft;
  readonly storage: Storage;
  /** The index after which this node still has to apply entries from its disk, or infinity. */
  readonly unappliedAfter: () => number;
  readonly note: LogNote;
  readonly nameOf: (node: NodeId) => string;
  readonly wake: () => void;
  /** How long the log is kept for a silent follower, which may be restarting. */
  readonly patienceTicks: number;
}

export class LaggingFollowers implements StoredLog {
  readonly #parts: LaggingFollowersParts;
  /** A follower's cursor is null after a failed read, until a snapshot is sent instead. */
  readonly #cursors = new Map<NodeId, LogCursor | null>();
  /** The term in which the cursors were opened. */
  #term = 0;

  constructor(parts: LaggingFollowersParts) {
    this.#parts = parts;
  }

  baseFor(follower: NodeId): number {
    const cursor = this.#cursors.get(follower);
    if (cursor === null) return Number.POSITIVE_INFINITY;
    const { storage, unappliedAfter } = this.#parts;
    // No snapshot can replace the entries that this node has not applied.
    return Math.min(storage.recentBase, unappliedAfter(), cursor?.base ?? Number.POSITIVE_INFINITY);
  }

  termAt(index: LogIndex): Term | null {
    return this.#parts.storage.termAt(index);
  }

  /** Keeps the entries after `index` for the follower. */
  keep(follower: NodeId, index: LogIndex): LogCursor {
    this.#forgetEarlierTerm();
    const cursor = this.#parts.storage.openCursor(index);
    this.#cursors.get(follower)?.close();
    this.#cursors.set(follower, cursor);
    return cursor;
  }

  fetch(request: Fetch): void {
    const { raft, note, nameOf, wake } = this.#parts;
    const { to, from, last, maxBytes } = request;
    this.#forgetEarlierTerm();
    const known = this.#cursors.get(to) ?? null;
    const cursor = known !== null && known.base < from ? known : this.keep(to, logIndex(from - 1));

    cursor.read(from, last, maxBytes, (failure, entries) => {
      if (failure !== null && this.#cursors.get(to) === cursor) {
        cursor.close();
        this.#cursors.set(to, null);
        const what = `cannot read the log for ${nameOf(to)}, which will receive a snapshot instead`;
        note("warn", what, { reason: failure.message });
      }
      raft().fetched(request, entries);
      wake();
    });
  }

  /** Releases the entries that the followers have stored. */
  ticked(): void {
    if (this.#cursors.size === 0) return;
    const raft = this.#parts.raft();
    const followers = raft.followers();
    const { baseIndex } = raft.status();
    for (const [id, cursor] of this.#cursors) {
      const follower = followers.find(each => each.id === id);
      const isBack = follower?.state === "replicate" && follower.match >= baseIndex;
      const isReleased = cursor?.base === Number.POSITIVE_INFINITY;
      const isGone = follower === undefined || follower.silentTicks > this.#parts.patienceTicks;
      if (isGone || isBack || isReleased) {
        cursor?.close();
        this.#cursors.delete(id);
      } else {
        cursor?.advance(follower.match);
      }
    }
  }

  close(): void {
    for (const cursor of this.#cursors.values()) cursor?.close();
    this.#cursors.clear();
  }

  /** A cursor reads ahead, and another leader may since have overwritten those entries. */
  #forgetEarlierTerm(): void {
    const { term } = this.#parts.raft();
    if (term !== this.#term) this.close();
    this.#term = term;
  }
}
