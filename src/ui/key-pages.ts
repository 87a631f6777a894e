/** Reads a page of keys, optionally without the keys of lock requests. */
import type { WireResultOf } from "holdfast-protocol";
import type { Text } from "./words.js";

type Range = Pick<WireResultOf<"kv.range">, "records" | "more">;
export type ListedKey = Range["records"][number];

export interface KeyPage {
  readonly records: readonly ListedKey[];
  /** The number of lock keys that were left out. */
  readonly hidden: number;
  /** The key after which the next page starts, or undefined on the last page. */
  readonly next: Text | undefined;
}

const PAGE = 100;
const BATCH = 1_000;
/** An open tab keeps repeating the read, so a page stops after this many lock keys. */
const MAX_HIDDEN = 10_000;

/** `read` must request `markLocks`. */
export async function readKeyPage(
  read: (after: Text | undefined, limit: number) => Promise<Range>,
  after: Text | undefined,
  showsLocks: boolean,
): Promise<KeyPage> {
  const records: ListedKey[] = [];
  let hidden = 0;
  let last = after;
  for (;;) {
    const range = await read(last, hidden === 0 ? PAGE + 1 : BATCH);
    for (const record of range.records) {
      const isHidden = !showsLocks && record.lock !== undefined;
      const isFull = isHidden ? hidden === MAX_HIDDEN : records.length === PAGE;
      if (isFull) return { records, hidden, next: last };
      if (isHidden) hidden++;
      else records.push(record);
      last = record.key;
    }
    if (!range.more) return { records, hidden, next: undefined };
  }
}
