/** The estimate of a commit's duration in an idle cluster. */
import { expect, test } from "vitest";
import { Distance, type DistancePorts } from "../../../src/replica/kernel/clock/distance.js";
import { RPC } from "../../../src/replica/kernel/rpc/wire.js";
import { VirtualEventLoop } from "../../../src/testing/virtual-loop.js";

const STANDBY = 9;
/** Node 1 measures. The lists describe the voters from node 1 on. Null means down. */
const NEAR = {
  electionTimeoutMs: 500,
  leader: 1,
  roundTripsMs: [0, 2, 2] as (number | null)[],
  syncsMs: [0, 0, 0],
};

function measuring(changes: Partial<typeof NEAR> = {}) {
  const loop = new VirtualEventLoop();
  const model = { ...NEAR, ...changes };
  const answers = new Map<number, unknown>();
  const probed: number[] = [];
  const distance = new Distance({
    log: {
      members: () => [
        ...model.roundTripsMs.map((_, at) => ({ id: at + 1, role: "voter" })),
        { id: STANDBY, role: "learner" },
      ],
      status: () => ({ nodeId: 1, leader: model.leader, syncMs: model.syncsMs[0] }),
    },
    rpc: {
      serve({ code }: { code: number }, handler: (request: "sync", respond: unknown) => void) {
        handler("sync", (reply: unknown) => answers.set(code, reply));
      },
      call(id: number, _method: unknown, _request: unknown, done: (reply: unknown) => void) {
        probed.push(id);
        const ms = model.roundTripsMs[id - 1];
        loop.after(ms ?? 0, () => done(ms === null ? null : (model.syncsMs[id - 1] ?? 0)));
      },
    },
    time: { nowMs: () => loop.monotonicMs() },
    limits: model,
  } as unknown as DistancePorts);
  /** Returns the measured estimate, and the estimate that allows for a change of distance. */
  const after = (ms: number): number[] => {
    for (let left = ms; left > 0; left -= 100) {
      distance.commitMs(false);
      loop.advance(100);
    }
    return [distance.commitMs(false), distance.commitMs(true)];
  };
  return { after, model, loop, answers, probed };
}

// biome-ignore format: one case per line.
test.each<[string, Partial<typeof NEAR>, number[]]>([
  ["a tenth of the default election timeout", {}, [2, 50]],
  ["a tenth of a longer timeout", { electionTimeoutMs: 1_500 }, [2, 150]],
  ["a shorter timeout like the default", { electionTimeoutMs: 100 }, [2, 50]],
  ["at most 300 ms for a very long timeout", { electionTimeoutMs: 50_000 }, [2, 300]],
  ["no measured distance on a single node", { roundTripsMs: [0] }, [0, 50]],
  ["the farthest voter", { roundTripsMs: [0, 2, 40] }, [40, 50]],
  ["a round trip above the allowed one", { roundTripsMs: [0, 80, 80] }, [80, 80]],
  ["the way to the leader", { leader: 2, roundTripsMs: [0, 10, 40] }, [50, 60]],
  ["a silent leader as far away", { leader: 2, roundTripsMs: [0, null, 2] }, [52, 100]],
  ["two syncs of the fastest majority", { syncsMs: [1, 90, 10] }, [22, 70]],
  ["the third disk of five", { roundTripsMs: [0, 2, 2, 2, 2], syncsMs: [1, 1, 5, 8, 9] }, [12, 60]],
  ["a slow disk if a voter is down", { roundTripsMs: [0, null, 2], syncsMs: [1, 1, 5] }, [12, 60]],
  ["at most twice the allowed round trip", { leader: 2, roundTripsMs: [0, 400, 400] }, [200, 200]],
  ["at most that time for a sync", { syncsMs: [400, 400, 400] }, [202, 250]],
])("counts %s", (_, changes, expected) => {
  expect(measuring(changes).after(500)).toEqual(expected);
});

test.each([
  [2, 40],
  [40, 2],
])("follows a change from %i to %i ms with the next probe", (beforeMs, afterMs) => {
  const node = measuring({ leader: 2, roundTripsMs: [0, beforeMs, 2] });
  node.after(500);
  node.model.roundTripsMs = [0, afterMs, 2];
  expect(node.after(600)).toEqual([2 * afterMs, 50 + afterMs]);
});

test("a passing queue counts as the allowed round trip, but a longer route counts in full", () => {
  const node = measuring();
  node.after(500);
  node.model.roundTripsMs = [0, 90, 90];
  expect(node.after(20_000)).toEqual([50, 50]);
  expect(node.after(30_000)).toEqual([90, 90]);
});

test.each([[[0, 2]], [[0, 2, null]]])("forgets a voter that is removed or down: %j", later => {
  const node = measuring({ roundTripsMs: [0, 2, 80] });
  node.after(500);
  node.model.roundTripsMs = later;
  expect(node.after(600)).toEqual([2, 50]);
});

test("probes the other voters once a second, and only while the estimate is in use", () => {
  const node = measuring();
  node.after(2_500);
  node.loop.advance(60_000);
  expect(node.probed).toEqual([2, 3, 2, 3, 2, 3]);
});

test("tells other members how long its disk needs", () => {
  expect(measuring({ syncsMs: [30] }).answers.get(RPC.syncTime)).toBe(30);
});
