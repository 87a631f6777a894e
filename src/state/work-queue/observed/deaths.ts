/** Indexes dead items by the time of their death, so that reads can count them without a scan. */

import { KeyMap } from "../../kv/key-map.js";
import { eightBytes } from "../../kv/number-key.js";
import type { QueueItem } from "../item.js";

/** A summary of one or more dead items. */
export interface DeadItems {
  readonly count: number;
  /** The items that died first and last. */
  readonly first: QueueItem;
  readonly last: QueueItem;
}

/** Sorts after every encoded number. */
const END = "\xff";

const kindPrefix = (queue: number, blocks: boolean): string =>
  eightBytes(queue) + (blocks ? "b" : "d");

/** The length keeps the keys of a group apart from those of a group with a longer name. */
const groupPrefix = (queue: number, group: string): string =>
  [eightBytes(queue), eightBytes(group.length), group].join("");

/** An item that blocks its group has died last, so a group's keys stay in the order of death. */
const groupKindPrefix = ({ queue, group, blocks }: QueueItem): string =>
  groupPrefix(queue, group) + (blocks ? "1" : "0");

/** Unlike `+`, `join` returns a flat string, which does not keep its parts in memory. */
const keyOf = (prefix: string, { sinceMs, id }: QueueItem): string =>
  [prefix, eightBytes(sinceMs), eightBytes(id)].join("");

export class Deaths {
  readonly #byKind = new KeyMap<QueueItem>();
  readonly #byGroup = new KeyMap<QueueItem>();
  /** The results of `countGroups`, by queue. */
  readonly #groups = new Map<number, number>();

  add(item: QueueItem): void {
    const { queue, blocks, group } = item;
    this.#byKind.set(keyOf(kindPrefix(queue, blocks), item), item);
    if (group === "") return;
    const prefix = groupKindPrefix(item);
    this.#countGroup(item, prefix, 1);
    this.#byGroup.set(keyOf(prefix, item), item);
  }

  delete(item: QueueItem): void {
    const { queue, blocks, group } = item;
    this.#byKind.delete(keyOf(kindPrefix(queue, blocks), item));
    if (group === "") return;
    const prefix = groupKindPrefix(item);
    this.#byGroup.delete(keyOf(prefix, item));
    this.#countGroup(item, prefix, -1);
  }

  /** Call this while the item is not in `#byGroup`. */
  #countGroup({ queue, blocks }: QueueItem, prefix: string, by: 1 | -1): void {
    if (blocks || this.#byGroup.count(prefix, prefix + END) > 0) return;
    const count = this.countGroups(queue) + by;
    if (count === 0) this.#groups.delete(queue);
    else this.#groups.set(queue, count);
  }

  /** Counts the groups of the dead items that do not block. */
  countGroups(queue: number): number {
    return this.#groups.get(queue) ?? 0;
  }

  /** Counts the items that died after `ms` and do not block. */
  countAfter(queue: number, ms: number): number {
    const prefix = kindPrefix(queue, false);
    return this.#byKind.count(prefix + eightBytes(Math.max(0, ms + 1)), prefix + END);
  }

  /** Summarizes either the dead items that block their groups, or all other dead items. */
  ofQueue(queue: number, blocks: boolean): DeadItems | null {
    return summarize(this.#byKind, kindPrefix(queue, blocks));
  }

  ofGroup(queue: number, group: string): DeadItems | null {
    return summarize(this.#byGroup, groupPrefix(queue, group));
  }

  /** Yields the first dead item of each group. Later changes do not affect the generator. */
  *firstOfGroups(queue: number): Generator<QueueItem, void, undefined> {
    const items = this.#byGroup.clone();
    const after = (group: string): QueueItem | undefined =>
      outermost(items, "scan", groupPrefix(queue, group) + END, eightBytes(queue + 1));
    for (let item = after(""); item !== undefined; item = after(item.group)) yield item;
  }
}

function summarize(items: KeyMap<QueueItem>, prefix: string): DeadItems | null {
  const to = prefix + END;
  const first = outermost(items, "scan", prefix, to);
  if (first === undefined) return null;
  const last = outermost(items, "scanBackward", prefix, to) ?? first;
  return { count: items.count(prefix, to), first, last };
}

function outermost(
  items: KeyMap<QueueItem>,
  direction: "scan" | "scanBackward",
  from: string,
  to: string,
): QueueItem | undefined {
  let found: QueueItem | undefined;
  items[direction](from, to, (_key, item) => {
    found = item;
    return false;
  });
  return found;
}
