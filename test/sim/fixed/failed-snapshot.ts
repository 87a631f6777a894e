/**
 * A snapshot fails for lack of space while a client keeps writing. The log grows until the retry,
 * and must be within its usual bound again soon after that.
 */
import type { DiskOperation } from "../../../src/testing/memory-disk.js";
import { excessLogOf } from "../leaks.js";
import { clientOf, type Steps, within } from "./steps.js";

const VALUE = "x".repeat(8_000);
const WRITE_EVERY_MS = 100;
/** The log since the older snapshot is kept, so it shrinks only with the second snapshot. */
const TWO_SNAPSHOTS_MS = 2_000;

export const failedSnapshot: Steps = {
  nodes: 1,
  settings: { snapshotAfterBytes: 40_000, segmentKiB: 16, historyRevisions: 1 },
  async play(cluster) {
    const node = cluster.node("n1");
    const client = clientOf(cluster, "writer");
    const writeFor = async (ms: number): Promise<void> => {
      for (const endMs = cluster.nowMs + ms; cluster.nowMs < endMs; ) {
        await within(cluster, WRITE_EVERY_MS, "a write succeeds", client.kv.put("key", VALUE));
        await cluster.run(WRITE_EVERY_MS);
      }
    };
    await writeFor(TWO_SNAPSHOTS_MS);
    const isFull = ({ kind, path }: DiskOperation) => {
      if (kind !== "create" || !path.includes("snapshot")) return null;
      // The node retries at once after it has removed its older snapshot.
      const snapshots = node.disk.present.paths().filter(name => name.includes("snapshot"));
      if (snapshots.length < 2) node.disk.faults.delete(isFull);
      return "FULL";
    };
    node.disk.faults.add(isFull);
    await writeFor(node.limits.replicaLimits.snapshotRetryMs ?? 0);
    if (excessLogOf(node) === null)
      cluster.truth.fail("the log has not grown, so no snapshot has failed", "bound");
    await writeFor(TWO_SNAPSHOTS_MS);
    const excess = excessLogOf(node);
    if (excess !== null)
      cluster.truth.fail(`the log stays long after a failed snapshot (${excess})`, "bound");
  },
};
