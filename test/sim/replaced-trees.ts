/**
 * A workload that replaces a tree of keys in one transaction, while a lock is held inside the tree.
 * From format 13 on, the transaction keeps the lock, changes each key at most once, leaves exactly
 * the new keys, and appends to `line/` without a second slash.
 */
import type { TxnOperation } from "holdfast-protocol";
import { SINCE } from "../../src/state/index.js";
import type { SimClient } from "./client.js";
import { pick, resultOf, type Workload } from "./work.js";

/** Enough keys for a deletion to be planned as a run. */
const KEYS = 30;

export const replacedTrees: Workload = async (me, work) => {
  const prefix = `conf/${me.name}/`;
  const { truth, names } = me.cluster;
  while (!work.isOver()) {
    await me.sleep(me.random.below(500));
    const lock = { name: `${prefix}lock`, ttlMs: 10_000, waitMs: 0 };
    const held = await me.plainCall(pick(me, names), { op: "lock.acquire", params: lock }, 5_000);
    resultOf(held, work, ["LOCK_HELD", "LEASE_ENDED"]);

    const keys = Array.from({ length: KEYS }, (_, n) => `${prefix}key/${n}`).filter(
      () => me.random.below(4) > 0,
    );
    const success: TxnOperation[] = [
      { delete: { prefix } },
      ...keys.map((key, at) => ({ put: { key, value: at === 0 ? me.sized("") : "" } })),
      { append: { prefix: `${prefix}line/`, value: "" } },
    ];
    const hasRules = truth.machine.entryFormat >= SINCE.putAfterDelete;
    const call = { op: "kv.txn", params: { success } } as const;
    const outcome = await me.plainCall(pick(me, names), call, 5_000);
    const revision = resultOf(outcome, work, hasRules ? [] : ["INVALID_PARAMETER"])?.["revision"];
    if (!hasRules || typeof revision !== "number") continue;
    checkReplacement(me, prefix, keys, revision);
    work.count("replaced a tree");
  }
};

function checkReplacement(me: SimClient, prefix: string, keys: string[], revision: number): void {
  const { truth } = me.cluster;
  /** The revision of the last put of each key that exists after the transaction. */
  const existing = new Map<string, number>();
  const changed = new Set<string>();
  for (const change of truth.keys.changes) {
    const { key } = change;
    if (change.revision > revision || !key.startsWith(prefix)) continue;
    if (change.kind === "put") existing.set(key, change.revision);
    else existing.delete(key);
    if (change.revision < revision) continue;
    if (key.startsWith(`${prefix}lock/`)) truth.fail(`deleting ${prefix} ended the lock ${key}`);
    if (changed.has(key)) truth.fail(`${key} changed twice at revision ${revision}`);
    changed.add(key);
  }
  const wanted = [...keys, `${prefix}line/${String(revision).padStart(20, "0")}`];
  for (const key of wanted)
    if (existing.get(key) !== revision) truth.fail(`the replacement at ${revision} lacks ${key}`);
  for (const key of existing.keys())
    if (!wanted.includes(key) && !key.startsWith(`${prefix}lock/`))
      truth.fail(`${key} survived the replacement at ${revision}`);
}
