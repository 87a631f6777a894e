/**
 * Watches on the keyspace. A watch responds once it has started, and then sends events until it is
 * cancelled.
 */

import * as Type from "typebox";
import { count, flag, Key, Prefix, RangeEnd, Revision, record, ToEnd } from "./fields.js";
import { WATCHED } from "./operation-errors.js";
import { spanRule } from "./rules.js";

export const WatchStartParams = record({
  key: Type.Optional(Key),
  rangeEnd: Type.Optional(RangeEnd),
  toEnd: Type.Optional(ToEnd),
  prefix: Type.Optional(Prefix),
  from: Type.Optional(
    count(
      "The first revision to report, inclusive. If 0 or omitted, only future changes are reported.",
    ),
  ),
  prev: Type.Optional(
    flag(
      "Include the previous record with each change, up to 4 MiB of previous values per revision.",
    ),
  ),
  keysOnly: Type.Optional(flag("Omit the values.")),
  kinds: Type.Optional(
    Type.Array(Type.Union([Type.Literal("put"), Type.Literal("delete")]), {
      minItems: 1,
      maxItems: 2,
      description: "Only these kinds of change.",
    }),
  ),
});
export const WatchStartResult = record({
  revision: Revision,
});

export const WATCH_OPERATIONS = {
  "watch.start": {
    description: "Streams the changes to a key or range, starting at a revision.",
    params: WatchStartParams,
    rule: spanRule,
    result: WatchStartResult,
    errors: WATCHED,
  },
} as const;
