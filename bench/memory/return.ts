/** The scenario `return`: a follower with a full state catches up from a snapshot under load. */
import { setTimeout as delay } from "node:timers/promises";
import { until } from "../processes.js";
import type { ContainerNode } from "./container-node.js";
import type { Trial } from "./trial.js";

const MAX_SHARE_OF_LIMIT = 0.85;
const POLL_MS = 1_000;
/** The leader keeps its log for a silent follower for less than this time. */
const MIN_OUTAGE_MS = 35_000;

const appliedIndex = async (node: ContainerNode): Promise<number> =>
  (await node.metrics())("holdfast_applied_index");

/** A node keeps the log back to its older snapshot, so the outage must span two snapshots. */
async function untilCompacted(nodes: readonly ContainerNode[], patienceS: number): Promise<void> {
  const compact = async (node: ContainerNode): Promise<void> => {
    let missedFrom = Number.NaN;
    const later = new Set<number>();
    const hasTwo = async (): Promise<boolean> => {
      await delay(POLL_MS);
      const metric = await node.metrics();
      missedFrom ||= metric("holdfast_applied_index");
      const index = metric("holdfast_snapshot_index");
      if (index > missedFrom) later.add(index);
      return later.size >= 2;
    };
    await until(`${node.name} to finish two snapshots`, hasTwo, patienceS);
  };
  await Promise.all([delay(MIN_OUTAGE_MS), ...nodes.map(compact)]);
}

export async function returnFollower(trial: Trial): Promise<void> {
  const { nodes, keyspace, failures, patienceS } = trial;
  await trial.begin();
  keyspace.overwrite();
  // The outage is the second half of the full load, or longer.
  await delay(500 * trial.task.seconds);
  const leader = await trial.leader();
  const away = nodes.find(node => node !== leader) as ContainerNode;
  await away.stop("SIGKILL");
  console.log(`  ${away.name} is stopped until it needs a snapshot`);
  const others = nodes.filter(node => node !== away);
  await Promise.all([delay(500 * trial.task.seconds), untilCompacted(others, patienceS)]);

  keyspace.overwrite(keyspace.fullSpeedMbPerSecond / 2);
  const beganMs = performance.now();
  await away.start(patienceS);
  const isClose = async (): Promise<boolean> => {
    const goal = await appliedIndex(leader);
    await delay(POLL_MS);
    return (await appliedIndex(away)) >= goal;
  };
  await until(`${away.name} to catch up`, isClose, patienceS);
  const seconds = Math.round((performance.now() - beganMs) / 1_000);
  const installed = (await away.metrics())("holdfast_snapshots_installed_total");
  console.log(`  ${away.name} caught up in ${seconds} s; installed snapshots: ${installed}`);
  if (installed === 0)
    failures.push(`${away.name} needed no snapshot, so the outage was too short`);

  await trial.verify();
  for (const { name, peakBytes } of nodes) {
    const share = peakBytes / trial.limitBytes;
    if (share >= MAX_SHARE_OF_LIMIT)
      failures.push(`${name} reached ${Math.round(100 * share)}% of its limit`);
  }
}
