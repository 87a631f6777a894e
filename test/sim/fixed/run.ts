/**
 * Runs a fixed scenario. Its faults and its load are scripted, and its limits are ordinary, so it
 * can check tight bounds on time and size. The seed determines only delays and elections.
 */
import { SimCluster } from "../cluster.js";
import { damagedDiskOf } from "../damage/run.js";
import { type FixedScenario, PLAIN } from "../defaults.js";
import type { Simulation } from "../verdict.js";
import { catchUp } from "./catch-up.js";
import { divergence } from "./divergence.js";
import { expiry } from "./expiry.js";
import { failedSnapshot } from "./failed-snapshot.js";
import { fullState } from "./full-state.js";
import { lateCleanUp } from "./late-clean-up.js";
import { latentDamage } from "./latent-damage.js";
import { outage } from "./outage.js";
import { resentItemClaim, resentRunClaim } from "./resent-claims.js";
import { sharedKey } from "./shared-key.js";
import { shortMemory } from "./short-memory.js";
import { slowDisks } from "./slow-disks.js";
import type { Steps } from "./steps.js";

const SCENARIOS: Readonly<Record<Exclude<FixedScenario, "damagedDisk">, Steps>> = {
  fullState,
  failedSnapshot,
  latentDamage,
  outage,
  catchUp,
  shortMemory,
  resentItemClaim,
  resentRunClaim,
  divergence,
  expiry,
  sharedKey,
  slowDisks,
  lateCleanUp,
};

/** By this time the cluster has a leader and writes the current entry format. */
const STARTED_MS = 3_000;

export function scenarioOf(seed: number, name: FixedScenario): Simulation {
  if (name === "damagedDisk") return damagedDiskOf(seed);
  const { settings, nodes, play } = SCENARIOS[name];
  const cluster = new SimCluster(seed, { ...PLAIN, ...settings }, nodes);
  return {
    world: cluster,
    async play() {
      for (const node of cluster.nodes) node.start();
      await cluster.run(STARTED_MS);
      await play(cluster);
    },
    finish: violation => ({ digest: cluster.digest(), counts: { scenarios: 1 }, violation }),
  };
}
