/** Deletes all keys with a prefix, in several steps if one request cannot delete them all. */
import { type Client, HoldfastError } from "holdfast-client";
import { LIMITS, type WireResultOf } from "holdfast-protocol";
import type { Conditions } from "./guards.js";
import { reworded } from "./reworded.js";

export interface DeleteBelow {
  readonly prefix: string;
  /** Whether to delete locks too. */
  readonly locks: boolean;
  readonly guard: Pick<Conditions, "heldBy">;
  /** Called if the deletion needs several transactions. */
  onSteps(): void;
}

export interface Deleted {
  readonly deleted: number;
  /** The last revision before the deletion began. */
  readonly before: number;
  readonly lockKeysKept: number;
}

/** The keys of one page are deleted by eight concurrent transactions. */
const PAGE = 8 * LIMITS.txnOperations;

/** Pages use the current revision, because the deletes can push a fixed one out of the history. */
export async function* keyPages(
  client: Client,
  prefix: string,
): AsyncIterable<WireResultOf<"kv.range">> {
  const range = { prefix, keysOnly: true, markLocks: true, limit: PAGE };
  for (let place = {}; ; ) {
    const page = await client.call("kv.range", { ...range, ...place });
    yield page;
    if (!page.more) return;
    place = { after: page.records.at(-1)?.key };
  }
}

/** Keys that are created in the meantime remain, because `undelete` could not restore them. */
export async function deleteInSteps(client: Client, what: DeleteBelow): Promise<Deleted> {
  let [deleted, before, lockKeysKept] = [0, 0, 0];
  try {
    for await (const { records, revision } of keyPages(client, what.prefix)) {
      if (before === 0) what.onSteps();
      before ||= revision;
      const wanted = records.filter(({ lock }) => what.locks || lock === undefined);
      lockKeysKept += records.length - wanted.length;
      const steps = wanted
        .filter(({ createRevision }) => createRevision <= before)
        // As text, a long key with a byte order mark would be rejected.
        .map(({ key }) => ({ delete: { key: Buffer.from(key) } }));
      const sent: Promise<WireResultOf<"kv.txn">>[] = [];
      while (steps.length > 0)
        sent.push(client.kv.txn({ success: steps.splice(0, LIMITS.txnOperations), ...what.guard }));
      for (const { results } of await Promise.all(sent))
        for (const step of results) {
          if (!("delete" in step)) continue;
          deleted += step.delete.deleted;
          lockKeysKept += step.delete.lockKeysKept ?? 0;
        }
    }
  } catch (error) {
    if (!(error instanceof HoldfastError) || deleted === 0) throw error;
    throw reworded(
      error,
      `${error.message} (${deleted} keys were deleted before that; the rest remain)`,
    );
  }
  return { deleted, before, lockKeysKept };
}

export async function deleteBelow(client: Client, what: DeleteBelow): Promise<Deleted> {
  const { prefix, locks, guard } = what;
  try {
    // `locks` is sent even if it is false, so that a node that would end locks rejects the request.
    const result = await client.call("kv.delete", { prefix, locks, ...guard });
    const { deleted, revision, lockKeysKept = 0 } = result;
    return { deleted, before: revision - 1, lockKeysKept };
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    if (error.code === "TOO_MANY_KEYS") return deleteInSteps(client, what);
    if (error.code !== "UNKNOWN_FIELD") throw error;
    throw reworded(
      error,
      "the node is older than this command and cannot keep locks while deleting a prefix; " +
        "nothing was deleted, so upgrade the node or use the command of the node's release",
    );
  }
}
