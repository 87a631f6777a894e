/** Reads of keys that several views share. They work without a leader. */
import { useRef } from "preact/hooks";
import { readableSpans } from "./access.js";
import { connections, hf } from "./connection.js";
import type { ListedKey } from "./key-pages.js";
import { type SlowReading, useRepeated } from "./slow-read.js";
import type { Text } from "./words.js";

const LOCAL = { markLocks: true, consistency: "serializable" } as const;
const FEW = 10;
/** The second limit applies if the keys of locks fill the first response. */
const SAMPLES = [100, 1_000];

/** Transfers the value only if the key has changed since `known` was read. */
async function readRecord(key: Text, known: ListedKey | undefined, signal: AbortSignal) {
  // No request can name the key that equals the namespace's prefix, but it is first in the range.
  if (key === "") {
    const { records } = await hf().call("kv.range", { ...LOCAL, prefix: "", limit: 1 }, { signal });
    return records.find(record => record.key === "");
  }
  const read = async (keysOnly: boolean) =>
    (await hf().call("kv.range", { ...LOCAL, key, keysOnly }, { signal })).records[0];
  return known && (await read(true))?.modRevision === known.modRevision ? known : read(false);
}

interface Followed {
  /** Undefined if the key does not exist. */
  readonly record: ListedKey | undefined;
  /** Whether the key has existed since the component appeared. */
  readonly hasExisted: boolean;
}

/**
 * Keeps a key's record up to date, so that its value, revision and lease always belong together.
 * A change of `hint` triggers a read immediately. `key` must not change.
 */
export function useRecord(key: Text, hint: unknown): SlowReading<Followed> {
  const last = useRef<Followed>({ record: undefined, hasExisted: false });
  const readOn = useRef(0);
  return useRepeated(hint, async signal => {
    // A recreated or restored cluster can have another value at the same revision.
    const connection = connections.peek();
    const known = connection === readOn.current ? last.current.record : undefined;
    const record = await readRecord(key, known, signal);
    signal.throwIfAborted();
    readOn.current = connection;
    last.current = { record, hasExisted: last.current.hasExisted || record !== undefined };
    return last.current;
  });
}

export interface KeySample {
  /** The prefix that was read, or undefined if the user may read only a key or a range there. */
  readonly prefix: string | undefined;
  /** The first keys, without their values and without the keys of locks. */
  readonly records: readonly ListedKey[];
  readonly more: boolean;
}

/** Reads the first keys in each part of `prefix` that the user may read. */
export const sampleKeys = (prefix: string, signal: AbortSignal): Promise<KeySample[]> =>
  Promise.all(
    readableSpans(prefix).map(async span => {
      let sample: KeySample = { prefix: span.prefix, records: [], more: true };
      for (const limit of SAMPLES) {
        if (!sample.more || sample.records.length >= FEW) break;
        const params = { ...LOCAL, ...span, keysOnly: true, limit };
        const { records, more } = await hf().call("kv.range", params, { signal });
        sample = { ...sample, records: records.filter(({ lock }) => lock === undefined), more };
      }
      return sample;
    }),
  );
