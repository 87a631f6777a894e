/**
 * Finds the streams that watch a key. A write costs one lookup and one search among the ranges, so
 * streams for other keys cost almost nothing. The index avoids linear searches, because a
 * connection may close 10,000 streams at once and all streams of a node may watch the same prefix.
 */
import type { KeySpan } from "../../../state/index.js";
import { RangeTree } from "./range-tree.js";

interface Interested {
  readonly interest: KeySpan;
}

export class InterestIndex<Stream extends Interested> {
  readonly #keys = new Map<string, Set<Stream>>();
  readonly #ranges = new RangeTree<Stream>();

  add(stream: Stream): void {
    const { interest } = stream;
    if ("from" in interest) {
      this.#ranges.add(interest.from, interest.to, stream);
      return;
    }
    const others = this.#keys.get(interest.key);
    if (others === undefined) this.#keys.set(interest.key, new Set([stream]));
    else others.add(stream);
  }

  /** Does nothing if the stream is not in the index. */
  remove(stream: Stream): void {
    const { interest } = stream;
    if ("from" in interest) {
      this.#ranges.delete(interest.from, interest.to, stream);
      return;
    }
    const all = this.#keys.get(interest.key);
    if (all?.delete(stream) === true && all.size === 0) this.#keys.delete(interest.key);
  }

  /** Like `each`, but omits the streams that watch a range. */
  eachExact(key: string, visit: (stream: Stream) => void): void {
    this.#keys.get(key)?.forEach(visit);
  }

  each(key: string, visit: (stream: Stream) => void): void {
    this.#keys.get(key)?.forEach(visit);
    this.#ranges.each(key, visit);
  }
}
