/** The keys attached to each lease. This index is derived from the records. */
import { KeyMap } from "../kv/key-map.js";
import { mayBeRequest } from "../kv/sequence.js";

/**
 * A lease with a longer key keeps its keys in order. Comparing long keys is slow, so sorting the
 * most keys of a lease at once would block the node.
 */
const SHORT_KEY_BYTES = 256;

/** Most leases have a single key, which is stored without a collection. */
type Keys = string | Set<string> | KeyMap<true>;

function ordered(keys: Iterable<string>): KeyMap<true> {
  const map = new KeyMap<true>();
  for (const key of keys) map.set(key, true);
  return map;
}

export class LeaseKeys {
  readonly #keys = new Map<string, Keys>();

  count(lease: string): number {
    const keys = this.#keys.get(lease);
    return keys === undefined ? 0 : typeof keys === "string" ? 1 : keys.size;
  }

  add(lease: string, key: string): void {
    const keys = this.#keys.get(lease);
    if (keys === undefined) this.#keys.set(lease, key);
    else if (typeof keys === "string") {
      if (keys !== key) this.#keys.set(lease, new Set([keys, key]));
    } else if (keys instanceof KeyMap) keys.set(key, true);
    else if (key.length <= SHORT_KEY_BYTES) keys.add(key);
    else this.#keys.set(lease, ordered([...keys, key]));
  }

  delete(lease: string, key: string): void {
    const keys = this.#keys.get(lease);
    if (keys === undefined) return;
    if (typeof keys === "string") {
      if (keys === key) this.#keys.delete(lease);
    } else if (keys.delete(key) && keys.size === 0) {
      this.#keys.delete(lease);
    }
  }

  /** Detaches all keys from the lease at once, and returns them in byte order. */
  takeAll(lease: string): string[] {
    const keys = this.sorted(lease);
    this.#keys.delete(lease);
    return keys;
  }

  /**
   * Returns the keys of the lease that may be lock requests, in byte order. There are usually few
   * such keys, even if the lease has many keys in total.
   */
  requests(lease: string): string[] {
    return this.sorted(lease, key => mayBeRequest(key, lease));
  }

  some(lease: string, isWanted: (key: string) => boolean): boolean {
    let isFound = false;
    // Accepting no key leaves nothing to sort.
    this.sorted(lease, key => {
      isFound ||= isWanted(key);
      return false;
    });
    return isFound;
  }

  /** Returns the lease's keys in byte order. */
  sorted(lease: string, isWanted: (key: string) => boolean = () => true): string[] {
    const keys = this.#keys.get(lease);
    if (keys === undefined) return [];
    if (typeof keys === "string") return isWanted(keys) ? [keys] : [];
    const found: string[] = [];
    if (keys instanceof KeyMap) {
      keys.scan("", null, key => {
        if (isWanted(key)) found.push(key);
        return true;
      });
      return found;
    }
    for (const key of keys) if (isWanted(key)) found.push(key);
    return found.sort();
  }
}
