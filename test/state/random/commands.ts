/**
 * Random commands of all kinds, which mostly meet what is there. A kind that is missing here does
 * not compile.
 */
import type { Command, GuardRef, KeySpan } from "../../../src/state/index.js";
import { accessChange } from "./access-changes.js";
import { type LockCommand, lockCommands, type Recipes } from "./lock-commands.js";
import { queueCommands } from "./queue-commands.js";
import { transaction } from "./steps.js";
import type { Subjects } from "./subjects.js";

type OtherCommand = Exclude<
  Command,
  LockCommand | { readonly kind: `queue.${string}` | `sequence.${string}` }
>;

export function commandsOf(of: Subjects, hasGroups: boolean): () => Command {
  const recipes: Recipes<Command> = {
    ...otherCommands(of),
    ...lockCommands(of, hasGroups),
    ...queueCommands(of),
  };
  const all = Object.values(recipes) as (readonly [number, () => Command])[];
  const total = all.reduce((sum, [weight]) => sum + weight, 0);
  return () => {
    let at = of.dice.below(total);
    const chosen = all.find(([weight]) => {
      at -= weight;
      return at < 0;
    });
    if (chosen === undefined) throw new Error("the weights add up to the total");
    return chosen[1]();
  };
}

function otherCommands(of: Subjects): Recipes<OtherCommand> {
  const { dice } = of;
  /** With a directory on a lease that exists: what is below ends with it. */
  const directory = (): OtherCommand & { readonly kind: "kv.txn" } => {
    const put = { op: "put", key: of.directory(), value: "", lease: of.lease() } as const;
    return { kind: "kv.txn", compare: [], success: [{ ...put, isDirectory: true }], failure: [] };
  };
  return {
    "kv.put": [
      8,
      () => ({
        kind: "kv.put",
        key: of.key(),
        value: of.value(),
        ...dice.maybe(2, () => ({ lease: of.anyLease() })),
        ...dice.maybe(10, () => ({ heldBy: dice.one<GuardRef>(of.grant(), of.claim()) })),
        ...dice.maybe(10, () => ({ prevRevision: dice.one(0, of.recent()) })),
      }),
    ],
    "kv.append": [
      2,
      () => ({
        kind: "kv.append",
        prefix: of.name(),
        value: of.value(),
        ...dice.maybe(2, () => ({ lease: of.lease() })),
      }),
    ],
    "kv.delete": [
      6,
      () => ({
        kind: "kv.delete",
        span: dice.one<KeySpan>(of.span(), { from: "", to: null }),
        ...dice.maybe(5, () => ({ skipsLocks: true })),
        ...dice.maybe(5, () => ({ prev: true })),
        ...dice.maybe(10, () => ({ prevValue: of.value() })),
      }),
    ],
    "kv.txn": [24, () => (!dice.in(3) ? directory() : { kind: "kv.txn", ...transaction(of) })],
    "kv.compact": [1, () => ({ kind: "kv.compact", revision: of.recent() })],
    "lease.grant": [
      4,
      () => ({
        kind: "lease.grant",
        lease: dice.one("1", "2", "3", "4"),
        ttlMs: 5_000,
        ...of.shown(),
      }),
    ],
    "lease.revoke": [2, () => ({ kind: "lease.revoke", lease: of.lease() })],
    "lease.expire": [
      3,
      () => ({
        kind: "lease.expire",
        leases: [...new Set([of.lease(), of.lease(), of.lease()])],
        asOfIndex: Number.MAX_SAFE_INTEGER,
      }),
    ],
    "access.change": [4, () => ({ kind: "access.change", change: accessChange(of) })],
    "system.configure": [
      1,
      () => ({
        kind: "system.configure",
        historyRevisions: dice.one(12, 50, 100_000),
        ...dice.maybe(3, () => ({ historyBytes: 1_000_000, maxStateBytes: 1_000_000 })),
      }),
    ],
    "system.restore": [
      1,
      () => ({
        kind: "system.restore",
        quietMs: dice.one(1_000, 20_000),
        keepsSequences: dice.in(2),
        ...dice.maybe(2, () => ({ coversLeases: true })),
      }),
    ],
  };
}
