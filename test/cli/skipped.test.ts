/** The log messages about scheduled times at which no run started. */
import { expect, onTestFinished, test, vi } from "vitest";
import { reportSkips } from "../../src/cli/job/skipped.js";

test("the host of a run logs, once, the times that were missed since the previous run", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const runs = [
    { slot: 240_000, state: "running", attempts: [{}] },
    { slot: 120_000, lastSlot: 180_000, state: "missed", attempts: [] },
    { slot: 60_000, state: "done", attempts: [{}] },
    { slot: 0, state: "missed", attempts: [] },
  ];
  const client = { call: async () => ({ runs }) };
  const announce = vi.fn();
  for (const attempt of [1, 2]) {
    const run = { job: "report", scheduledAt: new Date(240_000), attempt };
    const finish = reportSkips(client as never, run, announce);
    await vi.advanceTimersByTimeAsync(20_000);
    finish();
    await vi.runAllTimersAsync();
  }
  expect(announce.mock.calls).toEqual([
    [
      "run-missed",
      "the runs from 1970-01-01T00:02:00Z to 1970-01-01T00:03:00Z were missed, because no host was available in time",
      { slot: 120_000, lastSlot: 180_000 },
    ],
  ]);
});
