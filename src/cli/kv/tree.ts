/** Reads the keys below a directory, for `export` and `import`. */
import { type Client, HoldfastError } from "holdfast-client";
import type { WireResultOf } from "holdfast-protocol";
import { printable } from "../frame/output/table.js";
import { reworded } from "./reworded.js";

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
  /** Whether the key is a lock request or has a lease, or a directory above it has a lease. */
  readonly isLeased: boolean;
  /** Whether the key is such a directory. */
  readonly expiresBelow: boolean;
}

export const EMPTY_DIRECTORY =
  "the prefix names no directory (is a variable unset?); specify a directory of keys, such as config/";

/** Adds the slash, so that `app` does not match `app-old/`. */
export const directoryOf = (prefix: string): string => `${prefix.replace(/\/+$/, "")}/`;

type Listed = WireResultOf<"kv.range">["records"][number];

/** The keys below such a key have no lease of their own, but are deleted when its lease ends. */
const isLeasedDirectory = ({ directory, lease }: Listed): boolean =>
  directory === true && lease !== undefined;

function explainOldNode(error: unknown): never {
  if (!(error instanceof HoldfastError) || error.code !== "UNKNOWN_FIELD") throw error;
  throw reworded(error, "export and import need a node of 0.13.0 or later; upgrade the node");
}

/** Throws if a directory above expires. Ignores the directories that the user may not read. */
async function checkAbove(client: Client, directory: string): Promise<void> {
  const above = [...directory.matchAll(/\/(?!$)/g)].map(({ index }) =>
    directory.slice(0, index + 1),
  );
  const read = (key: string): Promise<boolean> =>
    client.call("kv.range", { key: Buffer.from(key), keysOnly: true, markLocks: true }).then(
      ({ records }) => records.some(isLeasedDirectory),
      error => (error?.code === "PERMISSION_DENIED" ? false : Promise.reject(error)),
    );
  const key = above[(await Promise.all(above.map(read))).indexOf(true)];
  if (key === undefined) return;
  const message = `all keys below ${printable(directory)} expire with the directory ${printable(key)}; use another prefix`;
  throw new HoldfastError({ code: "ENTRY_PROTECTED", message, details: { key } });
}

/**
 * Yields the keys in the order of their bytes. With `isSnapshot`, all pages have the revision of
 * the first page, and the read fails if the history loses that revision.
 */
export async function* readTree(
  client: Client,
  directory: string,
  { isSnapshot }: { readonly isSnapshot: boolean },
): AsyncIterable<TreeKey> {
  await checkAbove(client, directory).catch(explainOldNode);
  const prefix = Buffer.from(directory);
  let leasedDirectory: Bytes | null = null;
  let revision: number | undefined;
  for (let place = {}; ; ) {
    const page = await client
      .call("kv.range", { prefix, markLocks: true, ...place })
      .catch(explainOldNode);
    let last = "";
    for (const record of page.records) {
      const { value = "", modRevision, lease, lock } = record;
      last = bytesOf(record.key);
      const isInLeased: boolean = leasedDirectory !== null && last.startsWith(leasedDirectory);
      const expiresBelow = isLeasedDirectory(record);
      if (!isInLeased && expiresBelow) leasedDirectory = last;
      // A lock request has no lease during its lock delay.
      const isLeased = isInLeased || lease !== undefined || lock !== undefined;
      const key = last.slice(prefix.length);
      yield { key, value: bytesOf(value), modRevision, isLeased, expiresBelow };
    }
    if (!page.more) return;
    revision ??= page.revision;
    place = { after: bufferOf(last), ...(isSnapshot && { revision }) };
  }
}
