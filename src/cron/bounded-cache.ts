/** A cache for the results of pure functions. */

/** When the cache is full it starts again empty, which costs time but never changes a result. */
export class BoundedCache<K, V> {
  readonly #values = new Map<K, V>();
  readonly #maxSize: number;

  constructor(maxSize: number) {
    this.#maxSize = maxSize;
  }

  get(key: K, compute: (key: K) => V): V {
    let value = this.#values.get(key);
    if (value === undefined) {
      value = compute(key);
      if (this.#values.size >= this.#maxSize) this.#values.clear();
      this.#values.set(key, value);
    }
    return value;
  }
}
