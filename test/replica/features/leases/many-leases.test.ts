/** A leader that takes over half a million leases serves at once, and ends none too early. */
import { expect, test } from "vitest";
import { LeaseClock } from "../../../../src/replica/features/leases/lease-clock.js";
import type { NodeTime } from "../../../../src/replica/kernel/clock/time.js";
import { REPLICA_LIMITS } from "../../../../src/replica/kernel/limits.js";

const TTL_MS = 2_000;
const COUNT = 100_000;

test("the timers of many leases are made in steps, and those that are asked for at once", () => {
  const ids = Array.from({ length: COUNT }, (_, i) => i.toString(16).padStart(6, "0"));
  const views = new Map(ids.map(id => [id, { id, ttlMs: TTL_MS }]));
  let visited = 0;
  const leases = {
    get: (id: string) => views.get(id),
    scan(from: string, _to: null, visit: (id: string, lease: object) => boolean) {
      for (let at = from === "" ? 0 : Number.parseInt(from, 16); at < COUNT; at += 1) {
        const view = views.get(ids[at] ?? "");
        visited += 1;
        if (view !== undefined && !visit(view.id, view)) return;
      }
    },
  };
  let nowMs = 5_000;
  const expired = new Map<string, number>();
  const clock = new LeaseClock(
    { nowMs: () => nowMs } as NodeTime,
    REPLICA_LIMITS,
    due => {
      for (const id of due) expired.set(id, nowMs);
    },
    () => false,
  );
  clock.begin(1 as never, leases as never);
  expect(clock.size).toBeLessThan(COUNT / 10);

  const last = ids[COUNT - 1] ?? "";
  expect(clock.remainingMs(last)).toBe(TTL_MS);
  expect(clock.extend(last)).toBe(TTL_MS);
  expect(clock.remainingMs("ffffff")).toBeUndefined();
  const gone = ids[COUNT - 2] ?? "";
  views.delete(gone);

  const begunMs = nowMs;
  while (expired.size < COUNT - 1) {
    const before = visited;
    nowMs += REPLICA_LIMITS.tickMs;
    clock.tick();
    clock.expireDue();
    expect(visited - before).toBeLessThan(COUNT / 10);
    expect(nowMs).toBeLessThan(begunMs + 10 * TTL_MS);
  }
  expect(Math.min(...[...expired.values()].slice(0, 10))).toBeGreaterThanOrEqual(begunMs + TTL_MS);
  expect(expired.has(gone)).toBe(false);
  // Each was visited once, and one more at the end of each step.
  expect(visited).toBeLessThan(COUNT * 1.01);
});

test("leases that are due at the same moment expire over several iterations", () => {
  let [nowMs, expired] = [0, 0];
  const clock = new LeaseClock(
    { nowMs: () => nowMs } as NodeTime,
    REPLICA_LIMITS,
    due => {
      expired += due.length;
    },
    () => false,
  );
  clock.begin(1 as never, { get: () => undefined, scan: () => {} });
  for (let n = 1; n <= 6_000; n++) clock.granted({ id: n.toString(16), ttlMs: TTL_MS } as never);
  while (!clock.tick()) nowMs += REPLICA_LIMITS.tickMs;
  const passes = [1, 2, 3].map(() => [clock.expireDue(), expired]);
  expect(passes).toEqual([
    [false, 2_500],
    [false, 5_000],
    [true, 6_000],
  ]);
});
