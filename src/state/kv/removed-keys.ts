/**
 * The keys that one cascade has removed or delayed, in order. A directory uses them to reconstruct
 * which keys existed when it was opened. A list of those keys for each open directory would take
 * memory in proportion to levels × keys.
 */
import { assert } from "../../base/assert.js";
import { KeyMap } from "./key-map.js";

export class RemovedKeys {
  readonly #inOrder: string[] = [];
  /** The position at which each request began its lock delay. */
  readonly #delayedAt = new Map<string, number>();
  /** The keys from position `#sortedFrom` on. */
  readonly #sorted = new KeyMap<true>();
  #sortedFrom: number | null = null;

  /** The position of the next key. */
  get position(): number {
    return this.#inOrder.length;
  }

  add(key: string, isDelayed: boolean): void {
    if (isDelayed) this.#delayedAt.set(key, this.position);
    this.#inOrder.push(key);
  }

  isDelayedSince(position: number, key: string): boolean {
    return (this.#delayedAt.get(key) ?? -1) >= position;
  }

  /**
   * The first key in the range that was added at or after `position`. After the first call no key
   * may be added and positions must not increase, so each key is sorted only once. Both hold while
   * an ending that has reached its limit closes its directories, innermost first.
   */
  firstSince(position: number, from: string, to: string | null): string | undefined {
    const end = this.#sortedFrom ?? this.position;
    assert(position <= end, "directories are closed innermost first");
    for (const key of this.#inOrder.slice(position, end)) this.#sorted.set(key, true);
    this.#sortedFrom = position;
    return this.#sorted.firstKey(from, to);
  }
}
