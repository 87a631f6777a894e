/** A running cluster of the last release becomes one of this version, node by node, under load. */
import { connect } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { BackupDecoder } from "../../src/base/backup-format.js";
import { nodeBytes, nodeChecksum } from "../../src/server/ports/index.js";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT, SnapshotLoader } from "../../src/state/index.js";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { PATIENT, Workers } from "../e2e/harness/workers.js";
import { releasedServer } from "./released.js";
import { TracedPushes } from "./traced-pushes.js";

let cluster: Cluster;
let released = "";

beforeAll(async () => {
  released = await releasedServer();
  // So small that a restarted node may get a snapshot of another version.
  cluster = await Cluster.plan(3, ["--snapshot-after-bytes=65536"]);
  for (const node of cluster.nodes) node.start(released);
  await cluster.ready();
});
afterAll(() => cluster?.close());

/** The format of the newest log entry that the node has applied, read from a backup. */
async function entryFormat(node: Node): Promise<number> {
  const response = await fetch(`${node.url}/v1/backup`);
  expect(response.status).toBe(200);
  const loader = new SnapshotLoader(nodeBytes);
  const decoder = new BackupDecoder(nodeBytes, nodeChecksum, part => void loader.add(part));
  decoder.add(new Uint8Array(await response.arrayBuffer()));
  return loader.finish().entryFormat;
}

test("an upgrade node by node, the leader first, loses nothing", async () => {
  const client = connect(cluster.endpoints, PATIENT);
  const held = await client.lock("held/throughout").acquire();
  const workers = new Workers({
    endpoints: cluster.endpoints,
    clients: 3,
    workersPerClient: 2,
    locks: 3,
    run: "upgrade",
  });
  workers.start();
  const pushes = new TracedPushes(cluster.endpoints);
  const turns = (count: number) => {
    const goal = workers.holds.count + count;
    return cluster.until(`${count} more turns`, () => workers.holds.count >= goal);
  };
  await turns(20);

  // It leads nodes of the last release, and follows one of them after its restart.
  const first = await cluster.leader();
  const [second, third] = cluster.others(first);
  for (const node of [first, second!]) {
    expect(await node.stop()).toBe(0);
    await turns(10);
    node.start();
    await cluster.ready();
    await turns(20);
    if (node !== first) continue;
    // Nodes can go back to the release as long as one member still runs it.
    expect(await node.stop()).toBe(0);
    node.start(released);
    await cluster.ready();
    await turns(10);
    expect(await node.stop()).toBe(0);
    node.start();
    await cluster.ready();
  }
  // The last one restarts once more with the old version, together with two upgraded ones.
  expect(await third!.stop()).toBe(0);
  await turns(20);
  third!.start(released);
  await cluster.ready();
  await turns(20);
  // Nothing was written that this one could not read.
  expect(await entryFormat(first)).toBe(BASE_ENTRY_FORMAT);
  expect(await third!.stop()).toBe(0);
  third!.start();
  await cluster.ready();
  await turns(20);
  const isNew = async () => (await entryFormat(first)) === ENTRY_FORMAT;
  await cluster.until("all members are known to read the newest format", isNew);

  await pushes.stopAndCheck();
  expect(held.signal.aborted).toBe(false);
  await held.release();
  await workers.stop();
  expect(workers.failures).toEqual([]);
  expect(workers.lost).toEqual([]);
  expect(workers.holds.contradictions()).toEqual([]);
  expect(workers.acknowledged.missingFrom(await workers.stored())).toEqual([]);

  await client.close();
});
