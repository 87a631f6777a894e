/** Random commands with the conditions, comparisons and options that the examples omit. */
import type {
  Command,
  Compare,
  Conditions,
  GuardRef,
  RangeQuery,
  Txn,
  TxnStep,
} from "../../../src/state/index.js";
import { transaction } from "../random/steps.js";
import type { Subjects } from "../random/subjects.js";

function compare({ dice, span, recent, lease, grant }: Subjects): Compare {
  const common = { span: span(), op: dice.one("=", "!=", "<", ">") } as const;
  return dice.one<Compare>(
    { ...common, target: "version", to: dice.below(3) },
    { ...common, target: dice.one("createRevision", "modRevision"), to: dice.one(0, recent()) },
    { ...common, target: "value", to: dice.one("", "x") },
    { ...common, target: "lease", to: dice.one("", lease()) },
    { target: "heldBy", grant: grant(), op: dice.one("=", "!=") },
  );
}

function query({ dice, span, key, recent }: Subjects): RangeQuery {
  const option = () =>
    dice.one<Partial<RangeQuery>>(
      { limit: dice.below(4) },
      { limit: 1, sortBy: "createRevision", descending: dice.in(2) },
      { after: key() },
      { descending: true },
      { sortBy: dice.one("key", "value", "version", "createRevision", "modRevision") },
      { [dice.one("keysOnly", "countOnly", "whole", "countAll")]: true },
      { [dice.one("minCreateRevision", "maxCreateRevision")]: recent() },
      { [dice.one("minModRevision", "maxModRevision")]: recent() },
      { revision: recent() },
    );
  return Object.assign({ span: span() }, ...dice.some(4, option));
}

function txn(of: Subjects): Txn {
  const { dice } = of;
  const step = (): TxnStep[] =>
    dice.one<() => TxnStep[]>(
      () => [{ op: "range", query: query(of) }],
      () => [{ op: "range", query: query(of) }],
      () => [{ op: "put", key: of.key(), value: of.value() }],
      () => transaction(of).success.slice(0, 1),
      () => (dice.in(3) ? [{ op: "txn", txn: txn(of) }] : [{ op: "delete", span: of.span() }]),
    )();
  const success = dice.some(4, step).flat();
  return { compare: dice.some(1, () => compare(of)), success, failure: step() };
}

export function keyCommand(of: Subjects): Command {
  const { dice } = of;
  const guard = dice.maybe(6, () => ({ heldBy: dice.one<GuardRef>(of.grant(), of.claim()) }));
  const condition = dice.one<Conditions>(
    guard,
    guard,
    { prevExist: dice.in(2) },
    { prevRevision: dice.one(0, of.recent()) },
    { prevValue: dice.one("", "x") },
  );
  const options = { ...condition, prev: dice.in(3) };
  const name = of.name();
  const lease = of.lease();
  const kept = dice.one({}, { lease: of.anyLease() }, { keepLease: true }, { keepValue: true });
  if (dice.in(2)) return { kind: "kv.txn", ...txn(of), ...guard };
  return dice.one<Command>(
    { kind: "kv.put", key: of.key(), value: dice.one("", "x"), ...options, ...kept },
    { kind: "kv.put", key: `${name}/${lease}`, value: "", lease },
    { kind: "kv.append", prefix: name, value: "", ...guard },
    { kind: "kv.delete", span: { key: of.key() }, ...options },
  );
}
