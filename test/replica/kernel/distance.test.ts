/** The estimate of a commit's duration in an idle cluster. */
import { expect, test } from "vitest";
import { Distance, type DistancePorts } from "../../../src/replica/kernel/clock/distance.js";
import { RPC } from "../../../src/replica/kernel/rpc/wire.js";
import { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";

const NEAR = {
  electionTimeoutMs: 500,
  toLeaderMs: 0,
  ownSyncMs: 0,
  /** If there are followers, this node is the leader. */
  followers: [] as { id: number; match: number; syncMs: number }[],
  /** Null if the request fails. */
  leaderSyncMs: 0 as number | null,
};

function measuring(changes: Partial<typeof NEAR> = {}) {
  const loop = new VirtualEventLoop();
  const model = { ...NEAR, ...changes };
  const answers = new Map<number, unknown>();
  let probes = 0;
  const distance = new Distance({
    log: {
      status: () => ({
        nodeId: 1,
        leader: model.followers.length > 0 ? 1 : 2,
        followers: model.followers,
        syncMs: model.ownSyncMs,
      }),
    },
    rpc: {
      serve({ code }: { code: number }, handler: (request: "sync", respond: unknown) => void) {
        handler("sync", (reply: unknown) => answers.set(code, reply));
      },
      call(
        node: number,
        _method: unknown,
        _request: unknown,
        done: (reply: number | null) => void,
      ) {
        probes++;
        const syncMs = model.followers.find(({ id }) => id === node)?.syncMs ?? model.leaderSyncMs;
        loop.after(model.toLeaderMs, () => done(syncMs));
      },
    },
    time: { nowMs: () => loop.monotonicMs() },
    limits: model,
  } as unknown as DistancePorts);
  const after = (ms: number): number => {
    for (let left = ms; left > 0; left -= 100) {
      distance.commitMs();
      loop.advance(100);
    }
    return distance.commitMs();
  };
  return { after, model, loop, answers, probes: () => probes };
}

test.each<[string, Partial<typeof NEAR>, number]>([
  ["a tenth of the default election timeout", {}, 50],
  ["a tenth of a longer timeout", { electionTimeoutMs: 1_500 }, 150],
  ["a shorter timeout like the default", { electionTimeoutMs: 100 }, 50],
  ["at most 300 ms for a very long timeout", { electionTimeoutMs: 50_000 }, 300],
  ["the way to the leader", { toLeaderMs: 10 }, 60],
  ["a leader that does not answer as far away", { leaderSyncMs: null }, 100],
  ["two syncs of its own disk if that is slower", { ownSyncMs: 10, leaderSyncMs: 1 }, 70],
  ["two syncs of the leader's disk if that is slower", { ownSyncMs: 1, leaderSyncMs: 10 }, 70],
  ["no more than the allowed round trip to the leader", { toLeaderMs: 400 }, 100],
  ["at most 100 ms for a sync", { ownSyncMs: 400 }, 250],
])("counts %s", (_, changes, expected) => {
  expect(measuring(changes).after(500)).toBe(expected);
});

test("a leader counts the disk of its most advanced follower, but no way to that follower", () => {
  const followers = [
    { id: 2, match: 5, syncMs: 90 },
    { id: 3, match: 9, syncMs: 20 },
  ];
  expect(measuring({ followers, toLeaderMs: 30 }).after(500)).toBe(90);
});

test("the leader counts as far away until its first answer", () => {
  expect(measuring().after(0)).toBe(100);
});

test.each([
  [2, 40],
  [40, 2],
])("follows a change from %i to %i ms with the next probe", (beforeMs, afterMs) => {
  const node = measuring({ toLeaderMs: beforeMs });
  node.after(500);
  node.model.toLeaderMs = afterMs;
  expect(node.after(600)).toBe(50 + afterMs);
});

test("probes once a second, and only while the estimate is in use", () => {
  const node = measuring();
  node.after(2_500);
  node.loop.advance(60_000);
  expect(node.probes()).toBe(3);
});

test("tells other members how long its disk needs", () => {
  expect(measuring({ ownSyncMs: 30 }).answers.get(RPC.syncTime)).toBe(30);
});
