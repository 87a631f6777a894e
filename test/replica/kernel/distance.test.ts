/** The estimate of a commit's duration in an idle cluster. */
import { expect, test } from "vitest";
import { nodeId } from "../../../src/base/ids.js";
import { Distance, type DistancePorts } from "../../../src/replica/kernel/clock/distance.js";
import { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";

/** Node 1 measures nodes 2 and 3, which vote, and the standby 4. Null is a node that is down. */
function measuring(
  leader: number,
  two: number | null,
  three: number,
  syncsMs: (number | null)[] = [0, 0, 0],
) {
  const loop = new VirtualEventLoop();
  const roundTripsMs = [0, 0, two, three, 100];
  let probes = 0;
  const distance = new Distance({
    log: {
      members: () => [1, 2, 3, 4].map(id => ({ id, role: id === 4 ? "learner" : "voter" })),
      leadership: () => ({ leader }),
      status: () => ({ syncMs: syncsMs[0] }),
    },
    rpc: {
      serve() {},
      call(id: number, _method: unknown, request: string, done: (reply: unknown) => void) {
        if (request === "now") probes++;
        const ms = roundTripsMs[id] ?? null;
        loop.after(ms ?? 5_000, () =>
          done(ms === null || request === "now" ? ms : syncsMs[id - 1]),
        );
      },
    },
    time: { nowMs: () => loop.monotonicMs() },
    self: () => nodeId(1),
    limits: { electionTimeoutMs: 500 },
  } as unknown as DistancePorts);
  const after = (ms: number): number => {
    for (let left = ms; left > 0; left -= 100) {
      distance.commitMs();
      loop.advance(100);
    }
    return distance.commitMs();
  };
  return { after, roundTripsMs, loop, probes: () => probes };
}

test.each([
  ["the farthest voter on a leader", 1, 2, 40, [0, 0, 0], 40],
  ["also the way to the leader on a follower", 2, 10, 40, [0, 0, 0], 50],
  ["two syncs of the fastest majority", 1, 2, 2, [1, 90, 10], 22],
  ["the slow disk if the other member is down", 1, null, 2, [1, 1, 40], 82],
  ["the disks of an older release as slow", 1, 2, 2, [1, null, null], 202],
  ["at most a fifth of the election timeout for each part", 2, 400, 400, [400, 400, 400], 400],
])("counts %s", (_, leader, two, three, syncsMs, expected) => {
  expect(measuring(leader, two, three, syncsMs).after(6_000)).toBe(expected);
});

test("ignores a passing queue, but follows a longer route within 30 s", () => {
  const node = measuring(1, 2, 2);
  node.after(1_000);
  node.roundTripsMs[3] = 40;
  expect(node.after(15_000)).toBe(2);
  expect(node.after(15_000)).toBe(40);
});

test("probes once a second, and only while the estimate is in use", () => {
  const node = measuring(1, 2, 2);
  node.after(2_500);
  node.loop.advance(60_000);
  expect(node.probes()).toBe(3 * 2);
});
