/** The deadlines that keep-alives do not postpone: time limits and breaks. */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import type { Item } from "../../clients/typescript/core/index.js";
import { startTestCluster, type TestCluster } from "../../src/testing/index.js";
import { KINDS } from "../endings/table.js";
import {
  type FunctionKind,
  MARGIN_MS,
  RunningWork,
  rowsOf,
  TTL_MS,
  type WorkOptions,
} from "./running-work.js";

const LIMIT_MS = 100_000;

describe("on a scripted node", () => {
  const limitMs = 20_000;
  const toldAtMs = 0.99 * limitMs - MARGIN_MS;
  /** The cluster does not enforce a job's `maxRun`, so a run has no margin and keeps its claim. */
  const ENFORCED = KINDS.filter(kind => kind !== "run");

  test.for(
    rowsOf({
      hold: "told expired | lock.release, heldToTheEnd false",
      "lock function": "told expired | rejected expired, lock.release",
      leader: "told expired | election.resign, election.campaign",
      partition: "told expired | lock.release, lock.acquire",
      item: "told expired | queue.nack retry, queue.claim, onError expired",
      run: "told TimeoutError | onError TimeoutError, slot.finish failed",
      tick: "told expired | rejected expired",
    }),
  )("%s: the holder is told in time, and its return is no success", async ([kind, trace]) => {
    const work = await RunningWork.start(kind, { limitMs });
    expect(await work.after((kind === "run" ? limitMs : toldAtMs) - 1)).toBe("");
    const told = await work.after(1);
    expect(await work.after(MARGIN_MS - 1)).toBe("");
    work.finish();
    expect(`${told} | ${await work.after(0)}`).toBe(trace);
  });

  test.for(
    rowsOf<FunctionKind>({
      "lock function": "rejected expired, lock.release",
      leader: "election.resign, election.campaign",
      partition: "lock.release, lock.acquire",
      item: "queue.ack, queue.claim",
      run: "onError TimeoutError, slot.finish failed",
      tick: "rejected expired",
    }),
  )("%s: only an item's unaware function can succeed past the limit", async ([kind, trace]) => {
    const work = await RunningWork.start(kind, { limitMs, isUnaware: true });
    await work.after(limitMs);
    work.finish();
    expect(await work.after(0)).toBe(trace);
  });

  test("a run that is lost past its limit is abandoned, not failed", async () => {
    const work = await RunningWork.start("run", { limitMs });
    await work.after(limitMs);
    work.takeAway();
    await work.after(0);
    work.finish();
    expect(await work.after(0)).toBe("onError TimeoutError, lock.release, job.claim");
  });

  test.for(ENFORCED)("%s: the margin takes only a fifth of a short limit", async kind => {
    const work = await RunningWork.start(kind, { limitMs: 1000 });
    expect(work.hold.remainingMs).toBe(990 - 200);
  });

  // Neither interruption is long enough to cost the lease.
  describe.for<[string, "stall" | "sleep", WorkOptions]>([
    ["a freeze", "stall", {}],
    ["a suspension", "sleep", {}],
    ["a suspension, with a limit that counts from a stamp", "sleep", { isStamped: true }],
    ["a suspension that only the wall clock shows", "sleep", { hasOnlyWallClock: true }],
  ])("after %s", ([, interruption, options]) => {
    test.for(ENFORCED)("%s: the time limit counts the time without timers", async kind => {
      for (const check of ["signal", "remainingMs"] as const) {
        const work = await RunningWork.start(kind, { limitMs, ...options });
        await work.after(toldAtMs - 1000);
        work.cluster[interruption](999);
        expect(work.hold.remainingMs).toBe(1);
        work.cluster[interruption](1);
        expect(check === "signal" ? work.hold.signal.aborted : work.hold[check] === 0).toBe(true);
        expect(await work.after(0)).toBe("told expired");
      }
    });
  });

  test.for(ENFORCED)("%s: no work starts if a suspension has used up its limit", async kind => {
    const work = await RunningWork.request(kind, { limitMs: 2000, isStamped: true });
    work.grant();
    work.cluster.sleep(2000);
    const trace = await work.after(0);
    expect(trace).not.toContain("called");
    expect(trace).toMatch(kind === "item" ? /^onError expired/ : /release|resign|finish unused/);
  });

  test("an item that is given back past its limit loses an attempt, before any timer", async () => {
    const work = await RunningWork.start("item", { limitMs: 1000 });
    work.cluster.stall(1000);
    void (work.hold as unknown as Item<unknown>).nack({ outcome: "return" });
    expect(await work.after(0)).toBe("told expired, queue.nack retry");
  });

  test.for(KINDS)("%s: the holder is told a margin before a revoked permission", async kind => {
    const work = await RunningWork.start(kind);
    const endMs = work.cluster.now() + 15_000;
    work.answerKeepAlives(stamp => ({
      remainingMs: TTL_MS,
      deadlines: stamp < endMs - 5000 ? [] : [{ ...work.id, reason: "denied", inMs: 5000 }],
    }));
    expect(await work.after(10_000 + 0.99 * 5000 - MARGIN_MS - 1)).toBe("");
    expect(await work.after(1)).toBe("told broken");
    // The cluster would keep the grant if the permission were given back.
    expect(await work.after(MARGIN_MS + TTL_MS)).toMatch(/release|resign|nack return/);
  });
});

