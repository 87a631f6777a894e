/**
 * Ticks from the clock, with gaps: a stopped or stalled process must not start an election when it
 * resumes.
 */
import { describe, expect, test } from "vitest";
import { Ticker } from "../../src/log/ticker.js";

class StandingClock {
  nowMs = 0;
  due: { atMs: number; callback: () => void } | null = null;

  monotonicMs(): number {
    return this.nowMs;
  }

  wallMs(): number {
    return 0;
  }

  after(delayMs: number, callback: () => void): () => void {
    this.due = { atMs: this.nowMs + delayMs, callback };
    return () => {
      this.due = null;
    };
  }

  /** Time passes; a timer that is due fires late, as after a stall. */
  pass(ms: number): void {
    this.nowMs += ms;
    const { due } = this;
    if (due === null || due.atMs > this.nowMs) return;
    this.due = null;
    due.callback();
  }
}

function ticking(): { clock: StandingClock; ticker: Ticker; woken: () => number } {
  const clock = new StandingClock();
  let woken = 0;
  const ticker = new Ticker(clock, 20, 3, () => {
    woken += 1;
  });
  ticker.start();
  return { clock, ticker, woken: () => woken };
}

/** Does what a pass of the loop does, and returns the number of ticks. */
function pass(ticker: Ticker, idleTicks = 0, untilMs = Number.POSITIVE_INFINITY): number {
  const ticks = ticker.collectSkipped() + ticker.collect();
  ticker.plan(idleTicks, untilMs);
  return ticks;
}

describe("ticks", () => {
  test("follow the clock and are not lost by late timers", () => {
    const { clock, ticker } = ticking();
    let ticks = 0;
    for (let at = 0; at < 100; at++) {
      clock.pass(7);
      ticks += pass(ticker);
    }
    expect(ticks).toBe(35);
  });

  test("a gap counts as one heartbeat interval at most, and is not made up for later", () => {
    const { clock, ticker } = ticking();
    clock.pass(30_000);
    expect(pass(ticker)).toBe(3);
    clock.pass(20);
    expect(pass(ticker)).toBe(1);
  });

  test("a gap of a second and more is reported", () => {
    const clock = new StandingClock();
    const gaps: number[] = [];
    const ticker = new Ticker(
      clock,
      20,
      3,
      () => undefined,
      ms => gaps.push(ms),
    );
    ticker.start();
    for (const ms of [999, 12_000, 20]) {
      clock.pass(ms);
      pass(ticker);
    }
    expect(gaps).toEqual([12_000]);
  });

  test("are collected by a pass, never from within the timer", () => {
    const { clock, ticker, woken } = ticking();
    expect(pass(ticker)).toBe(0);
    clock.pass(40);
    expect(woken()).toBe(1);
    expect(pass(ticker)).toBe(2);
    expect(pass(ticker)).toBe(0);
  });

  test("end when stopped", () => {
    const { clock, ticker, woken } = ticking();
    ticker.stop();
    clock.pass(1_000);
    expect(woken()).toBe(0);
    expect(pass(ticker)).toBe(0);
  });
});

describe("a sleep", () => {
  test("skips the timers of idle ticks, but counts the ticks", () => {
    const { clock, ticker, woken } = ticking();
    pass(ticker, 4);
    clock.pass(99);
    expect(woken()).toBe(0);
    clock.pass(1);
    expect([woken(), pass(ticker)]).toEqual([1, 5]);
  });

  test("ends at the first tick at or after a deadline", () => {
    for (const [untilMs, atMs] of [
      [0, 20],
      [40, 40],
      [41, 60],
      [500, 100],
    ] as const) {
      const { clock, ticker } = ticking();
      pass(ticker, 4, untilMs);
      expect(clock.due?.atMs).toBe(atMs);
    }
  });

  test("that is interrupted by input keeps the ticks at their usual times", () => {
    const { clock, ticker } = ticking();
    pass(ticker, 4);
    clock.pass(47);
    expect(pass(ticker)).toBe(2);
    expect(clock.due?.atMs).toBe(60);
  });

  test("does not let a pause count in full, however much input is waiting", () => {
    const { clock, ticker } = ticking();
    pass(ticker, 4);
    clock.nowMs += 30_000;
    let ticks = 0;
    for (let input = 0; input < 10; input++) ticks += pass(ticker, 4);
    clock.pass(1);
    expect(ticks + pass(ticker)).toBe(4 + 3);
  });
});
