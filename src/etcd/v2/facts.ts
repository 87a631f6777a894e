/**
 * Describes the current state of the path that a write targets. If the comparisons of the write's
 * transaction fail, the transaction reads this state.
 */
import type { KeyRecord, TxnOperation, TxnStepResult } from "holdfast-protocol";
import { directoriesAbove, directoryKey, ROOT } from "./paths.js";

type ListedRecord = Omit<KeyRecord, "value">;

export interface Facts {
  readonly revision: number;
  readonly file: KeyRecord | null;
  /** The directory's own record or the first record below it. Null if there is no directory. */
  readonly directory: ListedRecord | null;
  /** Whether the directory contains no keys. */
  readonly isEmpty: boolean;
  /**
   * Whether the parent directory has its own record. With a record, a directory exists even when it
   * is empty.
   */
  readonly hasParent: boolean;
  /** The topmost ancestor that is a file. It is looked up only if `hasParent` is false. */
  readonly fileAbove: string | null;
}

/** Returns the key of the parent directory, or null for the root, which always exists. */
export function parentKey(path: string): string | null {
  const parent = directoriesAbove(path).at(-1);
  return parent === undefined ? null : directoryKey(parent);
}

/**
 * Returns the transaction steps that read the input of {@link factsOf}. The first step reads the
 * path itself.
 */
export const factReads = (path: string): readonly TxnOperation[] => [
  { range: { key: path, limit: 1 } },
  { range: { prefix: directoryKey(path), limit: 2, keysOnly: true } },
  { range: { key: parentKey(path) ?? ROOT, keysOnly: true } },
];

export function factsOf(path: string, revision: number, results: readonly TxnStepResult[]): Facts {
  const read = results.map(result => ("range" in result ? result.range.records : []));
  const [[file] = [], below = [], parent = []] = read;
  const [first, second] = below;
  const isOwn = first?.key === directoryKey(path);
  return {
    revision,
    file: file === undefined ? null : { ...file, value: file.value ?? "" },
    directory: first ?? null,
    isEmpty: first === undefined || (isOwn && second === undefined),
    hasParent: parentKey(path) === null || parent.length > 0,
    fileAbove: null,
  };
}
