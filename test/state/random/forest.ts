/**
 * A random log of nested directories, with locks and lock delays below them. It depends only on the
 * seed, not on any state, so every release can be given the same commands. `released.test.ts`
 * holds the states that a release reached with it, so the commands of a seed must not change.
 */
import type { Command, StateLimits, TxnStep } from "../../../src/state/index.js";
import { Dice } from "./dice.js";

/** So small that most deletions reach a limit and continue in later entries. */
export const FOREST_LIMITS: Partial<StateLimits> = { maxKeysPerLease: 4, maxKeysPerCommand: 24 };

const txn = (...success: TxnStep[]): Command => ({
  kind: "kv.txn",
  compare: [],
  success,
  failure: [],
});

/** Returns the commands of each entry. */
export function forest(seed: number, entries: number): Command[][] {
  const dice = new Dice(seed);
  let leases = 0;
  const ownLease = () => ({ id: (++leases).toString(16), ttlMs: 60_000 });
  const lease = () => Math.max(1, leases - dice.below(8)).toString(16);
  const path = () => `t/${dice.some(3, () => dice.one("a/", "a/", "b/")).join("")}`;
  const name = () => `${path()}${dice.one("0", "l", "m")}`;
  const put = (): TxnStep => ({ op: "put", key: `${path()}${dice.below(9)}`, value: "" });
  const directory = (): TxnStep => ({
    op: "put",
    key: path(),
    value: "",
    lease: lease(),
    isDirectory: true,
  });
  const lockSpan = () => {
    const lock = name();
    return { from: `${lock}/`, to: `${lock}0` };
  };
  const acquire = (): Command => ({
    kind: "lock.acquire",
    name: name(),
    lease: ownLease(),
    wait: true,
  });
  const building = [
    acquire,
    acquire,
    () => txn(directory()),
    () => txn(directory()),
    () => txn(put(), put(), put()),
    (): Command => ({ kind: "lock.configure", name: name(), lockDelayMs: 30_000 }),
  ];
  const ending: (() => Command)[] = [
    () => ({ kind: "lease.expire", leases: [lease()], asOfIndex: Number.MAX_SAFE_INTEGER }),
    () => ({ kind: "lease.revoke", lease: lease() }),
    () => ({ kind: "kv.delete", span: lockSpan() }),
    () => txn(put(), { op: "delete", span: lockSpan() }, put()),
  ];
  const command = () => dice.one(...(dice.in(8) ? ending : building))();
  return Array.from({ length: entries }, () => dice.some(12, command));
}
