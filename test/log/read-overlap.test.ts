/** How long reads take between distant nodes, and how many messages they need. */
import { describe, expect, test, vi } from "vitest";
import { ReadOverlap } from "../../src/log/read-overlap.js";
import { Raft } from "../../src/raft/index.js";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";
import { Cluster, type TestNode } from "./cluster.js";

const TRIP_MS = 40;

function distant(size: number): Cluster {
  const cluster = new Cluster(["a", "b", "c", "d", "e"].slice(0, size), 1);
  cluster.startAll();
  cluster.append("one");
  cluster.untilAllHave("one");
  cluster.network.setDelay(TRIP_MS / 2);
  return cluster;
}

type Request = (node: TestNode, done: (succeeded: boolean) => void) => void;
const read: Request = (node, done) => node.running.barrier(done);
const confirm: Request = (node, done) => node.running.confirmLeadership(at => done(at !== null));

/** Makes one request in each millisecond, and returns the longest duration in round trips. */
function slowest(cluster: Cluster, node: TestNode, request: Request, count: number): number {
  const tookMs: number[] = [];
  for (let made = 0; made < count; made++) {
    const beganMs = cluster.loop.monotonicMs();
    request(node, succeeded => {
      expect(succeeded).toBe(true);
      tookMs.push(cluster.loop.monotonicMs() - beganMs);
    });
    cluster.advance(1);
  }
  cluster.until(() => tookMs.length === count, "all answers");
  return Math.max(...tookMs) / TRIP_MS;
}

// The last of three requests has no successor whose arrival would end its wait.
describe.each([3, 300])("with %i requests a millisecond apart", count => {
  test.each([
    ["a read on the leader of three", 3, "leader", read, 1.1],
    ["a read on a follower of three", 3, "follower", read, 1.1],
    ["a read on a follower of five", 5, "follower", read, 2.2],
    ["a confirmation of leadership", 3, "leader", confirm, 1.1],
  ])("%s waits for no earlier round trip", (_, size, role, request, trips) => {
    const cluster = distant(size);
    const node = role === "leader" ? cluster.leader() : (cluster.followers()[0] as TestNode);
    for (let again = 0; again < 3; again++)
      expect(slowest(cluster, node, request, count)).toBeLessThanOrEqual(trips);
  });
});

test("overlapping rounds begin at most every 3 ms", ({ onTestFinished }) => {
  const overlaps = vi.spyOn(Raft.prototype, "overlapReads");
  onTestFinished(() => overlaps.mockRestore());
  const cluster = distant(3);
  slowest(cluster, cluster.leader(), read, 300);
  expect(overlaps.mock.calls.length).toBeGreaterThan(90);
  expect(overlaps.mock.calls.length).toBeLessThanOrEqual(101);
});

test("a stopped node is not woken for a waiting read", () => {
  const [loop, wake] = [new VirtualEventLoop(), vi.fn()];
  const overlap = new ReadOverlap(loop, { mayOverlapReads: true, overlapReads: () => {} }, wake);
  overlap.pace();
  overlap.pace();
  overlap.stop();
  loop.advance(10);
  expect(wake).not.toHaveBeenCalled();
});
