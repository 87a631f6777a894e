/** Limits the size of responses. */
import type { KeyMap } from "./kv/key-map.js";

/**
 * Limits the size of a response by counting the strings whose length callers control, before each
 * item is built. The first item always fits. Once an item does not fit, no later item does.
 */
export class ByteBudget {
  readonly #limitBytes: number;
  #takenBytes = 0;
  #full = false;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  get takenBytes(): number {
    return this.#takenBytes;
  }

  /** Returns false if this item, and therefore every later item, does not fit. */
  take(bytes: number): boolean {
    const isFirst = this.#takenBytes === 0;
    if (!isFirst && this.#takenBytes + bytes > this.#limitBytes) this.#full = true;
    if (this.#full) return false;
    this.#takenBytes += bytes;
    return true;
  }
}

export type Page = [prefix: string, after: string, limit: number];

/** Selects the page of names with this prefix that follows `after` and fits in a response. */
export function pageByName<T>(
  table: KeyMap<T>,
  [prefix, after, limit]: Page,
  maxBytes: number,
  itemBytes: number,
): { found: T[]; more: boolean } {
  const budget = new ByteBudget(maxBytes);
  const found: T[] = [];
  let more = false;
  table.scan(after >= prefix && after !== "" ? `${after}\0` : prefix, null, (name, value) => {
    if (!name.startsWith(prefix)) return false;
    more = found.length >= limit || !budget.take(itemBytes + name.length);
    if (!more) found.push(value);
    return !more;
  });
  return { found, more };
}
