/**
 * The scenario `restart`: a node that is stopped under load starts in the memory that it ran in.
 */
import { setTimeout as delay } from "node:timers/promises";
import { type ContainerNode, MIB } from "./container-node.js";
import type { Trial } from "./trial.js";

const MAX_START_RATIO = 1.1;
const POLL_MS = 100;
/** A log is longest just before a snapshot finishes, so the record itself is easily missed. */
const NEARLY = 0.9;
const STOPS = [
  { signal: "SIGKILL", moment: "at random" },
  { signal: "SIGKILL", moment: "with the longest log" },
  { signal: "SIGTERM", moment: "at random" },
  { signal: "SIGTERM", moment: "with the longest log" },
] as const;

/** Returns the log since the snapshot in bytes, or in entries if the build lacks that gauge. */
async function logLength(node: ContainerNode): Promise<number> {
  const metric = await node.metrics();
  const bytes = metric("holdfast_log_bytes_since_snapshot");
  if (!Number.isNaN(bytes)) return bytes;
  return metric("holdfast_applied_index") - metric("holdfast_snapshot_index") || 0;
}

/** Watches for `forMs` or until a log reaches `goal`, and returns the node with the longest log. */
async function watchLogs(nodes: readonly ContainerNode[], forMs: number, goal = Infinity) {
  const endMs = performance.now() + forMs;
  for (let record = 0; ; await delay(POLL_MS)) {
    const lengths = await Promise.all(nodes.map(logLength));
    const longest = Math.max(...lengths);
    record = Math.max(record, longest);
    if (longest >= goal || performance.now() >= endMs)
      return { record, node: nodes[lengths.indexOf(longest)] as ContainerNode };
  }
}

export async function restart(trial: Trial): Promise<void> {
  const { nodes, keyspace, random, failures } = trial;
  const halfMs = 500 * trial.task.seconds;
  await trial.begin();
  for (const { signal, moment } of STOPS) {
    keyspace.overwrite();
    let node = nodes[random.below(nodes.length)] as ContainerNode;
    if (moment === "at random") await delay(halfMs / 2 + random.below(halfMs));
    else {
      const { record } = await watchLogs(nodes, halfMs);
      ({ node } = await watchLogs(nodes, halfMs, NEARLY * record));
    }
    // The writers stop too, so that the start is measured without a catch-up.
    await Promise.all([node.stop(signal), keyspace.stop()]);
    const { runningPeakBytes } = node;
    await node.start(trial.patienceS);
    const ratio = node.startPeakBytes / runningPeakBytes;
    const text =
      `after ${signal} ${moment}, ${node.name} started in ` +
      `${Math.round(node.startPeakBytes / MIB)} MiB, ${ratio.toFixed(2)} times its running peak`;
    if (ratio > MAX_START_RATIO) failures.push(text);
    else console.log(`  ${text}`);
    await trial.verify([node]);
  }
}
