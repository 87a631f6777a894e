/** Reads keys with the options of `kv.range` that the client's `get` and `list` do not offer. */
import { type Client, type Entry, HoldfastError } from "holdfast-client";
import type { WireParamsOf, WireResultOf } from "holdfast-protocol";

type Query = Pick<
  WireParamsOf<"kv.range">,
  "key" | "prefix" | "keysOnly" | "consistency" | "revision"
>;

export interface Listing {
  readonly entries: readonly Entry[];
  /** The revision at which all entries were read. */
  readonly revision: number;
  /** Whether the limit has left out further keys. */
  readonly isMore: boolean;
}

const PAGE = 1_000;

function entryOf(record: WireResultOf<"kv.range">["records"][number]): Entry {
  const keyBytes = Buffer.from(record.key);
  const bytes = Buffer.from(record.value ?? "");
  return { ...record, key: keyBytes.toString(), value: bytes.toString(), keyBytes, bytes };
}

/** Returns null if the key does not exist. */
export const readEntry = (client: Client, params: WireParamsOf<"kv.get">): Promise<Entry | null> =>
  client.call("kv.get", params).then(entryOf, error => {
    if (error instanceof HoldfastError && error.code === "NO_SUCH_KEY") return null;
    throw error;
  });

export async function readListing(
  client: Client,
  query: Query,
  limit = Number.POSITIVE_INFINITY,
): Promise<Listing> {
  const entries: Entry[] = [];
  for (let place: Pick<WireParamsOf<"kv.range">, "after" | "revision"> = {}; ; ) {
    const page = await client.call("kv.range", { ...query, ...place, limit: PAGE });
    const revision = place.revision ?? query.revision ?? page.revision;
    const taken = page.records.slice(0, limit - entries.length);
    entries.push(...taken.map(entryOf));
    const last = taken.at(-1);
    const isMore = page.more || taken.length < page.records.length;
    if (!isMore || last === undefined || entries.length >= limit)
      return { entries, revision, isMore };
    place = { after: last.key, revision };
  }
}
