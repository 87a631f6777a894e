/** A role: what it may do in which ranges of keys. Never changes; a change makes another one. */
import type { KeySpan } from "../command/command.js";
import { boundsOf } from "../kv/scan.js";

/** A half-open range of keys, with the verbs that are allowed there. */
export interface Permission {
  readonly from: string;
  /** Exclusive; null: no end. */
  readonly to: string | null;
  /** Bits of `VERB_BIT`. */
  readonly verbs: number;
}

type Range = Omit<Permission, "verbs">;

/** No key is empty: this is the least one. */
const MIN_KEY = "\0";

const ROLE_BYTES = 200;
const PERMISSION_BYTES = 100;

export const rangeOf = (span: KeySpan): Range => {
  const { from, to } = boundsOf(span);
  return { from: from === "" ? MIN_KEY : from, to };
};

export class Role {
  readonly id: number;
  readonly name: string;
  /** By (from, to), each range once. */
  readonly permissions: readonly Permission[];
  /** For some verbs, where any of them is allowed: ranges in order, without overlaps. */
  readonly #allowed = new Map<number, readonly Range[]>();

  constructor(id: number, name: string, permissions: readonly Permission[]) {
    this.id = id;
    this.name = name;
    this.permissions = permissions;
  }

  get bytes(): number {
    let bytes = ROLE_BYTES + this.name.length;
    for (const { from, to } of this.permissions)
      bytes += PERMISSION_BYTES + from.length + (to?.length ?? 0);
    return bytes;
  }

  /** With these verbs in exactly this range; 0: it has no permission of its own any more. */
  permit(span: KeySpan, verbs: number): Role {
    const { from, to } = rangeOf(span);
    const others = this.permissions.filter(one => one.from !== from || one.to !== to);
    if (verbs !== 0) others.push({ from, to, verbs });
    return new Role(this.id, this.name, others.sort(inOrder));
  }

  /** The verbs of exactly this range. */
  verbsIn(span: KeySpan): number {
    const { from, to } = rangeOf(span);
    return this.permissions.find(one => one.from === from && one.to === to)?.verbs ?? 0;
  }

  /**
   * Up to where any of these verbs is allowed without a gap, from `key` on: exclusive, null for no
   * end; undefined: not even there.
   */
  allowedUntil(bits: number, key: string): string | null | undefined {
    const ranges = this.#rangesFor(bits);
    let low = 0;
    let high = ranges.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((ranges[middle] as Range).from <= key) low = middle + 1;
      else high = middle;
    }
    const range = ranges[low - 1];
    if (range === undefined) return undefined;
    return range.to === null || key < range.to ? range.to : undefined;
  }

  #rangesFor(bits: number): readonly Range[] {
    const known = this.#allowed.get(bits);
    if (known !== undefined) return known;
    const merged: { from: string; to: string | null }[] = [];
    for (const { from, to, verbs } of this.permissions) {
      if ((verbs & bits) === 0) continue;
      const last = merged.at(-1);
      if (last === undefined || (last.to !== null && last.to < from)) merged.push({ from, to });
      else if (last.to !== null && (to === null || to > last.to)) last.to = to;
    }
    this.#allowed.set(bits, merged);
    return merged;
  }
}

function inOrder(a: Range, b: Range): number {
  if (a.from !== b.from) return a.from < b.from ? -1 : 1;
  if (a.to === b.to) return 0;
  return a.to !== null && (b.to === null || a.to < b.to) ? -1 : 1;
}
