/** Sequences of numbers. */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  bytes,
  ClaimRef,
  count,
  flag,
  marked,
  OnlyVisible,
  record,
  remark,
  text,
} from "./fields.js";

export const SequenceName = marked(
  "name",
  text("The name of a sequence: 1 to 256 bytes. A sequence starts at 1.", 1),
);
export const First = count("The first allocated number.", 1);
export const Last = count("The last allocated number.", 1);
const Limit = count("The maximum number to return.", 1, LIMITS.rangeRecords);

export const SequenceNextParams = record({
  name: SequenceName,
  count: Type.Optional(count("How many numbers to allocate; default 1.", 1, LIMITS.numbersPerDraw)),
  item: Type.Optional(ClaimRef),
  key: Type.Optional(
    marked(
      "plain",
      bytes(
        "Requests with the same key, such as the id of an order, receive the same numbers. Cannot be combined with `item`.",
        LIMITS.textBytes,
        1,
      ),
    ),
  ),
  keepMs: Type.Optional(
    count(
      "The minimum time after this request for which `key` is remembered; default 30 days.",
      1000,
      LIMITS.sequenceKeepMaxMs,
    ),
  ),
});
export const SequenceNextResult = record({ first: First, last: Last });
export const SequenceGetParams = record({ name: SequenceName });
const NextNumber = count("The next number that the sequence will allocate.", 1);
const KeyCount = count("The number of keys that the sequence remembers, if any.", 1);
const IsHeld = Type.Optional(
  flag("True if, after a restore, the sequence must be set with `afterRestore` before use."),
);
const status = {
  nextNumber: NextNumber,
  keyCount: Type.Optional(KeyCount),
  lowestNumber: Type.Optional(
    count(
      "Present if the sequence has issued no number since a restore. It can then be set back as far as this number.",
      1,
    ),
  ),
};
/**
 * The flag must not be called `isHeld` here. Commands up to release 0.12.0 respond to that name by
 * adding `afterRestore` to every `sequence set`, so a start script would end the hold.
 */
export const SequenceGetResult = record({ ...status, isOnHold: IsHeld });
export const SequenceListParams = record({
  prefix: Type.Optional(
    marked("prefix", text("Only sequences whose names begin with this prefix.")),
  ),
  after: Type.Optional(marked("bound", text("Start after this name. Used for pagination."))),
  limit: Type.Optional(Limit),
  onlyVisible: Type.Optional(OnlyVisible),
});
export const SequenceListResult = record({
  sequences: Type.Array(record({ name: SequenceName, ...status, isHeld: IsHeld })),
  more: flag("Whether more results are available."),
});
export const SequenceSetParams = record({
  name: SequenceName,
  nextNumber: NextNumber,
  afterRestore: Type.Optional(
    flag("Ends the hold of this sequence, and allows any number from `lowestNumber` on."),
  ),
});
export const SequenceSetResult = record({});
export const SequenceDropParams = record({ name: SequenceName, nextNumber: NextNumber });
export const SequenceDropResult = SequenceSetResult;
export const SequenceDropKeysParams = record({
  name: SequenceName,
  by: Type.Optional(text("Who is deleting the keys, for the audit log.")),
  why: Type.Optional(remark("The reason, for the audit log.")),
});
export const SequenceDropKeysResult = record({ dropped: count("The number of keys deleted.") });

export const SEQUENCE_OPERATIONS = {
  "sequence.next": {
    description: "Allocates the next numbers of a sequence. Each number is allocated only once.",
    params: SequenceNextParams,
    result: SequenceNextResult,
    errors: ["NOT_CLAIMED", "STATE_FULL"],
  },
  "sequence.get": {
    description: "Returns the next number of a sequence without allocating it.",
    params: SequenceGetParams,
    result: SequenceGetResult,
    errors: [],
  },
  "sequence.list": {
    description: "Lists sequences, and the next number of each.",
    params: SequenceListParams,
    result: SequenceListResult,
    errors: [],
  },
  "sequence.set": {
    description:
      "Sets the next number of a sequence, for example to continue where another system stopped. It moves back only with `afterRestore`.",
    params: SequenceSetParams,
    result: SequenceSetResult,
    errors: ["SEQUENCE_MISMATCH", "STATE_FULL"],
  },
  "sequence.drop": {
    description:
      "Deletes a sequence if its next number is the given number. The sequence then restarts at 1.",
    params: SequenceDropParams,
    result: SequenceDropResult,
    errors: ["SEQUENCE_MISMATCH"],
  },
  "sequence.dropkeys": {
    description:
      "Deletes the keys of a sequence, and keeps its next number. A repeated key then receives a new number.",
    params: SequenceDropKeysParams,
    result: SequenceDropKeysResult,
    errors: [],
  },
} as const;
