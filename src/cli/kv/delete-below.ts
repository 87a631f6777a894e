/**
 * Deletes all keys with a prefix, except the keys of locks. One request is enough if none of the
 * keys has a lease and there are not too many keys. Otherwise the keys are deleted individually, in
 * batched transactions. Keys that are created in the meantime, including lock requests, remain as
 * they would after an atomic deletion.
 */
import { type Client, HoldfastError } from "holdfast-client";
import type { WireParamsOf } from "holdfast-protocol";
import type { Conditions } from "./guards.js";
import { lockOf } from "./lock-requests.js";

type Key = WireParamsOf<"kv.put">["key"];

/** The maximum number of operations that the protocol allows in one transaction. */
const STEPS = 128;
/** How many transactions run at the same time. */
const AT_ONCE = 8;

export interface DeleteBelow {
  readonly prefix: string;
  /** Whether to delete locks too. */
  readonly locks: boolean;
  readonly heldBy?: Conditions["heldBy"];
  /** Called if the deletion needs several transactions. */
  onSteps(): void;
}

export interface Deleted {
  readonly deleted: number;
  /** The last revision before the deletion began. */
  readonly before: number;
  /** The names of locks that were not deleted. */
  readonly kept: readonly string[];
}

/**
 * Deletes the keys in one request. Returns null if there are too many keys, or if some keys have a
 * lease and might therefore belong to locks.
 */
async function atOnce(client: Client, what: DeleteBelow): Promise<Deleted | null> {
  const { prefix, locks, heldBy } = what;
  const guard = heldBy === undefined ? {} : { heldBy };
  try {
    if (locks) {
      const { deleted, revision } = await client.call("kv.delete", { prefix, ...guard });
      return { deleted, before: revision - 1, kept: [] };
    }
    const { succeeded, results, revision } = await client.call("kv.txn", {
      compare: [{ target: "lease", prefix, op: "=", lease: "0" }],
      success: [{ delete: { prefix } }],
      ...guard,
    });
    const [first] = results;
    if (!succeeded || first === undefined || !("delete" in first)) return null;
    return { deleted: first.delete.deleted, before: revision - 1, kept: [] };
  } catch (error) {
    if (error instanceof HoldfastError && error.code === "TOO_MANY_KEYS") return null;
    throw error;
  }
}

async function deleteKeys(
  client: Client,
  keys: readonly Key[],
  heldBy: Conditions["heldBy"],
): Promise<number> {
  const { results } = await client.call("kv.txn", {
    success: keys.map(key => ({ delete: { key } })),
    ...(heldBy === undefined ? {} : { heldBy }),
  });
  return results.reduce((sum, one) => sum + ("delete" in one ? one.delete.deleted : 0), 0);
}

/**
 * Runs the transactions concurrently, because deleting a million keys would otherwise take minutes.
 */
async function deleteAll(
  client: Client,
  keys: readonly Key[],
  heldBy: Conditions["heldBy"],
): Promise<number> {
  const parts = Array.from({ length: Math.ceil(keys.length / STEPS) }, (_, at) =>
    keys.slice(at * STEPS, (at + 1) * STEPS),
  );
  const counts = await Promise.all(parts.map(part => deleteKeys(client, part, heldBy)));
  return counts.reduce((sum, count) => sum + count, 0);
}

/** Extends the error message with the number of keys that have already been deleted. */
function withCount(error: unknown, deleted: number): unknown {
  if (!(error instanceof HoldfastError) || deleted === 0) return error;
  const { code, details, retryable, outcome } = error;
  const message = `${error.message} (${deleted} keys were deleted before that; the rest remain)`;
  return new HoldfastError({ code, message, details, retryable, outcome, cause: error });
}

async function inSteps(client: Client, what: DeleteBelow): Promise<Deleted> {
  const { prefix, locks, heldBy } = what;
  const page = { prefix, keysOnly: true, limit: STEPS * AT_ONCE };
  const kept = new Set<string>();
  let deleted = 0;
  let after: Key | undefined;
  let before: number | undefined;
  for (;;) {
    try {
      // Read each page at the current revision instead of at a fixed revision. The deletes add to
      // the history, and could push a fixed revision out of the history before the last page is
      // read.
      const place = after === undefined ? {} : { after };
      const { records, more, revision } = await client.call("kv.range", { ...page, ...place });
      before ??= revision;
      const began = before;
      const lockNames = records.map(record => (locks ? null : lockOf(record)));
      for (const name of lockNames) if (name !== null) kept.add(name);
      // `undelete` restores only the keys that existed when the deletion began.
      const keys = records
        .filter(({ createRevision }, at) => lockNames[at] === null && createRevision <= began)
        .map(record => record.key);
      if (after === undefined && (more || keys.length > STEPS)) what.onSteps();
      if (keys.length > 0) deleted += await deleteAll(client, keys, heldBy);
      after = records.at(-1)?.key;
      if (!more || after === undefined) return { deleted, before, kept: [...kept] };
    } catch (error) {
      throw withCount(error, deleted);
    }
  }
}

export async function deleteBelow(client: Client, what: DeleteBelow): Promise<Deleted> {
  return (await atOnce(client, what)) ?? inSteps(client, what);
}
