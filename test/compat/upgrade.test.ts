/** A running cluster moves between a release and this version, node by node and under load. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { Release } from "../../scripts/release/history.js";
import { PEER_RELEASES, TOO_OLD_RELEASE } from "../../scripts/test/peer-releases.js";
import { BASE_ENTRY_FORMAT, ENTRY_FORMAT } from "../../src/state/index.js";
import { Holdfast } from "../e2e/cli/holdfast.js";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { PROGRAMS } from "../e2e/harness/programs.js";
import { IS_BRIEF, variations } from "../effort.js";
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
  return { cluster, released };
}

async function startLoad(cluster: Cluster, run = "upgrade") {
  const { client, ...load } = await runClients(cluster, run);
  /** Writes until each of the nodes has written a snapshot that it did not have before. */
  async function takeSnapshots(nodes: readonly Node[]) {
    const before = nodes.map(snapshotsOf);
    await cluster.until("new snapshots", async () => {
      await client.kv.put("padding", "x".repeat(20_000));
      return nodes.every((node, i) => snapshotsOf(node).some(file => !before[i]!.includes(file)));
    });
  }
  /** Starts with the leader, so that each version leads the other and follows it. */
  async function rollTo(program: string, beforeEach = async (_node: Node) => {}) {
    const leader = await cluster.leader();
    for (const node of [leader, ...cluster.others(leader)]) {
      await beforeEach(node);
      expect(await load.stopUnderLoad(node)).toBe(0);
      await Promise.all([load.turns(10), takeSnapshots(cluster.others(node))]);
      node.start(program);
      await cluster.ready();
      await load.turns(10);
    }
  }
  return { takeSnapshots, rollTo, ...load };
}

const holdfast = (node: Node, ...args: string[]) =>
  new Holdfast(args, { endpoints: node.url }).ended;

const finalizeTo = (node: Node, format: number) =>
  holdfast(node, "upgrade", "finalize", "--yes", `--to=${format}`);

const formatOf = async (node: Node) => (await node.post("/v1/cluster/releases", {})).body.format;

const PREVIOUS_FORMAT = PEER_RELEASES.filter(({ format }) => format === ENTRY_FORMAT - 1);

test.each(PREVIOUS_FORMAT)("only finalizing ends the rollback to $version", async release => {
  const { cluster, released } = await startCluster(release);
  const { turns, takeSnapshots, rollTo, stopUnderLoad, stopAndCheck } = await startLoad(cluster);
  let first: Node | undefined;
  await rollTo(PROGRAMS.server, async node => {
    first ??= node;
    // This node still runs the release, and so sees nothing to finalize.
    const { code, err } = await holdfast(node, "upgrade", "finalize");
    if (node === first) expect([code, err]).toEqual([0, ""]);
    else {
      expect(code).toBe(4);
      expect(err).toContain(`${node.name} runs ${release.version}, which is too old`);
    }
  });
  const member = await cluster.follower();
  expect(await finalizeTo(member, release.format)).toMatchObject({ code: 0, err: "" });
  expect(await formatOf(member)).toBe(release.format);

  const [finalized] = await Promise.all([finalizeTo(member, ENTRY_FORMAT), turns(20)]);
  expect(finalized).toMatchObject({ code: 0 });
  expect(await formatOf(member)).toBe(ENTRY_FORMAT);

  // The release meets the new format first in the log, and then in a snapshot.
  for (const node of cluster.others(await cluster.leader())) {
    expect(await stopUnderLoad(node)).toBe(0);
    const [snapshots, logged] = [snapshotsOf(node), node.log().length];
    node.start(released);
    expect(await node.exit).not.toBe(0);
    expect(node.log().slice(logged)).toMatch(/STATE_FORMAT_TOO_NEW.*newer version/);
    expect(snapshotsOf(node)).toEqual(expect.arrayContaining(snapshots));
    node.start();
    await cluster.ready();
    await takeSnapshots(cluster.nodes);
  }
  await stopAndCheck();
});

test.each(PREVIOUS_FORMAT)("--to opens no other format, on $version too", async release => {
  const cluster = await Cluster.plan(1);
  onTestFinished(() => cluster.close());
  const [node] = cluster.nodes as [Node];
  const outcomeOf = async (to: number) => [(await finalizeTo(node, to)).code, await formatOf(node)];

  node.start((await programsOf(release)).server);
  await cluster.ready();
  expect(await outcomeOf(ENTRY_FORMAT)).toEqual([4, BASE_ENTRY_FORMAT]);
  await node.kill();
  node.start(PROGRAMS.server);
  await cluster.ready();
  expect(await outcomeOf(BASE_ENTRY_FORMAT)).toEqual([0, BASE_ENTRY_FORMAT]);
  expect((await finalizeTo(node, ENTRY_FORMAT + 1)).err).toContain(
    `log format ${ENTRY_FORMAT}, not ${ENTRY_FORMAT + 1}`,
  );
  expect(await outcomeOf(ENTRY_FORMAT)).toEqual([0, ENTRY_FORMAT]);
});

