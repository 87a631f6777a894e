/** Finds deleted keys and their last values in the change history. */
import type { Client } from "holdfast-client";
import type { WireResultOf } from "holdfast-protocol";

type KeyRecord = WireResultOf<"kv.range">["records"][number];
export type Span = { readonly key: string } | { readonly prefix: string };

export interface DeletedKey {
  readonly key: KeyRecord["key"];
  readonly value: string | Uint8Array;
  readonly lease: string | undefined;
}

export interface Found {
  readonly deleted: readonly DeletedKey[];
  /** The number of keys that existed at the revision and exist now. */
  readonly existing: number;
}

const idOf = (key: string | Uint8Array): string => Buffer.from(key).toString("latin1");

async function* recordsIn(
  client: Client,
  params: Span & { readonly revision?: number; readonly keysOnly?: true },
): AsyncIterable<KeyRecord> {
  for (let place = {}; ; ) {
    const { records, more } = await client.call("kv.range", { ...params, ...place });
    yield* records;
    if (!more) return;
    place = { after: records.at(-1)?.key };
  }
}

/**
 * Returns the keys that existed at `revision` and no longer exist. A key may have been written
 * between that revision and its deletion, so its changes are replayed up to the deletion.
 */
export async function deletedSince(client: Client, span: Span, revision: number): Promise<Found> {
  const missing = new Map<string, DeletedKey>();
  for await (const { key, value = "", lease } of recordsIn(client, { ...span, revision }))
    missing.set(idOf(key), { key, value, lease });
  let existing = 0;
  for await (const { key } of recordsIn(client, { ...span, keysOnly: true }))
    if (missing.delete(idOf(key))) existing++;
  const deleted: DeletedKey[] = [];
  if (missing.size === 0) return { deleted, existing };
  // The history contains a deletion of every missing key, so the loop ends.
  for await (const change of client.kv.watch({ ...span, from: revision + 1 })) {
    const id = idOf(change.keyBytes);
    const last = missing.get(id);
    if (last === undefined) continue;
    if (change.kind === "put")
      missing.set(id, { ...last, value: change.bytes, lease: change.lease });
    else {
      deleted.push(last);
      missing.delete(id);
      if (missing.size === 0) break;
    }
  }
  return { deleted, existing };
}
