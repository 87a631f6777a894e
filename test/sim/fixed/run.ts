/**
 * Runs a fixed scenario. Its faults and its load are scripted, and its limits are ordinary, so it
 * can check tight bounds on time and size. The seed determines only delays and elections.
 */
import { SimCluster } from "../cluster.js";
import { takeHits } from "../coverage.js";
import { type FixedScenario, PLAIN } from "../defaults.js";
import type { RunOptions } from "../run.js";
import { type Broken, brokenBy, cpuMsSince, type Verdict } from "../verdict.js";
import { ENOUGH } from "../world.js";
import { failedSnapshot } from "./failed-snapshot.js";
import { fullState } from "./full-state.js";
import { outage } from "./outage.js";
import { resentItemClaim, resentRunClaim } from "./resent-claims.js";
import type { Steps } from "./steps.js";

const SCENARIOS: Readonly<Record<FixedScenario, Steps>> = {
  fullState,
  failedSnapshot,
  outage,
  resentItemClaim,
  resentRunClaim,
};

/** By this time the cluster has a leader and writes the current entry format. */
const STARTED_MS = 3_000;

export async function runFixedScenario(
  seed: number,
  name: FixedScenario,
  { untilMs, onNote }: RunOptions,
): Promise<Verdict> {
  const started = process.cpuUsage();
  const { settings, nodes, play } = SCENARIOS[name];
  const cluster = new SimCluster(seed, { ...PLAIN, ...settings }, nodes);
  if (untilMs !== undefined) cluster.endsAtMs = untilMs;
  cluster.onNote = onNote ?? null;
  let violation: Broken | null = null;
  try {
    for (const node of cluster.nodes) node.start();
    await cluster.run(STARTED_MS);
    await play(cluster);
  } catch (error) {
    const context = `at ${cluster.nowMs} ms\n${cluster.notes.slice(-60).join("\n")}`;
    if (error !== ENOUGH) violation = brokenBy(error, context);
  }
  return {
    seed,
    digest: cluster.digest(),
    events: cluster.events,
    simulatedMs: cluster.nowMs,
    cpuMs: cpuMsSince(started),
    counts: { "fixed scenarios": 1 },
    sometimes: takeHits(),
    violation,
  };
}
