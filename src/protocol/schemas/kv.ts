/** The operations on the keyspace, except transactions. */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  bytes,
  Consistency,
  count,
  flag,
  HeldBy,
  Key,
  KeyRecord,
  Lease,
  ListedRecord,
  Prefix,
  Revision,
  record,
  ToEnd,
  Value,
} from "./fields.js";
import { GUARDED, LEASED, SIZED } from "./operation-errors.js";
import { optionalSpanRule, putRule, spanRule } from "./rules.js";

const conditions = {
  prevExist: Type.Optional(flag("true: only if the key exists; false: only if it does not.")),
  prevRevision: Type.Optional(
    count("Only if the key's modRevision is this; 0: only if it does not exist."),
  ),
  prevValue: Type.Optional(bytes("Only if the key's value is this.", LIMITS.valueBytes)),
  heldBy: Type.Optional(HeldBy),
};

/** For puts, also in transactions. */
export const kept = {
  keepValue: Type.Optional(flag("Instead of `value`: the key must exist, and its value stays.")),
  keepLease: Type.Optional(
    flag("Instead of `lease` and `ttlMs`: the key must exist, and its lease stays."),
  ),
};

export const KvPutParams = record({
  key: Key,
  value: Type.Optional(Value),
  lease: Type.Optional(Lease),
  ttlMs: Type.Optional(
    count(
      "Instead of `lease`: the key is deleted after this time. A later put replaces this setting.",
      LIMITS.ttlMinMs,
      LIMITS.leaseTtlMaxMs,
    ),
  ),
  ...kept,
  ...conditions,
  prev: Type.Optional(flag("Return the previous record.")),
});
export const KvPutResult = record({
  key: Key,
  revision: Revision,
  created: flag("Whether the key did not exist before."),
  lease: Type.Optional(Lease),
  prev: Type.Optional(KeyRecord),
});

export const KvAppendParams = record({
  prefix: bytes(
    "The new key is this, a slash, and its create revision in 20 digits.",
    LIMITS.nameBytes,
  ),
  value: Value,
  lease: Type.Optional(Lease),
  heldBy: Type.Optional(HeldBy),
});
export const KvAppendResult = record({ key: Key, revision: Revision });

export const KvGetParams = record({
  key: Key,
  revision: Type.Optional(Revision),
  consistency: Type.Optional(Consistency),
});
export const KvGetResult = KeyRecord;

/** One of `prefix`, and `key` alone or with `rangeEnd` or `toEnd`; without them, all keys. */
const keySpan = {
  key: Type.Optional(Key),
  rangeEnd: Type.Optional(bytes("With `key`: the keys from `key` up to and without this one.")),
  toEnd: Type.Optional(ToEnd),
  prefix: Type.Optional(Prefix),
};

export const KvRangeParams = record({
  ...keySpan,
  limit: Type.Optional(
    count(
      "The maximum number of records, default 1000; a response may end earlier, with `more`.",
      1,
      LIMITS.rangeRecords,
    ),
  ),
  after: Type.Optional(bytes("Begin after this key, in the requested order; for paging.")),
  order: Type.Optional(Type.Union([Type.Literal("ascend"), Type.Literal("descend")])),
  sortBy: Type.Optional(
    Type.Union(
      [
        Type.Literal("key"),
        Type.Literal("value"),
        Type.Literal("version"),
        Type.Literal("createRevision"),
        Type.Literal("modRevision"),
      ],
      {
        description:
          "By anything but the key, as with bounds on revisions, the range may hold 100,000 records.",
      },
    ),
  ),
  keysOnly: Type.Optional(flag("Leave the values out.")),
  countOnly: Type.Optional(flag("Only count.")),
  countAll: Type.Optional(flag("Let `count` ignore the bounds on revisions.")),
  whole: Type.Optional(
    flag("Fail (`RESULT_TOO_LARGE`) if the response would end before the range and the limit."),
  ),
  revision: Type.Optional(count("Read the past: the keyspace as it was at this revision.", 1)),
  minCreateRevision: Type.Optional(Revision),
  maxCreateRevision: Type.Optional(Revision),
  minModRevision: Type.Optional(Revision),
  maxModRevision: Type.Optional(Revision),
  consistency: Type.Optional(Consistency),
});
export const KvRangeResult = record({
  records: Type.Array(ListedRecord),
  count: count("All keys in the range, whatever the limit."),
  more: flag("Whether the answer ends before the range does."),
  revision: Revision,
});

export const KvCompactParams = record({
  revision: count("The first revision that can still be read and watched.", 1),
});
export const KvCompactResult = record({ revision: Revision });

export const KvDeleteParams = record({
  ...keySpan,
  ...conditions,
  prev: Type.Optional(flag("Return the deleted records.")),
});
export const KvDeleteResult = record({
  deleted: count("How many keys were deleted."),
  revision: Revision,
  prev: Type.Optional(Type.Array(KeyRecord)),
});

export const KV_OPERATIONS = {
  "kv.put": {
    description: "Writes a key, if the conditions hold.",
    params: KvPutParams,
    rule: putRule,
    result: KvPutResult,
    errors: [
      "CONDITION_FAILED",
      "NO_SUCH_KEY",
      "ENTRY_PROTECTED",
      "RESERVED_NAME",
      "NOT_CLAIMED",
      ...SIZED,
      ...LEASED,
      ...GUARDED,
    ],
  },
  "kv.append": {
    description: "Creates the next sequenced key below a prefix.",
    params: KvAppendParams,
    result: KvAppendResult,
    errors: ["NOT_CLAIMED", ...SIZED, ...LEASED, ...GUARDED],
  },
  "kv.get": {
    description: "Reads one key.",
    params: KvGetParams,
    result: KvGetResult,
    errors: ["NO_SUCH_KEY", "HISTORY_GONE", "REVISION_IN_FUTURE", "KEY_TOO_LARGE"],
  },
  "kv.range": {
    description: "Lists the keys of a range, in order.",
    params: KvRangeParams,
    rule: optionalSpanRule,
    result: KvRangeResult,
    errors: ["HISTORY_GONE", "REVISION_IN_FUTURE", "KEY_TOO_LARGE", "RESULT_TOO_LARGE"],
  },
  "kv.delete": {
    description: "Deletes a key or a range, if the conditions hold.",
    params: KvDeleteParams,
    rule: spanRule,
    result: KvDeleteResult,
    errors: [
      "CONDITION_FAILED",
      "NOT_CLAIMED",
      "TOO_MANY_KEYS",
      "KEY_TOO_LARGE",
      "RESULT_TOO_LARGE",
      ...GUARDED,
    ],
  },
  "kv.compact": {
    description: "Drops the history before a revision, which can then be neither read nor watched.",
    params: KvCompactParams,
    result: KvCompactResult,
    errors: ["HISTORY_GONE", "REVISION_IN_FUTURE"],
  },
} as const;
