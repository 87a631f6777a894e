/** The judge of `npm run bench -- job-history` reports each kind of miss. */
import { expect, test } from "vitest";
import { missesOf, type Sample } from "../../bench/jobs/history-judge.js";

const judged = (change: (round: number) => Partial<Sample>): string =>
  missesOf(
    Array.from({ length: 12 }, (_, round) => ({
      seconds: round,
      historyMib: Math.min(round, 6),
      budgetMib: 6,
      stateMib: 9,
      liveHeapMib: 40,
      residentMib: 90,
      failedClaims: 0,
      failedLocks: 0,
      runs: 100 * round,
      locks: round,
      ...change(round),
    })),
    100,
  ).join();

test("growth before the budget is reached is no miss", () => {
  expect(judged(round => ({ liveHeapMib: 10 * Math.min(round, 6) }))).toBe("");
});

test("a history that grows back after its budget was lowered is no miss", () => {
  const lowered = { budgetMib: 3, historyMib: 4, stateMib: 7 };
  expect(judged(round => (round === 6 || round === 7 ? lowered : {}))).toBe("");
});

test.each<[string, (round: number) => Partial<Sample>]>([
  ["not at its budget", () => ({ budgetMib: 7 })],
  ["1 locks failed", () => ({ failedLocks: 1 })],
  ["no lock was acquired", () => ({ locks: 3 })],
  ["1 errors", () => ({ failedClaims: 1 })],
  ["90% of the runs", round => ({ runs: 90 * round })],
  ["stateMib grew", round => ({ stateMib: round })],
  ["stateMib grew", round => ({ historyMib: round, stateMib: 3 + round })],
  ["liveHeapMib grew", round => ({ liveHeapMib: round })],
  ["residentMib grew", round => ({ residentMib: Number.NaN * round })],
])("the judge reports: %s", (miss, change) => {
  expect(judged(change)).toContain(miss);
});
