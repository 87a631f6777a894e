import { expect, test } from "vitest";
import { longestStall, type Timeline } from "../../bench/silent-faults/figures.js";

test.each<[string, Timeline["kind"], number[], number, boolean]>([
  ["a writer that recovers", "write", [0, 5_100, 9_200, 9_900], 4_000, false],
  ["a writer that stops again", "write", [5_500, 5_900], 4_000, true],
  ["a watch that never recovers", "watch", [4_900], 5_000, true],
  ["a waiter that gets its lock", "wait", [6_000], 1_000, false],
  ["a waiter that does not", "wait", [], 5_000, true],
])("the stall of %s", (_title, kind, ok, ms, isOpen) => {
  const task = { kind, ok, ttlMs: 15_000, pauseMs: 100, connected: [], lost: [] };
  expect(longestStall([task], 5_000, 10_000)).toEqual({ ms, isOpen });
});
