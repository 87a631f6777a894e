/**
 * Bugs in the handling of a waiting request that was resent and exists on a dead connection too.
 */
import type { Bug } from "./bug.js";

const RETRIERS = { calm: true, workloads: ["retrier", "retrier", "retrier"] } as const;

export const COPIES: readonly Bug[] = [
  {
    name: "an abandoned wait releases the grant of another call",
    file: "dist/replica/features/locks/acquire.js",
    find: "if (abandon && this.isOnlyCopy)",
    replace: "if (abandon)",
    withinSeeds: 5,
    why: "a client of etcd's Lock service keeps working while the next client gets the lock",
    by: /believes it holds/,
    overrides: RETRIERS,
  },
  {
    name: "a cancelled call of etcd's Lock service deletes a key that its retry uses",
    file: "dist/etcd/v3/backend.js",
    find: 'connection.call("kv.delete", params,',
    replace: 'connection.call("kv.delete", { key: params.key },',
    withinSeeds: 1,
    why: "the retry's client keeps working while the next client gets the lock",
    by: /believes it holds/,
    overrides: { scenario: "lateCleanUp" },
  },
  {
    name: "an Unlock that the network has delayed releases the next grant",
    file: "dist/etcd/v3/leave.js",
    find: "if (isRequest)",
    replace: "if (false)",
    withinSeeds: 10,
    why: "a client that locked again with its lease keeps working without the lock",
    by: /believes it holds/,
    overrides: RETRIERS,
  },
  {
    name: "a delayed delete of Go's mutex releases the next grant",
    file: "dist/etcd/v3/recipe.js",
    find: 'isLeaseId(span.key.slice(span.key.lastIndexOf("/") + 1))',
    replace: "false",
    withinSeeds: 10,
    why: "a client that locked again with its session keeps working without the lock",
    by: /believes it holds/,
    overrides: RETRIERS,
  },
  {
    name: "Go's mutex continues with a request without writing its key",
    file: "dist/etcd/v3/recipe.js",
    find: "if (!isRecipe)",
    replace: "if (true)",
    withinSeeds: 20,
    why: "a release that is still on its way to the leader ends the new grant",
    by: /believes it holds/,
    overrides: RETRIERS,
  },
  {
    name: "a dead copy of a resent claim takes the run",
    file: "dist/replica/host/apply/applier.js",
    find: "this.#core.runWaits.executed(claim);",
    replace: ";",
    withinSeeds: 1,
    why: "the run stays claimed by a worker that never received it, and later runs are skipped",
    by: /a resent claim is answered/,
    overrides: { scenario: "resentRunClaim" },
  },
  {
    name: "a dead copy of a resent claim takes the item",
    file: "dist/replica/host/apply/applier.js",
    find: "this.#core.itemWaits.executed(claim);",
    replace: ";",
    withinSeeds: 1,
    why: "the item stays claimed by a worker that never received it",
    by: /a resent claim is answered/,
    overrides: { scenario: "resentItemClaim" },
  },
];
