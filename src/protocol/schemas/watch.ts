/**
 * Watching the keyspace: a response when the watch has started, then events until it is cancelled.
 */

import * as Type from "typebox";
import { bytes, count, flag, Key, Prefix, Revision, record, ToEnd } from "./fields.js";
import { WATCHED } from "./operation-errors.js";
import { spanRule } from "./rules.js";

export const WatchStartParams = record({
  key: Type.Optional(Key),
  rangeEnd: Type.Optional(bytes("With `key`: up to and without this one.")),
  toEnd: Type.Optional(ToEnd),
  prefix: Type.Optional(Prefix),
  from: Type.Optional(count("The first revision to report, inclusive; 0 or absent: from now on.")),
  prev: Type.Optional(
    flag(
      "Include the record before each change; at most 4 MiB of former values for each revision.",
    ),
  ),
  keysOnly: Type.Optional(flag("Leave the values out.")),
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
    description: "Pushes the changes of a key or range, from a revision on.",
    params: WatchStartParams,
    rule: spanRule,
    result: WatchStartResult,
    errors: WATCHED,
  },
} as const;
