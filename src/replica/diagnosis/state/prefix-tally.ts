/**
 * Finds the prefixes that account for most of a sorted list of names, in one pass. For example,
 * a million keys `cache/user/N` give `cache/user/`, and one large queue gives its own name.
 */

/** A single name, or all names that begin with a prefix. The empty prefix means "all others". */
export interface Tallied {
  readonly name: string;
  readonly isPrefix: boolean;
  readonly count: number;
  readonly amount: number;
  /** Set if the prefix contains several large prefixes, which may belong to different programs. */
  readonly isMixed?: true;
}

const SEPARATORS = "/:._-";
const MAX_DEPTH = 5;
/** More parts than this are probably of one kind, such as one for each customer. */
const MAX_PARTS = 10;

class OpenPrefix {
  count = 0;
  amount = 0;
  /** The large names and prefixes below this prefix. */
  large: Tallied[] = [];

  constructor(readonly name: string) {}
}

export class PrefixTally {
  readonly #minAmount: number;
  readonly #root = new OpenPrefix("");
  readonly #open: OpenPrefix[] = [];

  /** Smaller amounts than `minAmount` are not listed separately, which bounds the memory. */
  constructor(minAmount: number) {
    this.#minAmount = Math.max(1, minAmount);
  }

  get #deepest(): OpenPrefix {
    return this.#open.at(-1) ?? this.#root;
  }

  /** Names must be added in ascending order. `count` is the number of objects they stand for. */
  add(name: string, amount: number, count = 1): void {
    while (!name.startsWith(this.#deepest.name)) this.#close();
    for (let at = this.#deepest.name.length; at < name.length - 1; at++) {
      if (this.#open.length === MAX_DEPTH) break;
      if (SEPARATORS.includes(name.charAt(at)))
        this.#open.push(new OpenPrefix(name.slice(0, at + 1)));
    }
    const parent = this.#deepest;
    parent.count += count;
    parent.amount += amount;
    if (amount >= this.#minAmount) parent.large.push({ name, isPrefix: false, count, amount });
  }

  /** Returns disjoint consumers. Call this once, after the last name. */
  finish(): Tallied[] {
    while (this.#open.length > 0) this.#close();
    let { count, amount } = this.#root;
    const { large } = this.#root;
    for (const one of large) {
      count -= one.count;
      amount -= one.amount;
    }
    if (amount < this.#minAmount) return large;
    return [...large, { name: "", isPrefix: true, count, amount }];
  }

  /** A prefix stands for everything below it, unless a few parts account for half of it. */
  #close(): void {
    const { name, count, amount, large } = this.#open.pop() as OpenPrefix;
    const parent = this.#deepest;
    parent.count += count;
    parent.amount += amount;
    const parts = large.sort((a, b) => b.amount - a.amount).slice(0, MAX_PARTS);
    const isExplained = 2 * parts.reduce((sum, one) => sum + one.amount, 0) >= amount;
    const isMixed = large.some(one => one.isPrefix) || SEPARATORS.includes(name);
    if (isExplained) parent.large.push(...large);
    else if (amount >= this.#minAmount)
      parent.large.push({ name, isPrefix: true, count, amount, ...(isMixed ? { isMixed } : {}) });
  }
}
