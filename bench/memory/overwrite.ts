/** The scenario `overwrite`: snapshots must finish while a full state is overwritten. */
import { setTimeout as delay } from "node:timers/promises";
import { directoryBytes } from "../catch-up/sample.js";
import { MIB } from "./container-node.js";
import type { Trial } from "./trial.js";

const SAMPLE_MS = 250;

export async function overwrite(trial: Trial): Promise<void> {
  const { nodes, keyspace, failures, task } = trial;
  const snapshotsWritten = () =>
    Promise.all(
      nodes.map(async node => (await node.metrics())("holdfast_snapshots_written_total")),
    );
  await trial.begin();
  const before = await snapshotsWritten();
  keyspace.overwrite();
  let diskBytes = 0;
  for (const endMs = performance.now() + 1_000 * task.seconds; performance.now() < endMs; ) {
    await delay(SAMPLE_MS);
    diskBytes = Math.max(diskBytes, ...nodes.map(node => directoryBytes(node.dataDirectory)));
  }
  // A snapshot that finishes only after the load has stopped does not count.
  const finished = (await snapshotsWritten()).map((count, n) => count - (before[n] as number));

  for (const [n, node] of nodes.entries()) {
    const aborted = node.log().split("the snapshot was aborted").length - 1;
    if (aborted > 0) failures.push(`${node.name} aborted ${aborted} of its snapshots`);
    if (Number.isNaN(finished[n])) failures.push(`${node.name} did not report its metrics`);
    if (finished[n] === 0) failures.push(`${node.name} finished no snapshot`);
  }
  const allowedBytes = 4 * trial.stateBytes + 1024 * MIB;
  const disk = `${Math.round(diskBytes / MIB)} of ${Math.round(allowedBytes / MIB)} MiB`;
  console.log(`  finished snapshots: ${finished.join(", ")}; largest data directory: ${disk}`);
  if (diskBytes > allowedBytes) failures.push(`a data directory reached ${disk}`);
  await trial.verify();
}
