/**
 * Distributes applied changes to the live streams that watch them. This code runs while a log entry
 * is applied, and one delete may change 100,000 keys that thousands of streams watch. To bound that
 * work, the pending changes of all streams share one size limit. When the limit is exceeded, a
 * stream is removed from the index and falls behind. The work per iteration is thus bounded by the
 * limit plus a few steps for each stream and each change.
 *
 * A stream that falls behind keeps a reference to the changes of the revision being applied. All
 * such streams share that list of changes. The stream cannot read that revision from the history
 * later, because the next write removes a revision that is larger than the history window.
 */
import { Ring } from "../../../base/ring.js";
import type { Change } from "../../../state/index.js";
import { InterestIndex } from "./index-of-interests.js";
import type { WatchStream } from "./watch-stream.js";

/**
 * A stream with fewer pending bytes than this stays live even if the shared limit is exceeded.
 * Otherwise each watch of a single key would fall behind, and would have to search a large revision
 * for the one change to that key.
 */
const SMALL_BACKLOG_BYTES = 2 * 1024;
/**
 * The cost that is charged for visiting a stream that ignores a change. It is about the cost of a
 * small change.
 */
const VISIT_BYTES = 128;

export class FanOut {
  readonly #maxBytes: number;
  readonly #smallBytes: number;
  readonly #fellBehind: (stream: WatchStream) => void;
  #index = new InterestIndex<WatchStream>();
  /** Streams with something to send, longest waiting first. */
  readonly #touched = new Ring<WatchStream>();
  /** Streams to remove from the index later, because the index must not change during a search. */
  readonly #leaving: WatchStream[] = [];
  /** The changes collected so far for the newest revision of this iteration. */
  #newest: Change[] = [];
  #pendingBytes = 0;
  #visitedBytes = 0;
  /**
   * True if the limit was reached. Stays set for the rest of the iteration, even though streams
   * that fall behind free their share of the limit.
   */
  #isFull = false;

  constructor(maxBytes: number, fellBehind: (stream: WatchStream) => void) {
    this.#maxBytes = maxBytes;
    this.#smallBytes = Math.min(SMALL_BACKLOG_BYTES, maxBytes);
    this.#fellBehind = fellBehind;
  }

  get hasTouched(): boolean {
    return this.#touched.length > 0;
  }

  /**
   * Returns the next stream that may have something to send. The stream may have ended or fallen
   * behind since it was queued.
   */
  nextTouched(): WatchStream | undefined {
    return this.#touched.shift();
  }

  add(stream: WatchStream): void {
    stream.live = true;
    this.#index.add(stream);
  }

  remove(stream: WatchStream): void {
    if (stream.live) this.#index.remove(stream);
    stream.live = false;
  }

  wrote(change: Change): void {
    const [first] = this.#newest;
    if (first === undefined || first.revision === change.revision) this.#newest.push(change);
    else this.#newest = [change];
    this.#index.each(change.key, stream => {
      if (stream.ended || change.revision < stream.nextRevision) this.#visited(stream);
      else if (this.#isFull && stream.pendingBytes >= this.#smallBytes) this.#leaving.push(stream);
      else this.#append(stream, change);
    });
    if (this.#leaving.length > 0) this.#dropLeaving();
  }

  granted(key: string): void {
    this.#index.each(key, stream => {
      if (stream.ended || !stream.followsGrants || stream.isNotified) {
        this.#visited(stream);
        return;
      }
      stream.isNotified = true;
      if (stream.pending.length === 0) this.#touched.push(stream);
    });
    if (this.#leaving.length > 0) this.#dropLeaving();
  }

  topicChanged(topic: string): void {
    this.#index.eachExact(topic, stream => {
      if (!stream.isNotified) this.#touched.push(stream);
      stream.isNotified = true;
    });
  }

  /** Called when all entries of this event-loop iteration have been applied. */
  turnEnded(): void {
    if (this.#newest.length > 0) this.#newest = [];
    this.#visitedBytes = 0;
    this.#isFull = false;
  }

  /** Returns the stream's pending changes and clears everything that was queued for the stream. */
  take(stream: WatchStream): Change[] {
    const changes = stream.pending;
    this.#pendingBytes -= stream.pendingBytes;
    stream.pending = [];
    stream.pendingBytes = 0;
    stream.sharedRevision = null;
    stream.isNotified = false;
    return changes;
  }

  /** Empties the index. The caller must mark the streams as lagging. */
  clear(): void {
    this.#index = new InterestIndex();
    this.#touched.clear();
    this.turnEnded();
  }

  #append(stream: WatchStream, change: Change): void {
    if (stream.pending.length === 0) this.#touched.push(stream);
    stream.pending.push(change);
    stream.pendingBytes += change.bytes;
    this.#pendingBytes += change.bytes;
    if (this.#pendingBytes > this.#maxBytes) this.#isFull = true;
  }

  #visited(stream: WatchStream): void {
    this.#visitedBytes += VISIT_BYTES;
    if (this.#visitedBytes > this.#maxBytes) this.#leaving.push(stream);
  }

  #dropLeaving(): void {
    for (const stream of this.#leaving) {
      this.remove(stream);
      if (stream.ended) continue;
      this.#fellBehind(stream);
      this.#shareNewest(stream);
    }
    this.#leaving.length = 0;
  }

  /**
   * Replaces the stream's own changes from the newest revision with a reference to the whole
   * revision.
   */
  #shareNewest(stream: WatchStream): void {
    const { pending } = stream;
    const revision = this.#newest[0]?.revision;
    let bytes = 0;
    while (pending.length > 0 && pending.at(-1)?.revision === revision)
      bytes += pending.pop()?.bytes ?? 0;
    stream.pendingBytes -= bytes;
    this.#pendingBytes -= bytes;
    stream.sharedRevision = this.#newest;
  }
}
