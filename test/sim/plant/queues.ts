/** Bugs in work queues. */
import type { Bug } from "./bug.js";

const WORKERS = { workloads: Array(6).fill("worker") } as const;
const PACED = { workloads: Array(3).fill("paced") } as const;
const STATE = "dist/state/work-queue";

export const QUEUES: readonly Bug[] = [
  {
    name: "the time of an item is turned into a delay",
    file: `${STATE}/plan.js`,
    find: "atMs: atMs > wallTimeMs ? atMs : 0,",
    replace: "atMs: 0, ...(atMs > wallTimeMs ? { dueMs: clusterTimeMs + atMs - wallTimeMs } : {}),",
    withinSeeds: 40,
    why: "an item is claimed before its time if the leader's clock is set back",
    by: /ms early/,
    overrides: PACED,
  },
  {
    name: "the window of a rate limit is fixed",
    file: `${STATE}/rate.js`,
    find: "queue.recentClaims.filter(batch => expiryMs(queue, batch) > nowMs)",
    replace: "queue.recentClaims.filter((_, __, all) => expiryMs(queue, all[0]) > nowMs)",
    withinSeeds: 5,
    why: "up to twice the limit is claimed across the boundary of two windows",
    by: /exceed the rate limit/,
    overrides: PACED,
  },
  {
    name: "acknowledgements are accepted with any token",
    file: `${STATE}/work-queues.js`,
    find: "const item = this.#claims.get(token);",
    replace:
      'let item = this.#claims.get(token); this.seen ??= new Map(); if (item !== undefined) this.seen.set(token, item.id); else this.items.scan("", null, (_, one) => { if (one.token > 0 && one.id === this.seen.get(token)) item = one; return item === undefined; });',
    withinSeeds: 5,
    why: "a worker that was too late ends the work of another",
    overrides: WORKERS,
  },
  {
    name: "a failed item does not block its group",
    file: `${STATE}/changes.js`,
    find: "workQueues.put(queue, item, waiting);",
    replace: "workQueues.put(queue, item, waiting); leaveGroup(state, queue, item);",
    withinSeeds: 5,
    why: "the next item of a group is processed before one that is retried",
    by: /of one group|was claimed before/,
    overrides: WORKERS,
  },
  {
    name: "items of an ended lease are not returned",
    file: "dist/state/kv/write.js",
    find: "if (state.workQueues.countClaims(id) > 0)",
    replace: 'if (cause !== "expired" && state.workQueues.countClaims(id) > 0)',
    withinSeeds: 10,
    why: "a dead worker's items are never processed",
    overrides: WORKERS,
  },
  {
    name: "the number of the next claim is not in snapshots",
    file: "dist/state/work-queue/snapshot.js",
    find: 'workQueues.counter = from.count("counter");',
    replace: 'workQueues.counter = from.count("counter") >> 1;',
    withinSeeds: 20,
    why: "a restored node assigns tokens again",
    overrides: { ...WORKERS, settings: { snapshotAfterBytes: 3_000, tailBytes: 2_000 } },
  },
  {
    name: "a number belongs to the attempt, not to the item",
    file: `${STATE}/plan.js`,
    find: "this.#numbers.get(token) ?? item.numbers;",
    replace: "this.#numbers.get(token) ?? [];",
    withinSeeds: 5,
    why: "a number is lost with each worker that dies, and the series has a gap",
    overrides: WORKERS,
  },
  {
    name: "a transaction that is refused ends its items all the same",
    file: "dist/state/kv/txn.js",
    find: "if (failed !== null)",
    replace: "if (failed !== null && runToEnd(run.commit()) === undefined)",
    withinSeeds: 5,
    why: "an item is gone, and its result was never written",
    overrides: WORKERS,
  },
  {
    name: "a write is guarded by a claim that has ended",
    file: "dist/state/kv/check.js",
    find: "return isClaimed ? null :",
    replace: "return true ? null :",
    withinSeeds: 20,
    why: "a worker that was too late overwrites what another has done",
    by: /under claim/,
    overrides: WORKERS,
  },
  {
    name: "waiting workers are not notified of new items",
    file: "dist/replica/apply/applier.js",
    find: "this.#core.itemWaits.changed(queue);",
    replace: "",
    withinSeeds: 30,
    why: "items remain queued while workers wait",
    // With faults the workers would retry.
    overrides: { ...WORKERS, calm: true },
  },
];
