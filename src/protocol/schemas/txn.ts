/**
 * Transactions, which are a superset of etcd's transactions. If all comparisons are true, `success`
 * is executed, and otherwise `failure` is executed. The whole transaction runs at one revision, and
 * a branch may contain nested transactions. The types are written by hand, because they are
 * recursive.
 */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import type { Compare, TxnOperation, TxnParams, TxnResult, TxnStepResult } from "../txn.js";
import {
  bytes,
  ClaimToken,
  Consistency,
  count,
  flag,
  HeldBy,
  Key,
  Lease,
  marked,
  Prefix,
  QueueName,
  RangeEnd,
  Revision,
  record,
  ToEnd,
  text,
  Value,
} from "./fields.js";
import {
  AppendedKey,
  KvDeleteResult,
  KvPutResult,
  KvRangeParams,
  KvRangeResult,
  kept,
  Locks,
} from "./kv.js";
import { GUARDED, LEASED, SIZED } from "./operation-errors.js";
import { QueueAckResult, QueuePushParams, QueuePushResult } from "./queue.js";
import { txnRule } from "./rules.js";
import { SequenceNextParams, SequenceNextResult } from "./sequence.js";

const span = {
  key: Type.Optional(Key),
  rangeEnd: Type.Optional(RangeEnd),
  toEnd: Type.Optional(ToEnd),
  prefix: Type.Optional(Prefix),
};
const op = Type.Union([
  Type.Literal("="),
  Type.Literal("!="),
  Type.Literal("<"),
  Type.Literal(">"),
]);

/** A comparison of the field that `target` names. An absent key compares as 0 or "". */
const compareNumber = record({
  ...span,
  target: Type.Union([
    Type.Literal("version"),
    Type.Literal("createRevision"),
    Type.Literal("modRevision"),
  ]),
  op,
  to: count("The number to compare with. A key that does not exist compares as 0."),
});
const compareValue = record({ ...span, target: Type.Literal("value"), op, value: Value });
const compareLease = record({
  ...span,
  target: Type.Literal("lease"),
  op,
  lease: Type.Union([Lease, Type.Literal("0")], { description: 'A lease, or "0" for none.' }),
});

const comparison = Type.Union([compareNumber, compareValue, compareLease], {
  description:
    "For a range, the comparison must hold for every key. An empty range is treated as one key that does not exist.",
});

const ttl = {
  ttlMs: Type.Optional(
    count(
      "Delete the key after this time. Use instead of `lease`.",
      LIMITS.ttlMinMs,
      LIMITS.leaseTtlMaxMs,
    ),
  ),
};

const putStep = record({
  put: record({
    key: Key,
    value: Type.Optional(Value),
    lease: Type.Optional(Lease),
    ...ttl,
    directory: Type.Optional(
      flag(
        "When the key's lease ends, also delete up to 100,000 keys that have this key as a prefix.",
      ),
    ),
    cause: Type.Optional(
      Type.Union(
        [
          Type.Literal("set"),
          Type.Literal("create"),
          Type.Literal("update"),
          Type.Literal("compareAndSwap"),
          Type.Literal("refresh"),
        ],
        { description: "The etcd v2 action that is reported to watchers." },
      ),
    ),
    ...kept,
    prev: Type.Optional(flag("Return the previous record.")),
  }),
});
const appendStep = record({
  append: record({
    prefix: marked(
      "directory",
      bytes("The prefix of the sequenced key, as in `kv.append`.", LIMITS.nameBytes),
    ),
    value: Value,
    lease: Type.Optional(Lease),
    ...ttl,
    sequence: Type.Optional(
      marked(
        "name",
        text(
          "End the key with the next number of this sequence, as 16 digits, instead of with its revision.",
        ),
      ),
    ),
  }),
});
const deleteStep = record({
  delete: record({
    ...span,
    locks: Type.Optional(Locks),
    prev: Type.Optional(flag("Return the deleted records.")),
  }),
});
const {
  consistency: _consistency,
  markLocks: _markLocks,
  ...rangeProperties
} = KvRangeParams.properties;
const rangeStep = record({ range: record(rangeProperties) });

const pushStep = record({ push: QueuePushParams });
const ackStep = record({ ack: record({ name: QueueName, token: ClaimToken }) });
const drawStep = record({ draw: SequenceNextParams });

const branch = Type.Array(Type.Ref("Step"), { maxItems: LIMITS.txnOperations });
const nested = record({
  compare: Type.Optional(Type.Array(comparison, { maxItems: LIMITS.txnCompares })),
  success: Type.Optional(branch),
  failure: Type.Optional(branch),
});
const step = Type.Union([
  putStep,
  appendStep,
  deleteStep,
  rangeStep,
  record({ txn: Type.Ref("Txn") }),
  pushStep,
  ackStep,
  drawStep,
]);
const top = record({
  ...nested.properties,
  heldBy: Type.Optional(HeldBy),
  consistency: Type.Optional(Consistency),
});

export const KvTxnParams = Type.Unsafe<TxnParams>(
  Type.Cyclic({ Step: step, Txn: nested, Top: top }, "Top"),
);

const stepResult = Type.Union([
  record({ put: KvPutResult }),
  record({
    append: record({
      ...AppendedKey.properties,
      number: Type.Optional(count("With `sequence`, the number at the end of the key.", 1)),
    }),
  }),
  record({ delete: KvDeleteResult }),
  record({ range: KvRangeResult }),
  record({ txn: Type.Ref("TxnResult") }),
  record({ push: QueuePushResult }),
  record({ ack: QueueAckResult }),
  record({ draw: SequenceNextResult }),
]);
const result = record({
  succeeded: flag("Whether the comparisons held."),
  revision: Revision,
  results: Type.Array(Type.Ref("StepResult"), {
    description: "One result for each step of the executed branch.",
  }),
});
export const KvTxnResult = Type.Unsafe<TxnResult>(
  Type.Cyclic({ StepResult: stepResult, TxnResult: result }, "TxnResult"),
);

export type { Compare, TxnOperation, TxnParams, TxnResult, TxnStepResult };

export const TXN_OPERATIONS = {
  "kv.txn": {
    description: "Compares, then executes one of two branches, all at one revision.",
    params: KvTxnParams,
    rule: txnRule,
    result: KvTxnResult,
    errors: [
      "CONDITION_FAILED",
      "NOT_CLAIMED",
      "QUEUE_FULL",
      "NO_SUCH_KEY",
      "ENTRY_PROTECTED",
      "RESERVED_NAME",
      "RULE_MISMATCH",
      "ONE_ENTRY_PER_LINE",
      "TOO_MANY_KEYS",
      "HISTORY_GONE",
      "REVISION_IN_FUTURE",
      "RESULT_TOO_LARGE",
      ...SIZED,
      ...LEASED,
      ...GUARDED,
    ],
  },
} as const;
