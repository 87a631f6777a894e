/** How many expensive writes are in flight, in front of a model of replication. */
import type { OperationName } from "holdfast-protocol";
import { expect, test } from "vitest";
import { FairCalls } from "../../src/api/overload/calls.js";
import { horizonMs } from "../../src/api/overload/write-windows.js";
import type { CallContext, Connection, Outcome } from "../../src/replica/coordinator/index.js";
import { VirtualEventLoop } from "../../src/testing/virtual-loop.js";

const put = (bytes: number) => ["kv.put", { key: "k", value: "x".repeat(bytes) }] as const;
const DELETE = ["kv.delete", { prefix: "p" }] as const;
const OK = { ok: true, result: {} } as Outcome;
const failed = (code: string) => ({ ok: false, failure: { code, message: "" } }) as Outcome;

/** Writes pass one bottleneck in order, and then travel for `distanceMs`. */
function pipeline(distanceMs: number, bytesPerMs = Number.POSITIVE_INFINITY) {
  const loop = new VirtualEventLoop();
  let freeAtMs = 0;
  const model = { distanceMs, bytesPerMs, heavyMs: 0, outcome: OK, isApplied: true };
  const flight = { now: 0, most: 0, done: 0 };
  const connection = {
    call(
      _name: string,
      { value }: { value?: string },
      context: CallContext,
      done: (o: Outcome) => void,
    ) {
      const nowMs = loop.monotonicMs();
      const costMs = value === undefined ? model.heavyMs : value.length / model.bytesPerMs;
      freeAtMs = Math.max(nowMs, freeAtMs) + costMs;
      flight.most = Math.max(flight.most, ++flight.now);
      loop.after(freeAtMs - nowMs + model.distanceMs, () => {
        flight.now--;
        flight.done++;
        if (context.receipt && model.isApplied) context.receipt.applyMs = model.heavyMs;
        done(model.outcome);
      });
      return { cancel() {} };
    },
  } as unknown as Connection;
  const coordinator = {
    keysIn: () => 0,
    position: () => ({ revision: 1, term: 1, hasLeader: true }),
    commitDistanceMs: () => distanceMs,
  };
  const calls = new FairCalls({ clock: loop, coordinator });
  const source = { address: "a", connection };
  type Write = readonly [OperationName, object];
  const send = ([name, params]: Write, done = () => {}): void =>
    void calls.call(source, connection, name, params as never, {}, done);
  return {
    model,
    flight,
    loop,
    /** Returns the number of writes that start at once, and lets all of them finish. */
    burst(count: number, write: Write): number {
      for (let n = 0; n < count; n++) send(write);
      const started = flight.now;
      loop.advance(20_000);
      return started;
    },
    flood(workers: number, write: Write): void {
      const again = (): void => send(write, again);
      for (let n = 0; n < workers; n++) again();
    },
    /** The most that a write would have waited at the bottleneck during the next second. */
    longestWaitMs(): number {
      let mostMs = 0;
      for (let ms = 0; ms < 1_000; ms++) {
        loop.advance(1);
        mostMs = Math.max(mostMs, freeAtMs - loop.monotonicMs());
      }
      return mostMs;
    },
  };
}

test.each([
  ["puts of 20 KB", put(20_000), 256, 256],
  ["puts of 500 KB, up to 16 MiB", put(500_000), 100, 33],
  ["range deletes, up to 100", DELETE, 256, 100],
])("a fast link of 150 ms is filled with %s within 2 s", (_, write, workers, inFlight) => {
  const link = pipeline(150);
  link.flood(workers, write);
  link.loop.advance(2_000);
  expect([link.flight.now, link.flight.most]).toEqual([inFlight, inFlight]);
});

test("a link of 10 Mbit/s stays busy, but queues less than 50 ms", () => {
  const link = pipeline(2, 1_250);
  link.flood(256, put(20_000));
  expect(link.longestWaitMs()).toBeLessThan(50);
  expect(link.flight.done).toBeGreaterThan(60);
});

