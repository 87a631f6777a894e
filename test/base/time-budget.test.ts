import { expect, test, vi } from "vitest";
import { Ring } from "../../src/base/ring.js";
import { SHARES_MS, TimeBudget } from "../../src/base/time-budget.js";
import { DEFAULT_LOG_LIMITS } from "../../src/log/options.js";

/** A budget of 10 ms, and a queue whose items are the durations of steps. */
function setUp() {
  const time = { nowMs: 0, endsSlice: false };
  const clock = { monotonicMs: () => time.nowMs, endsSlice: () => time.endsSlice };
  const wake = vi.fn();
  const budget = new TimeBudget(clock, "quickReads", wake);
  const queue = new Ring<number>();
  const leftAfter = (...stepsMs: number[]): number => {
    for (const ms of stepsMs) queue.push(ms);
    budget.drain(queue, ms => {
      time.nowMs += ms;
    });
    return queue.length;
  };
  return { time, wake, budget, leftAfter };
}

test("a budget wakes its owner only if work is left", () => {
  const { wake, budget, leftAfter } = setUp();
  expect(leftAfter(6, 6, 100)).toBe(1);
  expect(wake).toHaveBeenCalledOnce();
  budget.renew();
  expect(leftAfter()).toBe(0);
  expect(wake).toHaveBeenCalledOnce();
});

test("a slice adds up its own work, and ignores the time in between", () => {
  const { time, budget, leftAfter } = setUp();
  leftAfter(4);
  time.nowMs += 1_000;
  budget.charge(4);
  expect(leftAfter(1, 1, 1)).toBe(1);
});

test("a slice that the clock ends early allows one step, and stays over", () => {
  const { time, leftAfter } = setUp();
  time.endsSlice = true;
  expect(leftAfter(0, 0, 0)).toBe(2);
  time.endsSlice = false;
  expect(leftAfter()).toBe(2);
});

test("all slices of an iteration leave a third of the election timeout for long steps", () => {
  const { tickMs, raft } = DEFAULT_LOG_LIMITS;
  const furtherSlicesMs =
    SHARES_MS.input + SHARES_MS.sockets + SHARES_MS.responses + 3 * SHARES_MS.waitingClaims;
  const sumMs = Object.values(SHARES_MS).reduce((sum, ms) => sum + ms, furtherSlicesMs);
  expect(sumMs).toBeLessThan((2 / 3) * raft.electionTicksMin * tickMs);
});
