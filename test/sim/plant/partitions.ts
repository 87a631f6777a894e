/** Bugs in the division of partitions among workers. */
import type { Bug } from "./bug.js";

const FLEET = { workloads: ["shard", "shard", "shard"], operator: false } as const;
const CALM = { ...FLEET, calm: true } as const;

export const PARTITION_BUGS: readonly Bug[] = [
  {
    name: "partitions stay assigned to a lease that has ended",
    file: "dist/state/features/partitions/leave.js",
    find: "for (const name of state.partitions.joinedBy(lease))\n        leaveSet(state, name, lease);",
    replace: "",
    withinSeeds: 8,
    why: "the partitions of a crashed worker never run again",
    by: /unbalanced partitions/,
    overrides: { ...FLEET, calm: false },
  },
  {
    name: "partitions are not planned after the settling time",
    file: "dist/replica/features/partitions/planner.js",
    find: "this.#due.set(name, settledMs)",
    replace: "this.#unsettled.delete(name)",
    withinSeeds: 3,
    why: "a new worker gets nothing until another worker leaves",
    by: /unbalanced partitions/,
    overrides: CALM,
  },
  {
    name: "partitions are released before their functions return",
    file: "clients/typescript/dist/core/partition/partition-worker.js",
    find: "held.handOver(reason, this.#settings.graceMs);",
    replace:
      '{ held.handOver(reason, this.#settings.graceMs); this.#context.request("lock.release", { key: held.key }, {}, asIs).catch(() => {}); }',
    withinSeeds: 3,
    why: "the next owner starts while the former owner is still working",
    by: /believes it holds/,
    overrides: CALM,
  },
  {
    name: "partitions are released when their functions are stuck",
    file: "clients/typescript/dist/core/partition/partition-worker.js",
    find: "const fail = () =>",
    replace: "held.abandon(); const fail = () =>",
    withinSeeds: 4,
    why: "the next owner starts beside a slow function",
    by: /believes it holds/,
    overrides: CALM,
  },
  {
    name: "a worker that fails revokes the lease of its stuck partitions",
    file: "clients/typescript/dist/core/partition/partition-worker.js",
    find: "this.#onIdle = () => void close();",
    replace: 'context.request("lease.revoke", { lease: member?.lease }, {}, asIs).catch(() => {});',
    withinSeeds: 6,
    why: "the next owner starts beside a slow function",
    by: /believes it holds/,
    overrides: CALM,
  },
];
