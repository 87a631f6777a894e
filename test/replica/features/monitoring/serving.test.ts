/** What a node tells the probes of its clients. */

import { expect, test } from "vitest";
import { StaleStreams } from "../../../../src/api/calls/stale-streams.js";
import { Serving, type ServingParts } from "../../../../src/replica/features/monitoring/serving.js";
import { REPLICA_LIMITS } from "../../../../src/replica/kernel/limits.js";

function node() {
  const now = { ms: 0, leader: 1 as number | null };
  const barriers: ((confirmed: boolean) => void)[] = [];
  const log = { leadership: () => now, barrier: (done: () => void) => barriers.push(done) };
  const parts = { gate: { isClosed: false }, proposals: { blockedMs: 0 } };
  const serving = new Serving({
    ...parts,
    log: log as unknown as ServingParts["log"],
    time: { nowMs: () => now.ms },
    limits: REPLICA_LIMITS,
    life: { phase: "running" },
  });
  const probeAt = (ms: number): boolean => {
    now.ms = ms;
    return serving.probe();
  };
  return { ...parts, now, barriers, serving, probeAt };
}

test.each([
  [50, 500],
  [3000, 6000],
  [50_000, 10_000],
])("with %i connections, the pace is %i ms, and an election may take half of it", (count, ms) => {
  const { serving, now, probeAt } = node();
  serving.connections = count;
  now.leader = null;
  serving.leadershipChanged();
  expect([serving.paceMs, probeAt(ms / 2 - 1), probeAt(ms / 2)]).toEqual([ms, true, false]);
  now.leader = 2;
  serving.leadershipChanged();
  expect(probeAt(100_000)).toBe(true);
});

test("a node that hears its leader but does not catch up is not serving until it has", () => {
  const { barriers, probeAt } = node();
  expect([0, 2999, 3000].map(probeAt)).toEqual([true, true, false]);
  expect(barriers).toHaveLength(1);
  barriers.pop()?.(true);
  expect(probeAt(3001)).toBe(true);
});

test("failed barriers add up, but are forgotten after the clients have left", () => {
  const { barriers, probeAt } = node();
  const answers = [0, 1000, 2000, 3000, 60_000].map(ms => {
    const isServing = probeAt(ms);
    barriers.pop()?.(false);
    return isServing;
  });
  expect(answers).toEqual([true, true, true, false, true]);
});

test("the time of a large command does not count as a stall", () => {
  const { gate, probeAt } = node();
  gate.isClosed = true;
  expect([0, 10_000].map(probeAt)).toEqual([true, true]);
  gate.isClosed = false;
  expect([10_500, 13_000].map(probeAt)).toEqual([true, false]);
});

test("a node whose writes the leader does not accept is not serving", () => {
  const { proposals, probeAt } = node();
  proposals.blockedMs = 3000;
  expect(probeAt(0)).toBe(false);
});

test("a lone event stream is enough to notice a stall, and is then disconnected", () => {
  const { barriers, now, serving } = node();
  const timers: { ms: number; run: () => void }[] = [];
  const clock = { after: (ms: number, run: () => void) => timers.push({ ms, run }) };
  new StaleStreams({ clock, coordinator: { serving } } as never, () => {}).streamStarted();
  while (timers.length > 0 && now.ms < 60_000) {
    const { ms, run } = timers.pop()!;
    now.ms += ms;
    run();
    barriers.pop()?.(false);
  }
  expect(now.ms).toBeLessThanOrEqual(10_000);
});
