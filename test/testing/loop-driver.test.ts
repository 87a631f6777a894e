/**
 * When the clock advances by itself, and how far: it depends on the frames between client and node.
 */
import { once } from "node:events";
import { describe, expect, test } from "vitest";
import { Hint } from "../../src/testing/hint.js";
import { LoopDriver } from "../../src/testing/loop-driver.js";
import { Traffic } from "../../src/testing/traffic.js";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";
import { realTurns } from "./begin.js";

describe("the loop driver", () => {
  test("moves the clock to the next event while a response is owed, and no further", async () => {
    const loop = new VirtualEventLoop();
    let isResponseDue = false;
    const driver = new LoopDriver(loop, () => isResponseDue);
    loop.after(20, () => {});
    loop.after(45, () => {
      isResponseDue = false;
    });
    loop.after(60, () => {});
    driver.kick();
    await realTurns(10);
    expect(loop.monotonicMs()).toBe(0);
    isResponseDue = true;
    driver.kick();
    await realTurns(10);
    expect(loop.monotonicMs()).toBe(45);
  });

  test("stops if nothing is due, whatever is owed, until there is something", async () => {
    const loop = new VirtualEventLoop();
    const driver = new LoopDriver(loop, () => true);
    driver.kick();
    await realTurns(10);
    let hasRun = false;
    loop.after(7, () => {
      hasRun = true;
    });
    driver.kick();
    await realTurns(10);
    expect([hasRun, loop.monotonicMs()]).toEqual([true, 7]);
  });

  test("lets promises run after an iteration in which a client ran, before time continues", async () => {
    const loop = new VirtualEventLoop();
    const driver = new LoopDriver(loop, () => false);
    const seen: number[] = [];
    for (const ms of [1, 2])
      loop.after(ms, () => {
        driver.ran();
        void Promise.resolve().then(() => seen.push(loop.monotonicMs()));
      });
    await driver.advance(10);
    expect(seen).toEqual([1, 2]);
  });

  test("continues after an exception in an iteration", async () => {
    const loop = new VirtualEventLoop();
    const driver = new LoopDriver(loop, () => false);
    loop.after(1, () => {
      throw new Error("thrown");
    });
    await expect(driver.advance(10)).rejects.toThrow("thrown");
    expect(await driver.advance(5)).toBe(false);
    expect(loop.monotonicMs()).toBe(6);
  });
});

describe("the hint", () => {
  test("explains once that the clock is stopped, if a test awaits what only the clock brings", async () => {
    const hint = new Hint(1);
    const warned = once(process, "warning");
    hint.arm(5);
    const [warning] = (await warned) as [Error & { code: string }];
    expect(warning.code).toBe("HOLDFAST_CLOCK_STANDS");
    expect(warning.message).toContain("stopped at 5 ms");
    const later: unknown[] = [];
    const onWarning = (warning: unknown): void => void later.push(warning);
    process.on("warning", onWarning);
    hint.arm(6);
    const other = new Hint(1);
    other.arm(7);
    other.disarm();
    // Only the hint that was armed last takes effect.
    const last = new Hint(2);
    const heard = once(process, "warning");
    last.arm(8);
    const [first] = (await heard) as [Error];
    process.off("warning", onWarning);
    expect(first.message).toContain("stopped at 8 ms");
    expect(later).toEqual([first]);
  });
});

describe("the loop driver, at rest", () => {
  test("is reported, and so is its continuation", async () => {
    const loop = new VirtualEventLoop();
    const isIdle: boolean[] = [];
    const driver = new LoopDriver(
      loop,
      () => false,
      is => isIdle.push(is),
    );
    await driver.advance(1);
    await realTurns(3);
    expect(isIdle).toEqual([false, true]);
    driver.stop(new Error("over"));
    driver.kick();
    expect(isIdle).toEqual([false, true]);
  });
});

describe("a response", () => {
  const PATIENCE_MS = 1_000;
  const connection = {};
  const opened = (): Traffic => {
    const traffic = new Traffic(PATIENCE_MS);
    traffic.dialled(0);
    traffic.came(connection, [{ welcome: {} }]);
    return traffic;
  };
  const put = { id: 1, op: "kv.put", params: {} };
  const acquire = { id: 1, op: "lock.acquire", params: { waitMs: -1 } };

  test("is owed to a call until it comes, or until the caller's timeout", () => {
    const traffic = opened();
    expect(traffic.isResponseDue(0)).toBe(false);
    traffic.sent([put, { ...put, id: 2 }], 10);
    expect([traffic.isResponseDue(1_009), traffic.isResponseDue(1_010)]).toEqual([true, false]);
    traffic.came(connection, [{ id: 2, ok: {} }]);
    expect(traffic.isResponseDue(10)).toBe(true);
    traffic.came(connection, [{ id: 1, error: { code: "CONDITION_FAILED" } }]);
    expect(traffic.isResponseDue(10)).toBe(false);
  });

  test("is not owed to waits, keep-alives and streams", () => {
    const traffic = opened();
    expect(traffic.waits).toBe(false);
    traffic.sent([acquire, { id: 2, op: "lease.keepalive", params: {} }], 0);
    expect(traffic.waits).toBe(true);
    traffic.sent([{ id: 3, op: "watch.start", params: {} }], 0);
    expect(traffic.isResponseDue(0)).toBe(false);
    traffic.sent([{ ...acquire, id: 4, params: { waitMs: 0 } }], 0);
    expect(traffic.isResponseDue(0)).toBe(true);
  });

  test("is owed after a temporary error, also to waits, counted from the first request", () => {
    const traffic = opened();
    traffic.sent([acquire], 0);
    traffic.came(connection, [{ id: 1, error: { code: "NO_QUORUM" } }]);
    expect(traffic.isResponseDue(5)).toBe(true);
    traffic.sent([acquire], 200);
    expect(traffic.isResponseDue(200)).toBe(false);
    traffic.came(connection, [{ id: 1, error: { code: "NO_QUORUM" } }]);
    expect([traffic.isResponseDue(999), traffic.isResponseDue(1_000)]).toEqual([true, false]);
  });

  test("does not depend on a second connection that the client has tried", () => {
    const traffic = opened();
    traffic.dialled(0);
    traffic.lost({}, 10);
    traffic.sent([put], 5_000);
    expect(traffic.isResponseDue(5_000)).toBe(true);
  });

  test("is not owed any more for calls that the client has given up", () => {
    const traffic = opened();
    traffic.sent([put], 0);
    traffic.sent([{ ...acquire, id: 2, low: 2 }], 0);
    expect(traffic.isResponseDue(0)).toBe(false);
  });

  test("is owed to a client that searches for a node, until it stops searching", () => {
    const traffic = new Traffic(10_000);
    expect(traffic.isResponseDue(0)).toBe(false);
    traffic.dialled(100);
    expect([traffic.isResponseDue(10_099), traffic.isResponseDue(10_100)]).toEqual([true, false]);
    traffic.lost(connection, 200);
    expect([traffic.isResponseDue(2_000), traffic.isResponseDue(2_300)]).toEqual([true, false]);
    traffic.dialled(2_100);
    traffic.came(connection, [{ welcome: {} }]);
    expect(traffic.isResponseDue(2_100)).toBe(false);
  });
});
