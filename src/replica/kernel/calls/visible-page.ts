/**
 * Builds pages of a list that is sorted by name, omitting names that the caller may not see. The
 * scan skips hidden names by jumping to the next range that the caller has permission for, so
 * hidden names cost little. A page's cursor is always a visible name, and `more` is true only if
 * another visible name follows.
 */
import { NEED, type Permissions } from "../../../state/index.js";

export interface Place {
  readonly after: string;
  readonly limit: number;
}
export interface Page<Item> {
  readonly items: readonly Item[];
  readonly more: boolean;
  /** The name of the last item on the page, if more items follow. */
  readonly next?: string;
}

/** How many names are read at a time. */
const STEP = 100;
/** A page ends early if its names are this long together. */
const MAX_NAME_BYTES = 1024 * 1024;

/** `permissions` is null if the caller may see everything. */
export function visiblePage<Item extends { readonly name: string }>(
  { after, limit }: Place,
  permissions: Permissions | null,
  read: (place: Place) => Page<Item>,
): Page<Item> {
  const items: Item[] = [];
  let nameBytes = 0;
  let starts: string[] | null = null;
  for (let position = after; ; ) {
    const page = read({ after: position, limit: STEP });
    for (const item of page.items) {
      if (permissions !== null && permissions.name(NEED.see, item.name) !== null) continue;
      if (items.length >= limit || nameBytes >= MAX_NAME_BYTES)
        return { items, more: true, next: items.at(-1)?.name ?? after };
      items.push(item);
      nameBytes += item.name.length;
    }
    const last = page.items.at(-1)?.name;
    if (!page.more || last === undefined) return { items, more: false };
    if (permissions === null || permissions.key(NEED.see, last) === null) {
      position = last;
      continue;
    }
    starts ??= permissions.rangeStarts(NEED.see).flatMap(firstNames).sort().reverse();
    let start = starts.at(-1);
    for (; start !== undefined && start <= last; start = starts.at(-1)) starts.pop();
    if (start === undefined) return { items, more: false };
    position = justBefore(start);
  }
}

/**
 * Returns the first names that may be visible with a permission for a key range that starts at
 * `from`. A name is checked against the keys under `name/`. A permission for `team/` therefore also
 * covers the name `team`, which sorts before `team/`.
 */
function firstNames(from: string): string[] {
  const names = [from];
  for (let length = 1; length < from.length; length++)
    if (from.charAt(length) <= "/") names.push(from.slice(0, length));
  return names;
}

/** Returns a position after all smaller names and before `name`. Names never contain U+0100. */
function justBefore(name: string): string {
  const [head, last] = [name.slice(0, -1), name.charCodeAt(name.length - 1)];
  return last === 0 ? head : `${head}${String.fromCharCode(last - 1)}\u0100`;
}