test("quick range deletes do not let more values onto a slow link", () => {
  const link = pipeline(2, 1_250);
  link.burst(100, DELETE);
  expect(link.burst(100, put(20_000))).toBe(2);
});

test("heavy writes that saturate the CPU run one at a time", () => {
  const link = pipeline(1);
  link.model.heavyMs = 100;
  link.flood(128, DELETE);
  link.loop.advance(5_000);
  expect([link.flight.most, link.flight.now]).toEqual([2, 1]);
});

test.each([
  [80, 2],
  [150, 10],
])("with commits of %i ms, heavy writes of %i ms keep the CPU busy", (distanceMs, heavyMs) => {
  const link = pipeline(distanceMs);
  link.model.heavyMs = heavyMs;
  link.flood(256, DELETE);
  link.loop.advance(10_000);
  expect(link.flight.done * heavyMs).toBeGreaterThan(8_000);
});

test("slow writes that delay the probes do not pass for distance", () => {
  const link = pipeline(120);
  Object.assign(link.model, { distanceMs: 1, heavyMs: 40 });
  link.flood(128, DELETE);
  link.loop.advance(5_000);
  expect(link.flight.now).toBe(1);
});

test("occasional quick writes do not open the window for a batch of slow ones", () => {
  const link = pipeline(1);
  link.burst(200, DELETE);
  expect(link.burst(100, DELETE)).toBe(100);
  for (let n = 0; n < 14; n++) link.burst(1, DELETE);
  expect(link.burst(100, DELETE)).toBeLessThan(4);
});

test("quick range deletes fill their window, however slow commits are", () => {
  const link = pipeline(1);
  link.model.distanceMs = 200;
  link.flood(256, DELETE);
  link.loop.advance(1_400);
  expect(link.flight.now).toBe(100);
});

test("a transaction with long keys counts as large", () => {
  const link = pipeline(2, 1_250);
  link.burst(100, DELETE);
  const success = Array.from({ length: 20 }, () => ({ delete: { key: "k".repeat(2_000) } }));
  expect(link.burst(100, ["kv.txn", { success }])).toBe(1);
});

test("the window shrinks when the link slows down", () => {
  const link = pipeline(2, 50_000);
  link.flood(256, put(20_000));
  link.loop.advance(1_000);
  expect(link.flight.most).toBeGreaterThan(50);
  link.model.bytesPerMs = 1_250;
  link.loop.advance(3_000);
  expect(link.longestWaitMs()).toBeLessThan(50);
});

test("a single write does not make the next burst start slowly", () => {
  const link = pipeline(40);
  expect(link.burst(100, put(20_000))).toBe(2);
  link.burst(1, put(20_000));
  expect(link.burst(50, put(20_000))).toBe(50);
});

test.each([
  ["a condition fails in the log", "CONDITION_FAILED", true, 50],
  ["the node rejects the writes itself", "PERMISSION_DENIED", false, 2],
])("only applied writes open the window, when %s", (_, code, isApplied, started) => {
  const link = pipeline(40);
  Object.assign(link.model, { outcome: failed(code), isApplied });
  link.burst(100, put(20_000));
  expect(link.burst(50, put(20_000))).toBe(started);
});

test.each([
  ["OUTCOME_UNKNOWN", 1],
  ["UNAVAILABLE", 50],
])("after a timeout with %s, %i writes start", (code, started) => {
  const link = pipeline(40);
  link.burst(100, put(20_000));
  Object.assign(link.model, { outcome: failed(code), isApplied: false, distanceMs: 5_000 });
  link.burst(1, put(20_000));
  expect(link.burst(50, put(20_000))).toBe(started);
});

test("the worst case raises the horizon of near nodes, and never lowers that of distant nodes", () => {
  expect([horizonMs(2, 50), horizonMs(50, 50), horizonMs(100, 100)]).toEqual([75, 105, 180]);
});
