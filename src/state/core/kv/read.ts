/** Reads of a single key, and of sequenced keys. Ranges are read in `range.ts`. */

import type { Refusal } from "../../kernel/command/result.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import type { RecordView } from "./declarations.js";
import { checkPast } from "./range.js";
import { type KvRecord, viewOf } from "./record.js";
import { recordOfPast } from "./scan.js";
import { DIGITS, isSequencedForm } from "./sequence.js";

export interface GetResult {
  readonly kind: "record";
  readonly record: RecordView | null;
  readonly revision: number;
}

export function readKey(
  state: ReadonlyState,
  key: string,
  atRevision?: number,
): GetResult | Refusal {
  const { revision } = state;
  const gone = checkPast(state, atRevision);
  if (gone !== null) return gone;
  const record =
    atRevision === undefined || atRevision === revision
      ? (state.kv.get(key) ?? null)
      : recordOfPast(state, key, atRevision);
  return { kind: "record", record: record === null ? null : viewOf(record), revision };
}

/**
 * Visits the sequenced keys directly below `name`, in order. Returns true if the scan stopped
 * after examining `limit` keys, which include any other keys between the sequenced keys.
 */
export function scanSequencedKeys(
  state: ReadonlyState,
  name: string,
  limit: number,
  visit: (record: KvRecord) => void,
): boolean {
  let examined = 0;
  // Before format 13, the prefix `NAME/` created keys below `NAME//`, which are listed first.
  // A revision has at most 16 digits, so a sequenced key's number begins with four zeros.
  for (const directory of [`${name}//`, `${name}/`])
    state.kv.scan(`${directory}0000`, `${directory}0001`, (key, record) => {
      if (++examined > limit) return false;
      if (key.length === directory.length + DIGITS && isSequencedForm(key)) visit(record);
      return true;
    });
  return examined > limit;
}