async function restartAll(cluster: Cluster, program: string): Promise<void> {
  await Promise.all(cluster.nodes.map(node => node.stop()));
  for (const node of cluster.nodes) node.start(program);
  await cluster.ready();
}

test("a node exits beside older members, and their release still opens its data", async () => {
  const { cluster, released } = await startCluster(TOO_OLD_RELEASE!);
  const node = await cluster.follower();
  await node.post("/v1/kv/put", { key: "k", value: "kept" });
  await node.stop();
  node.start(PROGRAMS.server);
  expect(await node.exit).not.toBe(0);
  expect(node.log()).toMatch(/MEMBER_TOO_OLD.*previous release again/);
  node.start(released);
  await cluster.ready();
  expect((await node.post("/v1/kv/get", { key: "k" })).body.value).toBe("kept");
  expect(await formatOf(node)).toBe(TOO_OLD_RELEASE!.format);

  // The remedy with downtime.
  await restartAll(cluster, PROGRAMS.server);
  await node.post("/v1/kv/put", { key: "k", value: "new" });
  expect(await formatOf(node)).toBe(BASE_ENTRY_FORMAT);
});

test.each(PREVIOUS_FORMAT)("an unfinalized cluster of $version gets its format", async release => {
  const { cluster } = await startCluster(TOO_OLD_RELEASE!);
  const { server: released } = await programsOf(release);
  await restartAll(cluster, released);
  const { rollTo, stopAndCheck, stopUnderLoad } = await startLoad(cluster);

  // The format is the leader's, even if a follower would write a newer format.
  const follower = await cluster.follower();
  expect(await stopUnderLoad(follower)).toBe(0);
  follower.start(PROGRAMS.server);
  await cluster.ready();
  expect(await formatOf(follower)).toBe(TOO_OLD_RELEASE!.format);

  await rollTo(PROGRAMS.server);
  expect(await formatOf(follower)).toBe(release.format);
  if (!IS_BRIEF) await rollTo(released);
  await stopAndCheck();
});

/** Replaces the cluster with a copy that this version has saved and restored. */
async function restore(cluster: Cluster): Promise<void> {
  const [first] = cluster.nodes as [Node];
  const file = join(cluster.directory, "saved.backup");
  expect(await holdfast(first, "backup", "save", file)).toMatchObject({ code: 0 });
  await Promise.all(cluster.nodes.map(node => node.kill()));
  for (const node of cluster.nodes) {
    node.empty();
    const member = [`--name=${node.name}`, `--data-dir=${node.dataDirectory}`];
    const flags = [...member, `--initial-cluster=${node.initialCluster}`, "--quiet-time=0"];
    expect(await holdfast(node, "backup", "restore", file, ...flags)).toMatchObject({ code: 0 });
    node.start();
  }
  await cluster.ready();
}

/** Leaves out what the running clients change: the revision, and the lists of all objects. */
function unaffectedByLoad(reads: readonly Asked[]): Asked[] {
  return reads
    .filter(({ path, body }) => !/^(lease|lock|queue)\/list$/.test(path) && body.prefix !== "")
    .map(({ answer: { revision: _, ...answer } = {}, ...read }) => ({ ...read, answer }));
}

test.each(variations(PEER_RELEASES))(
  "a complete upgrade from $version can be rolled back",
  async release => {
    const { cluster, released } = await startCluster(release);
    const upgrading = await startLoad(cluster);
    let upgraded = 0;
    await upgrading.rollTo(PROGRAMS.server, async node => {
      if (upgraded++ !== 1 || release.format === ENTRY_FORMAT) return;
      // This node still runs the release, so the command must notice the upgraded member.
      const { err } = await holdfast(node, "upgrade", "finalize", "--yes");
      expect(err).toContain(`${node.name} runs ${release.version}, which is too old`);
    });
    await upgrading.stopAndCheck();
    await restore(cluster);

    const { takeSnapshots, rollTo, stopAndCheck } = await startLoad(cluster, "rollback");
    const recorder = recorderFor(cluster.endpoints[0]!);
    const content = await writeEverything(recorder, () => takeSnapshots(cluster.nodes));
    const reads = unaffectedByLoad(await withResponses(recorder, content.reads));
    await rollTo(released);

    for (const node of cluster.nodes) await expectSameResponses(node, reads);
    await stopAndCheck();
  },
);
