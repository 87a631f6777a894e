/** Reads of a single key. Ranges are read in `range.ts`. */

import type { Refusal } from "../command/result.js";
import type { ReadonlyState } from "../replicated-state.js";
import type { RecordView } from "./declarations.js";
import { checkPast } from "./range.js";
import { viewOf } from "./record.js";
import { recordOfPast } from "./scan.js";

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