describe("on a real cluster", () => {
  let cluster: TestCluster;
  beforeEach(async () => {
    cluster = await startTestCluster();
    await cluster.advance(1_000);
  });
  afterEach(() => cluster.close());

  /** Resolves with the virtual time at which the signal fires. */
  const toldAt = ({ signal }: { readonly signal: AbortSignal }): Promise<number> =>
    new Promise(resolve => signal.addEventListener("abort", () => resolve(cluster.nowMs)));

  test("A holder gets nearly all of a long maxHoldMs, and its margin before the next grant.", async () => {
    const [a, b] = [cluster.connect(), cluster.connect()];
    await a.call("lock.configure", { name: "l", maxHoldMs: LIMIT_MS });
    const held = await a.lock("l").acquire();
    const told = toldAt(held);
    await cluster.until(b.lock("l").acquire(), 2 * LIMIT_MS);
    expect(cluster.nowMs - (await told)).toBeGreaterThanOrEqual(MARGIN_MS);
    expect(cluster.nowMs - (await told)).toBeLessThan(MARGIN_MS + 200);
    expect(held.signal.reason).toMatchObject({ reason: "expired" });
  });

  test("A short maxHoldMs is usable after a long wait and a leader change.", async () => {
    const [a, b] = [cluster.connect(), cluster.connect()];
    const first = await a.lock("l").acquire();
    await a.call("lock.configure", { name: "l", maxHoldMs: 1_000 });
    const waiting = b.lock("l").acquire();
    await cluster.advance(20_000);
    await cluster.dropLeader();
    await cluster.advance(20_000);
    await first.release();
    const held = await cluster.until(waiting);
    expect(held.marginMs).toBe(200);
    expect(held.remainingMs).toBeGreaterThan(700);
    expect(held.remainingMs).toBeLessThanOrEqual(800);
  });

  test("A holder that keeps renewing is told a margin before a break, and by whom.", async () => {
    const [a, b] = [cluster.connect(), cluster.connect({ owner: "ops" })];
    const held = await a.lock("l").acquire();
    const told = toldAt(held);
    await cluster.advance(4_000);
    await cluster.until(b.lock("l").break({ token: held.token, reason: "stuck" }));
    expect(cluster.nowMs - (await told)).toBeGreaterThanOrEqual(MARGIN_MS);
    expect(cluster.nowMs - (await told)).toBeLessThan(MARGIN_MS + 200);
    expect(held.signal.reason).toMatchObject({ reason: "broken" });
    expect(held.signal.reason.message).toContain("by ops (stuck)");
  });

  test("An item whose handler always exceeds maxRunMs ends up dead.", async () => {
    const queue = cluster.connect().queue("q");
    await queue.configure({ maxRunMs: 1_000, maxAttempts: 2, retryMs: 1 });
    await queue.push(1);
    const stop = new AbortController();
    const attempts: number[] = [];
    const working = queue.work(
      async item => {
        attempts.push(item.attempt);
        await toldAt(item);
        throw item.signal.reason;
      },
      { signal: stop.signal, onError() {} },
    );
    await cluster.advance(5_000);
    stop.abort();
    await cluster.until(working);
    expect(attempts).toEqual([1, 2]);
    expect(await queue.inspect()).toMatchObject({ dead: 1 });
  });

  test("A short time limit is usable after a long wait on a lease with a long TTL.", async () => {
    const ttlMs = 600_000;
    const [a, b] = [cluster.connect(), cluster.connect({ ttlMs })];
    const first = await a.lock("l").acquire();
    await a.call("lock.configure", { name: "l", maxHoldMs: 1_000 });
    await a.queue("q").configure({ maxRunMs: 1_000, maxAttempts: 1 });
    const stop = new AbortController();
    let itemMs = 0;
    const handle = ({ remainingMs }: { readonly remainingMs: number }): void => {
      itemMs = remainingMs;
    };
    const queue = cluster.connect().queue("q");
    const working = queue.work(handle, { ttlMs, signal: stop.signal, onError() {} });
    const waiting = b.lock("l").acquire();
    await cluster.advance(89_000);
    await a.queue("q").push(1);
    await first.release();
    expect((await cluster.until(waiting)).remainingMs).toBeGreaterThan(650);
    stop.abort();
    await cluster.until(working);
    expect(itemMs).toBeGreaterThan(650);
  });
});
