/** A node that starts alone has what was committed before, without a leader that tells it. */
import { expect, test } from "vitest";
import { Cluster, type TestNode } from "./cluster.js";

const NAMES = ["a", "b", "c"];
const texts = Array.from({ length: 20 }, (_, at) => `entry ${at}`);

/** A cluster that has committed `texts`, and was quiet for a second. */
function quietCluster(): Cluster {
  const cluster = new Cluster(NAMES);
  cluster.startAll();
  for (const text of texts) cluster.append(text);
  cluster.untilAllHave(texts.at(-1) ?? "");
  cluster.advance(1_000);
  return cluster;
}

function startAlone(cluster: Cluster, node: TestNode): void {
  node.start();
  let seen: readonly string[] | null = null;
  cluster.until(() => {
    if (node.started !== null) seen ??= node.host.texts;
    return seen !== null;
  }, `${node.name} has started`);
  expect(seen).toEqual(texts);
}

test("after a power failure of all, each lone survivor has everything when it has started", () => {
  for (const name of NAMES) {
    const cluster = quietCluster();
    for (const node of cluster.nodes) node.crash();
    startAlone(cluster, cluster.node(name));
  }
});

test("a host can have the commit index stored without waiting for a quiet log", () => {
  const cluster = new Cluster(NAMES);
  cluster.startAll();
  for (const text of texts) cluster.append(text);
  cluster.untilAllHave(texts.at(-1) ?? "");
  const leader = cluster.leader();
  leader.running.storeCommitIndex?.();
  cluster.advance(50);
  for (const node of cluster.nodes) node.crash();
  startAlone(cluster, leader);
});

test("what was not committed is not applied", () => {
  const cluster = quietCluster();
  const leader = cluster.leader();
  for (const node of cluster.followers()) node.kill();
  expect(leader.append("on one node only")).not.toBeNull();
  cluster.advance(2_000);
  leader.crash();
  startAlone(cluster, leader);
  expect(leader.running.status().lastIndex).toBeGreaterThan(leader.running.status().commitIndex);
  cluster.startAll();
  cluster.append("later");
  cluster.untilAllHave("later");
  cluster.assertAgreement();
});

test("the commit index is not written again and again while nothing happens", () => {
  const cluster = quietCluster();
  let syncs = 0;
  cluster.syncMs = () => {
    syncs += 1;
    return 1;
  };
  cluster.advance(60_000);
  expect(syncs).toBe(0);
});
