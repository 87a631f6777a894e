/** A node with more client load than the other members must keep up with their commits. */
import { expect, test } from "vitest";
import { Entries } from "../../../src/replica/host/apply/entries.js";
import { NodeTime } from "../../../src/replica/kernel/clock/time.js";
import { ENTRY_WORK } from "../../../src/state/index.js";

const ENTRY_MS = 5;

function node(workOfEntry: number) {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs };
  const ignored = new Proxy({}, { get: () => () => {} });
  const apply = () => {
    clock.nowMs += ENTRY_MS;
    return null;
  };
  const core = {
    time: new NodeTime(clock as never),
    machine: { apply, workOfEntry },
    gate: { isClosed: false },
    copies: { appliedBytes: 0 },
    life: {},
    outbox: ignored,
    proposals: ignored,
    clusterTime: ignored,
    fingerprints: ignored,
  };
  const entries = new Entries({ core, leader: {}, batcher: ignored, skipped: ignored } as never);
  /** Runs one event-loop iteration, and returns the number of entries that it has applied. */
  function iterate(backlog: number, otherWorkMs: number) {
    clock.nowMs += otherWorkMs;
    let applied = 0;
    for (; applied < backlog && !entries.isBusy; applied++)
      entries.committed(1 as never, 1 as never, Uint8Array.of(1));
    entries.turnEnded();
    return applied;
  }
  return { clock, entries, iterate };
}

test.each([1, ENTRY_WORK])("the backlog stays below a second, with work %d in each entry", work => {
  const { clock, entries, iterate } = node(work);
  // The clients take 20 ms of each iteration, and the other members commit an entry every 12 ms.
  const backlog = () => Math.floor(clock.nowMs / 12) - entries.applied;
  let longest = 0;
  while (clock.nowMs < 60_000) {
    iterate(backlog(), 20);
    longest = Math.max(longest, backlog());
  }
  expect(longest * 12).toBeLessThan(1_000);
});

test("a burst is applied in short slices, also after the node has caught up with a backlog", () => {
  const { iterate } = node(1);
  const slices = (iterations: number) => Array.from({ length: iterations }, () => iterate(100, 20));
  expect(slices(14)).toEqual([...Array(11).fill(1), 4, 4, 4]);
  iterate(0, 20);
  expect(slices(3)).toEqual([1, 1, 1]);
});
