/** A running cluster moves between a release and this version, node by node and under load. */
import { readdirSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import type { Release } from "../../scripts/release/history.js";
import { PREVIOUS_FORMAT, SAME_FORMAT } from "../../scripts/test/peer-releases.js";
import { BackupDecoder } from "../../src/base/backup-format.js";
import { nodeBytes, nodeChecksum } from "../../src/server/ports/index.js";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT, SnapshotLoader } from "../../src/state/index.js";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { PROGRAMS } from "../e2e/harness/programs.js";
import { SMALL_SNAPSHOTS, withResponses, writeEverything } from "./everything.js";
import { type Asked, expectSameResponses } from "./recorded.js";
import { recorderFor } from "./recorder.js";
import { programsOf } from "./released.js";
import { runClients } from "./running-clients.js";

const snapshotsOf = (node: Node) =>
  readdirSync(node.dataDirectory).filter(file => /^snapshot-.*(?<!\.tmp)$/.test(file));

async function startCluster(release: Release) {
  const { server: released } = await programsOf(release);
  // The snapshots are so frequent that a restarted node may receive one from another version.
  const cluster = await Cluster.plan(3, [SMALL_SNAPSHOTS]);
  onTestFinished(() => cluster.close());
  for (const node of cluster.nodes) node.start(released);
  await cluster.ready();
  const { client, ...load } = await runClients(cluster);
  /** Writes until each of the nodes has written a snapshot that it did not have before. */
  async function takeSnapshots(nodes: readonly Node[]) {
    const before = nodes.map(snapshotsOf);
    await cluster.until("new snapshots", async () => {
      await client.kv.put("padding", "x".repeat(20_000));
      return nodes.every((node, i) => snapshotsOf(node).some(file => !before[i]!.includes(file)));
    });
  }
  return { cluster, released, takeSnapshots, ...load };
}

/** The format of the newest log entry that the node has applied, read from a backup. */
async function entryFormat(node: Node): Promise<number> {
  const response = await fetch(`${node.url}/v1/backup`);
  expect(response.status).toBe(200);
  const loader = new SnapshotLoader(nodeBytes);
  const decoder = new BackupDecoder(nodeBytes, nodeChecksum, part => void loader.add(part));
  decoder.add(new Uint8Array(await response.arrayBuffer()));
  return loader.finish().entryFormat;
}

test.each(PREVIOUS_FORMAT)("a rolling upgrade from $version loses nothing", async release => {
  const { cluster, released, turns, takeSnapshots, stopUnderLoad, stopAndCheck } =
    await startCluster(release);
  await turns(20);

  // It leads nodes of the release, and follows one of them after its restart.
  const first = await cluster.leader();
  const [second, third] = cluster.others(first);
  for (const node of [first, second!]) {
    expect(await stopUnderLoad(node)).toBe(0);
    await turns(10);
    await takeSnapshots(cluster.others(node));
    node.start();
    await cluster.ready();
    await turns(20);
    if (node !== first) continue;
    // Nodes can go back to the release as long as one member still runs it.
    expect(await stopUnderLoad(node)).toBe(0);
    node.start(released);
    await cluster.ready();
    await turns(10);
    expect(await stopUnderLoad(node)).toBe(0);
    node.start();
    await cluster.ready();
  }
  // The last one restarts once more with the old version, together with two upgraded ones.
  expect(await stopUnderLoad(third!)).toBe(0);
  await turns(20);
  await takeSnapshots(cluster.others(third!));
  third!.start(released);
  await cluster.ready();
  await turns(20);
  // Nothing was written that this one could not read.
  expect(await entryFormat(first)).toBe(BASE_ENTRY_FORMAT);
  expect(await stopUnderLoad(third!)).toBe(0);
  third!.start();
  await cluster.ready();
  await turns(20);
  const isNew = async () => (await entryFormat(first)) === ENTRY_FORMAT;
  await cluster.until("all members are known to read the newest format", isNew);

  await stopAndCheck();
});

/** Leaves out what the running clients change: the revision, and the lists of all objects. */
function unaffectedByLoad(reads: readonly Asked[]): Asked[] {
  return reads
    .filter(({ path, body }) => !/^(lease|lock|queue)\/list$/.test(path) && body.prefix !== "")
    .map(({ answer: { revision: _, ...answer } = {}, ...read }) => ({ ...read, answer }));
}

test.each(SAME_FORMAT)("a complete upgrade from $version can be rolled back", async release => {
  const { cluster, released, turns, takeSnapshots, stopUnderLoad, stopAndCheck } =
    await startCluster(release);

  /** Starts with the leader, so that each version leads the other and follows it. */
  async function rollTo(program: string, whileStopped: (node: Node) => Promise<unknown>) {
    const leader = await cluster.leader();
    for (const node of [leader, ...cluster.others(leader)]) {
      expect(await stopUnderLoad(node)).toBe(0);
      await whileStopped(node);
      node.start(program);
      await cluster.ready();
      await turns(10);
    }
  }

  await turns(10);
  await rollTo(PROGRAMS.server, node =>
    Promise.all([turns(10), takeSnapshots(cluster.others(node))]),
  );
  const recorder = recorderFor(cluster.endpoints[0]!);
  const content = await writeEverything(recorder, () => takeSnapshots(cluster.nodes));
  const reads = unaffectedByLoad(await withResponses(recorder, content.reads));
  await rollTo(released, node => takeSnapshots(cluster.others(node)));

  for (const node of cluster.nodes) await expectSameResponses(node, reads);
  await stopAndCheck();
});
