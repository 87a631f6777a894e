/** Members whose directories were made from a state: they begin with it, together or not at all. */
import { expect, test } from "vitest";
import { randomStream } from "../../src/base/random.js";
import { restoreDirectory } from "../../src/log/index.js";
import { nodeBytes, nodeChecksum } from "../../src/server/ports/index.js";
import { Cluster, type TestNode } from "./cluster.js";

const INDEX = 100;
/** Of a node that has not opened its directory. */
const NOBODY = "0".repeat(16);
const NAMES = ["a", "b", "c"];

type Result = Parameters<Parameters<typeof restoreDirectory>[2]>[0];
const succeeded = (result: Result): void => expect(result).toHaveProperty("clusterId");

/** Begins to make the node's directory; true when that is done. `state` is also in the token. */
function restore(node: TestNode, state: string, ended = succeeded): () => boolean {
  const { loop, seed } = node.cluster;
  const text = JSON.stringify([{ index: INDEX, term: 1, text: state }]);
  const slices = [new TextEncoder().encode(text)];
  let isDone = false;
  restoreDirectory(
    {
      disk: node.disk.mount(),
      directory: "/data",
      clock: loop,
      bytes: nodeBytes,
      checksum: nodeChecksum,
      random: randomStream(seed, `restore/${node.name}`),
      name: node.name,
      initialCluster: NAMES.map(name => ({ name, peerUrls: [`http://${name}:2380`] })),
      token: `token ${state}`,
    },
    { index: INDEX, next: () => slices.shift() ?? null },
    result => {
      ended(result);
      isDone = true;
    },
  );
  return () => isDone;
}

test("all begin with the state, when each of them has been up", () => {
  const cluster = new Cluster(NAMES);
  const [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode];
  for (const node of cluster.nodes) cluster.until(restore(node, "old"), "it is restored");
  a.start();
  b.start();
  cluster.advance(5_000);
  expect(cluster.serving()).toBeNull();
  expect(a.running.status().waitingFor).toContain("a connection with c");
  c.start();
  cluster.append("new");
  cluster.untilAllHave("new");
  for (const { host } of cluster.nodes) expect(host.texts).toEqual(["old", "new"]);
  expect(cluster.leader().running.status().commitIndex).toBeGreaterThan(INDEX);
  cluster.assertAgreement();
});

test("members that were given different states form no cluster", () => {
  const cluster = new Cluster(NAMES);
  for (const node of cluster.nodes)
    cluster.until(restore(node, node.name === "c" ? "other" : "old"), "it is restored");
  cluster.startAll();
  const refused = () =>
    cluster.nodes.flatMap(({ host, started }) =>
      [...host.failures, started?.failure ?? null].map(failure => failure?.code),
    );
  cluster.until(() => refused().includes("CLUSTER_MISMATCH"), "one is refused");
  cluster.advance(5_000);
  expect(cluster.serving()).toBeNull();
});

test("a restore that was interrupted leaves no member without the state, whenever that happens", () => {
  const whole = new Cluster(NAMES).node("c");
  whole.cluster.until(restore(whole, "old"), "it is restored");
  whole.start();
  whole.cluster.until(() => whole.host.restores === 1, "it has the state");
  const { clusterId } = whole.running.status();

  let interrupted = 0;
  for (let operations = 1; ; operations++) {
    const cluster = new Cluster(NAMES, operations);
    const node = cluster.node("c");
    const { disk } = node;
    let left = operations;
    disk.fault = ({ kind, path }) => {
      // Of the hundred writes that fill a segment with zeros, one is like the other.
      if (!(kind.startsWith("write") && path.includes("segment"))) left -= 1;
      return null;
    };
    const isDone = restore(node, "old");
    cluster.until(() => isDone() || left <= 0, "it ends");
    if (isDone()) break;
    disk.crash();
    disk.fault = () => null;
    interrupted += 1;
    node.start();
    cluster.until(() => node.started !== null || node.running.status().clusterId !== NOBODY, "it");
    cluster.advance(100);
    const isMember = node.running.status().clusterId === clusterId;
    expect([operations, isMember]).toEqual([operations, node.host.texts.includes("old")]);
  }
  expect(interrupted).toBeGreaterThan(10);
});

test("a directory that is not empty is refused, and what an interrupted restore left is named", () => {
  const cluster = new Cluster(NAMES);
  const { disk } = cluster.node("c");
  let hasBegun = false;
  disk.fault = ({ path }) => {
    hasBegun ||= path.includes("snapshot-");
    return null;
  };
  restore(cluster.node("c"), "old");
  cluster.until(() => hasBegun, "it writes the state");
  disk.crash();
  disk.fault = () => null;
  cluster.until(restore(cluster.node("a"), "old"), "it is restored");
  const onto = (name: string, message: string) => {
    const expected = expect.objectContaining({ message: expect.stringContaining(message) });
    const isDone = restore(cluster.node(name), "old", result => expect(result).toEqual(expected));
    cluster.until(isDone, "it is refused");
  };
  onto("c", "contains the remains of an interrupted restore; delete the directory first");
  onto("a", "already contains a node's data; choose an empty directory");
});
