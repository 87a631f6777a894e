/** A member whose cluster has lost its majority for good goes on alone, with all that it has. */
import { beforeEach, expect, test } from "vitest";
import { Cluster, type TestNode } from "./cluster.js";

let cluster: Cluster;

beforeEach(() => {
  cluster = new Cluster(["a", "b", "c"]);
  cluster.startAll();
  cluster.append("before");
  cluster.untilAllHave("before");
});

const forced = { forceNewCluster: new TextEncoder().encode("restored") };
const alone = (node: TestNode): boolean => node.running.leadership().serving;

test("it has what was acknowledged and what was not committed yet, and then what the state gets", () => {
  const leader = cluster.leader();
  for (const node of cluster.nodes) if (node !== leader) node.kill();
  expect(leader.append("only here")).not.toBeNull();
  cluster.advance(100);
  leader.kill();
  leader.start(forced);
  cluster.until(() => alone(leader), "it leads");
  expect(leader.host.texts).toEqual(["before", "only here", "restored"]);
  expect(leader.running.members().map(({ name }) => name)).toEqual([leader.name]);
  expect(leader.notes.join()).toContain("forced a new single-node cluster and removed");

  // The flag was left where it was: nothing happens again.
  leader.kill();
  leader.start(forced);
  cluster.until(() => alone(leader), "it leads again");
  expect(leader.host.texts).toEqual(["before", "only here", "restored"]);
});

test("removed members learn that when they come back, and stop", () => {
  const [survivor, ...lost] = cluster.nodes as [TestNode, ...TestNode[]];
  for (const node of cluster.nodes) node.kill();
  survivor.start(forced);
  cluster.until(() => alone(survivor), "it leads");
  for (const node of lost) node.start();
  const failures = () =>
    lost.flatMap(({ host, started }) => [...host.failures, started?.failure ?? []].flat());
  cluster.until(() => failures().length === lost.length, "both stop");
  expect(failures().map(({ code }) => code)).toEqual(["MEMBER_REMOVED", "MEMBER_REMOVED"]);
});

test("an empty directory is refused, and stays empty", () => {
  const [node] = cluster.nodes as [TestNode];
  node.kill();
  node.wipe();
  node.start(forced);
  cluster.until(() => node.started !== null, "an answer");
  expect(node.started?.failure).toMatchObject({ code: "CONFIGURATION" });
  node.kill();
  node.start();
  cluster.until(() => node.started !== null, "an answer");
  expect(node.started?.failure?.code).not.toBe("CONFIGURATION");
});
