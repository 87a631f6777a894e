/** A follower's write delays neither its committed entries nor, once finished, the next commit. */
import { expect, test, vi } from "vitest";
import { Cluster, type TestNode } from "./cluster.js";

const SYNC_MS = 0.3;

function started() {
  const cluster = new Cluster(["a", "b", "c"], 1);
  cluster.network.setDelay(0.1);
  cluster.syncMs = () => SYNC_MS;
  cluster.startAll();
  const leader = cluster.leader();
  leader.append("first");
  cluster.untilAllHave("first");
  return { cluster, loop: cluster.loop, leader, follower: cluster.followers()[0] as TestNode };
}

test("a follower acknowledges its write without waiting for the end of the iteration", () => {
  const { cluster, loop, leader, follower } = started();
  const index = leader.append("next")?.index;
  cluster.until(() => follower.running.status().lastIndex === index, "the entry to arrive");
  loop.settle();
  expect(leader.running.status().commitIndex).not.toBe(index);
  vi.spyOn(loop, "schedule").mockImplementation(() => {});
  loop.advance(2);
  expect(leader.running.status().commitIndex).toBe(index);
});

test("a follower whose disk stalls applies committed entries at once", () => {
  const { cluster, loop, leader, follower } = started();
  cluster.syncMs = name => (name === follower.name ? 10_000 : SYNC_MS);
  leader.append("next");
  loop.advance(2);
  expect(follower.host.texts).toContain("next");
});
