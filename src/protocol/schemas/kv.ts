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
  marked,
  Prefix,
  RangeEnd,
  Revision,
  record,
  ToEnd,
  Value,
} from "./fields.js";
import { GUARDED, LEASED, SIZED } from "./operation-errors.js";
import { deleteRule, expiring, putRule, rangeRule } from "./rules.js";

const conditions = {
  prevExist: Type.Optional(flag("If true, the key must exist. If false, the key must not exist.")),
  prevRevision: Type.Optional(
    count("The key's modRevision must equal this number. 0 means that the key must not exist."),
  ),
  prevValue: Type.Optional(
    bytes("The key's current value must equal this value.", LIMITS.valueBytes),
  ),
  heldBy: Type.Optional(HeldBy),
};

/** Options shared by `kv.put` and the puts in transactions. */
export const kept = {
  keepValue: Type.Optional(
    flag("Keep the current value instead of setting `value`. The key must exist."),
  ),
  keepLease: Type.Optional(
    flag("Keep the current lease instead of setting `lease` or `ttlMs`. The key must exist."),
  ),
};

export const KvPutParams = record({
  key: Key,
  value: Type.Optional(Value),
  lease: Type.Optional(Lease),
  ttlMs: Type.Optional(
    count(
      "Delete the key after this time. Use instead of `lease`. A later put replaces this setting.",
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
  prefix: marked(
    "directory",
    bytes(
      "The new key consists of this prefix, a slash, and its create revision as 20 digits. Trailing slashes are ignored, and are rejected with `lease`.",
      LIMITS.nameBytes,
    ),
  ),
  value: Value,
  lease: Type.Optional(Lease),
  ttlMs: Type.Optional(
    count(
      "Delete the key after this time, unless the returned lease is renewed. Use instead of `lease`.",
      LIMITS.ttlMinMs,
      LIMITS.leaseTtlMaxMs,
    ),
  ),
  heldBy: Type.Optional(HeldBy),
});
export const AppendedKey = record({ key: Key, revision: Revision });
export const KvAppendResult = record({ ...AppendedKey.properties, lease: Type.Optional(Lease) });

export const KvGetParams = record({
  key: Key,
  revision: Type.Optional(Revision),
  consistency: Type.Optional(Consistency),
});
export const KvGetResult = KeyRecord;

/** Either `prefix`, or `key` with an optional `rangeEnd` or `toEnd`. The default is all keys. */
const keySpan = {
  key: Type.Optional(Key),
  rangeEnd: Type.Optional(RangeEnd),
  toEnd: Type.Optional(ToEnd),
  prefix: Type.Optional(Prefix),
};

export const KvRangeParams = record({
  ...keySpan,
  limit: Type.Optional(
    count(
      "The maximum number of records; default 10000. A response may contain fewer records and set `more`.",
      1,
      LIMITS.rangeRecords,
    ),
  ),
  after: Type.Optional(
    marked("bound", bytes("Start after this key, in the requested order. Used for pagination.")),
  ),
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
          "When sorting by anything other than the key, or filtering by revision, the range may contain at most 100,000 records.",
      },
    ),
  ),
  keysOnly: Type.Optional(flag("Omit the values.")),
  countOnly: Type.Optional(flag("Return only the count.")),
  countAll: Type.Optional(flag("Ignore the revision filters when computing `count`.")),
  whole: Type.Optional(
    flag(
      "Fail with `RESULT_TOO_LARGE` instead of truncating the response before the end of the range or the limit.",
    ),
  ),
  revision: Type.Optional(count("Read the keyspace as it was at this revision.", 1)),
  minCreateRevision: Type.Optional(Revision),
  maxCreateRevision: Type.Optional(Revision),
  minModRevision: Type.Optional(Revision),
  maxModRevision: Type.Optional(Revision),
  markLocks: Type.Optional(
    flag("Set `lock` in the records of lock requests, and `directory` in directories."),
  ),
  consistency: Type.Optional(Consistency),
});
export const KvRangeResult = record({
  records: Type.Array(ListedRecord),
  count: count("The number of keys in the range, regardless of the limit."),
  more: flag("Whether the range contains more records than were returned."),
  revision: Revision,
});

export const KvCompactParams = record({
  revision: count("The first revision that can still be read and watched.", 1),
});
export const KvCompactResult = record({ revision: Revision });

/** Shared by `kv.delete` and the deletes in transactions. */
export const Locks = flag(
  "With a prefix or a range, also delete the keys of locks, elections and job runs. Their holders lose them.",
);

export const KvDeleteParams = record({
  ...keySpan,
  locks: Type.Optional(Locks),
  ...conditions,
  prev: Type.Optional(flag("Return the deleted records.")),
});
export const KvDeleteResult = record({
  deleted: count("How many keys were deleted."),
  revision: Revision,
  prev: Type.Optional(Type.Array(KeyRecord)),
  lockKeysKept: Type.Optional(count("How many keys of locks were not deleted, if any.", 1)),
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
      "RULE_MISMATCH",
      "NOT_CLAIMED",
      ...SIZED,
      ...LEASED,
      ...GUARDED,
    ],
  },
  "kv.append": {
    description: "Creates the next sequenced key below a prefix.",
    params: KvAppendParams,
    rule: expiring,
    result: KvAppendResult,
    errors: ["NOT_CLAIMED", "RULE_MISMATCH", ...SIZED, ...LEASED, ...GUARDED],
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
    rule: rangeRule,
    result: KvRangeResult,
    errors: ["HISTORY_GONE", "REVISION_IN_FUTURE", "KEY_TOO_LARGE", "RESULT_TOO_LARGE"],
  },
  "kv.delete": {
    description: "Deletes a key, or a range except its locks, if the conditions hold.",
    params: KvDeleteParams,
    rule: deleteRule,
    result: KvDeleteResult,
    errors: [
      "CONDITION_FAILED",
      "NOT_CLAIMED",
      "TOO_MANY_KEYS",
      "STATE_FULL",
      "KEY_TOO_LARGE",
      "RESULT_TOO_LARGE",
      ...GUARDED,
    ],
  },
  "kv.compact": {
    description:
      "Discards the history before a revision. Earlier revisions can no longer be read or watched.",
    params: KvCompactParams,
    result: KvCompactResult,
    needsRoot: "it discards the history of the whole cluster",
    errors: ["HISTORY_GONE", "REVISION_IN_FUTURE"],
  },
} as const;
