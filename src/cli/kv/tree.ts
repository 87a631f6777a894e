/** Reads the keys below a directory, for `export` and `import`. */
import type { Client } from "holdfast-client";
import { printable } from "../frame/output/table.js";

/** Bytes as a Latin-1 string. Unlike a Buffer, such a string can be compared and be a Map's key. */
export type Bytes = string;

export const bytesOf = (data: string | Uint8Array): Bytes => Buffer.from(data).toString("latin1");
export const bufferOf = (bytes: Bytes): Buffer => Buffer.from(bytes, "latin1");

/** Returns the full key for a message. */
export const shownKey = (directory: string, key: Bytes): string =>
  printable(directory + bufferOf(key).toString());

export interface TreeKey {
  /** Relative to the directory, so the directory's own key is empty. */
  readonly key: Bytes;
  readonly value: Bytes;
  readonly modRevision: number;
  /** Whether the key has a lease, as lock requests and keys with a TTL do, or its directory has. */
  readonly isLeased: boolean;
}

export const EMPTY_DIRECTORY =
  "the prefix is empty (is a variable unset?); specify a directory of keys, such as config/";

/** Adds the slash, so that `app` does not match `app-old/`. */
export const directoryOf = (prefix: string): string => `${prefix.replace(/\/+$/, "")}/`;

/**
 * Yields the keys in the order of their bytes. With `isSnapshot`, all pages have the revision of
 * the first page, and the read fails if the history loses that revision.
 */
export async function* readTree(
  client: Client,
  directory: string,
  { isSnapshot }: { readonly isSnapshot: boolean },
): AsyncIterable<TreeKey> {
  const prefix = Buffer.from(directory);
  // The keys in a v2 directory with a TTL have no lease of their own, but expire with it.
  let leasedDirectory: Bytes | null = null;
  let revision: number | undefined;
  for (let place = {}; ; ) {
    const page = await client.call("kv.range", { prefix, ...place });
    let last = "";
    for (const { key: full, value = "", modRevision, lease } of page.records) {
      last = bytesOf(full);
      const isInLeased: boolean = leasedDirectory !== null && last.startsWith(leasedDirectory);
      if (!isInLeased && lease !== undefined && last.endsWith("/")) leasedDirectory = last;
      const isLeased = isInLeased || lease !== undefined;
      yield { key: last.slice(prefix.length), value: bytesOf(value), modRevision, isLeased };
    }
    if (!page.more) return;
    revision ??= page.revision;
    place = { after: bufferOf(last), ...(isSnapshot && { revision }) };
  }
}
