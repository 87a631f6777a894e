/** Bugs in the cluster ID that nodes show to clients. */
import { parseDisaster } from "../disaster/plan.js";
import type { Bug } from "./bug.js";

const SHOWN = "dist/replica/kernel/cluster-id.js";
const QUIET = { plan: "none", single: false, workloads: ["register"] } as const;
const recovery = (first: string) => ({
  disaster: parseDisaster(`first=${first},second=none,format=newest,outage=short,tenants=off`),
});

export const CLUSTER_ID_BUGS: readonly Bug[] = [
  {
    name: "cluster ID: a restore keeps the ID",
    file: "dist/state/machine/system/restore.js",
    find: "state.entryFormat >= SINCE.randomClusterIds",
    replace: "false",
    withinSeeds: 1,
    why: "clients take the restored cluster for the lost cluster",
    by: /of a lost cluster/,
    overrides: recovery("restore"),
  },
  {
    name: "cluster ID: a forced node shows the ID before it has replayed its log",
    file: SHOWN,
    find: "isSoleVoter ? lastIndex : 0",
    replace: "0",
    withinSeeds: 2,
    why: "its state still contains the ID of the lost cluster",
    by: /of a lost cluster/,
    overrides: recovery("force"),
  },
  {
    name: "cluster ID: a node without a state shows the derived ID",
    file: "dist/state/machine/machine.js",
    find: "this.isEmpty || this.#state.clusterId",
    replace: "this.#state.clusterId",
    withinSeeds: 3,
    why: "clients take the final ID for another cluster",
    by: /shows the cluster ID/,
    overrides: { ...QUIET, upgrade: "none" },
  },
  {
    name: "cluster ID: finalizing replaces the ID",
    file: "dist/state/machine/replicated-state.js",
    find: "this.isEmpty && format >=",
    replace: "format >=",
    withinSeeds: 5,
    why: "clients give up their locks after the next restart of a node",
    by: /shows the cluster ID/,
    overrides: { ...QUIET, calm: false, upgrade: "finalized", faults: ["stop"], workMs: 8_000 },
  },
];
