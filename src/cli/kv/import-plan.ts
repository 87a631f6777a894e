/** Compares a file with the cluster, and describes the changes that an import would make. */
import { isUtf8 } from "node:buffer";
import { HoldfastError } from "holdfast-client";
import { plural } from "holdfast-protocol";
import { type Bytes, bufferOf, shownKey, type TreeKey } from "./tree.js";
import { quoted } from "./tree-file.js";

export interface KeyChange {
  readonly kind: "create" | "update" | "delete";
  readonly key: Bytes;
  /** The revision that the key must still have, or 0 if the key must still be absent. */
  readonly modRevision: number;
  readonly before?: Bytes;
  readonly after?: Bytes;
}

export interface ImportPlan {
  /** Deletions come last, so that an unfinished import has not lost a key that the file renames. */
  readonly changes: readonly KeyChange[];
  readonly unchanged: number;
  /** The number of keys without a lease that remain although the file does not contain them. */
  readonly extra: number;
  /** The number of keys with a lease, none of which the file contains. */
  readonly leased: number;
}

export interface Wanted {
  readonly directory: string;
  readonly values: ReadonlyMap<Bytes, Bytes>;
  readonly prune: boolean;
}

function leasedError(key: string): HoldfastError {
  const message =
    `${key} would expire with a lease or a TTL, so nothing was imported; ` +
    "remove the key from the file, or end its lease first";
  return new HoldfastError({ code: "ENTRY_PROTECTED", message, details: { key } });
}

/** Whether one of the key's directories is in the set. */
function isBelow(directories: ReadonlySet<Bytes>, key: Bytes): boolean {
  for (let end = key.indexOf("/"); end >= 0; end = key.indexOf("/", end + 1))
    if (directories.has(key.slice(0, end + 1))) return true;
  return directories.has("");
}

/** Throws if the file contains a key with a lease, even with the same value, because it expires. */
export async function planImport(
  stored: AsyncIterable<TreeKey>,
  { directory, values, prune }: Wanted,
): Promise<ImportPlan> {
  const missing = new Map(values);
  const puts: KeyChange[] = [];
  const deletes: KeyChange[] = [];
  const expiring = new Set<Bytes>();
  let [unchanged, extra, leased] = [0, 0, 0];
  for await (const { key, value: before, modRevision, isLeased, expiresBelow } of stored) {
    const after = values.get(key);
    missing.delete(key);
    if (isLeased && after !== undefined) throw leasedError(shownKey(directory, key));
    if (expiresBelow) expiring.add(key);
    if (isLeased) leased += 1;
    else if (after === before) unchanged += 1;
    else if (after !== undefined) puts.push({ kind: "update", key, modRevision, before, after });
    else if (prune) deletes.push({ kind: "delete", key, modRevision, before });
    else extra += 1;
  }
  for (const [key, after] of missing) {
    if (isBelow(expiring, key)) throw leasedError(shownKey(directory, key));
    puts.push({ kind: "create", key, modRevision: 0, after });
  }
  puts.sort((a, b) => (a.key < b.key ? -1 : 1));
  return { changes: puts.concat(deletes), unchanged, extra, leased };
}

/** Quotes the lines, so that white space is visible and no value can control the terminal. */
function linesOf(value: Bytes | undefined): string[] {
  if (value === undefined) return [];
  const bytes = bufferOf(value);
  if (isUtf8(bytes)) return bytes.toString().split("\n").map(quoted);
  return [`(${plural(bytes.length, "byte")} of binary data)`];
}

/** Shows the lines of the two values from their first difference to their last. */
export function changeText(directory: string, { kind, key, before, after }: KeyChange): string {
  const [old, next] = [linesOf(before), linesOf(after)];
  const isSame = (at: number): boolean =>
    old.at(at) === next.at(at) && old.at(at)?.startsWith('"') === true;
  const shorter = Math.min(old.length, next.length);
  let [head, tail] = [0, 0];
  while (head < shorter && isSame(head)) head += 1;
  while (head + tail < shorter && isSame(-1 - tail)) tail += 1;
  const marked = (mark: string, lines: readonly string[]): string =>
    lines
      .slice(head, lines.length - tail)
      .map(line => `\n  ${mark} ${line}`)
      .join("");
  return `${kind} ${shownKey(directory, key)}${marked("-", old)}${marked("+", next)}`;
}
