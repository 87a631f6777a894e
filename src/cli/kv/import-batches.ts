/** Writes the changes of an import, in transactions that compare every key that they change. */
import { type Client, HoldfastError } from "holdfast-client";
import { LIMITS, plural } from "holdfast-protocol";
import type { Conditions } from "./guards.js";
import type { KeyChange } from "./import-plan.js";
import { reworded } from "./reworded.js";
import { type Bytes, bufferOf, bytesOf, shownKey } from "./tree.js";

export type Batch = readonly KeyChange[];

export interface Target {
  readonly client: Client;
  readonly directory: string;
  readonly guard: Pick<Conditions, "heldBy">;
}

/** The rest of the frame is room for the request's own fields, including a lock's name. */
const BATCH_BYTES = LIMITS.frameBytes - 2 * LIMITS.keyBytes;
/**
 * Room for the field names of one comparison and one step, and for the longest namespace, which the
 * node adds to both keys before it writes the request to the log.
 */
const CHANGE_BYTES = 3 * 128;

/** Divides the changes into as few transactions as their order allows. */
export function batchesOf(directory: string, changes: readonly KeyChange[]): Batch[] {
  const batches: KeyChange[][] = [];
  const prefixBytes = Buffer.byteLength(directory);
  let leftBytes = 0;
  for (const change of changes) {
    const { key, after = "" } = change;
    const bytes = CHANGE_BYTES + 2 * (prefixBytes + key.length) + after.length;
    if (bytes > leftBytes || batches.at(-1)?.length === LIMITS.txnOperations) {
      batches.push([]);
      leftBytes = BATCH_BYTES;
    }
    batches.at(-1)?.push(change);
    leftBytes -= bytes;
  }
  return batches;
}

const fullKey = (directory: string, key: Bytes): Buffer => bufferOf(bytesOf(directory) + key);

/** Names a key that has changed since it was read, if such a key can still be found. */
async function changedKey({ client, directory }: Target, batch: Batch): Promise<string> {
  const success = batch.map(({ key }) => ({
    range: { key: fullKey(directory, key), keysOnly: true },
  }));
  const read = await client.kv.txn({ success }).catch(() => null);
  const changed = batch.find(({ modRevision }, at) => {
    const step = read?.results[at];
    if (step === undefined || !("range" in step)) return false;
    return (step.range.records[0]?.modRevision ?? 0) !== modRevision;
  });
  return changed === undefined ? "a key" : shownKey(directory, changed.key);
}

/** A key gets a lease only through a write, so the comparisons also protect every new lease. */
async function writeBatch(target: Target, batch: Batch): Promise<number> {
  const { client, directory, guard } = target;
  const { succeeded, revision } = await client.kv.txn({
    compare: batch.map(({ key, modRevision }) => ({
      key: fullKey(directory, key),
      target: "modRevision",
      op: "=",
      to: modRevision,
    })),
    success: batch.map(({ key, after }) =>
      after === undefined
        ? { delete: { key: fullKey(directory, key) } }
        : { put: { key: fullKey(directory, key), value: bufferOf(after) } },
    ),
    ...guard,
  });
  if (succeeded) return revision;
  const message = `another client changed ${await changedKey(target, batch)} during the import`;
  throw new HoldfastError({ code: "CONDITION_FAILED", message });
}

function progressText({ outcome }: HoldfastError, written: number, total: number): string {
  if (outcome === "unknown")
    return "the last transaction may have been applied; run the import again to finish it";
  if (written === 0) return "nothing was imported";
  return `${written} of ${plural(total, "change")} were applied; a repeated import applies the rest`;
}

/** Stops at the first error. Returns the revision of the last write, or null without changes. */
export async function writeBatches(
  target: Target,
  batches: readonly Batch[],
): Promise<number | null> {
  let revision: number | null = null;
  let written = 0;
  try {
    for (const batch of batches) {
      revision = await writeBatch(target, batch);
      written += batch.length;
    }
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    const progress = progressText(error, written, batches.flat().length);
    throw reworded(error, `${error.message} (${progress})`);
  }
  return revision;
}
