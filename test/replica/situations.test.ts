/** Broken situations are reported with their true cause, and healthy ones cause no warning. */
import { expect, it } from "vitest";
import { HOUR, MINUTE, Situation } from "./situation.js";

type Play = (w: Situation) => unknown;
const name = "a";

function hung(w: Situation): string {
  const key = w.hold(name, w.alive("db1"));
  w.wait(name);
  return key;
}
function used(w: Situation, heldMs: number): void {
  for (let i = 0; i < 3; i++) {
    const key = w.hold(name, w.alive("db1"));
    w.pass(heldMs);
    w.do("lock.release", { key });
  }
}
function ring(w: Situation, names: readonly string[], isClosed = true): void {
  const leases = names.map(one => w.alive(`owner-${one}`));
  names.forEach((one, at) => void w.hold(one, leases[at]!));
  for (let at = isClosed ? 0 : 1; at < names.length; at++) w.wait(names.at(at - 1)!, leases[at]);
}
const push = (w: Situation) => w.do("queue.push", { name, value: "" });
const working: Play = w => [push(w), push(w), w.do("queue.claim", { name, lease: w.alive("w1") })];
const lock = (w: Situation, how: object, one = name) =>
  w.do("diagnosis.expect", { kind: "lock", name: one, ...how });
const queue = (w: Situation, how: object) =>
  w.do("diagnosis.expect", { kind: "queue", name, ...how });
const mute = (w: Situation, forMs: number) =>
  w.do("diagnosis.mute", { kind: "lock", name, forMs, why: "known" });

// biome-ignore format: one situation per line.
const BROKEN: [title: string, code: string, cause: RegExp, play: Play][] = [
  ["a holder without a past hangs", "wait-long", /^db1 has held the lock for (119 min|2 h)/, hung],
  ["a quick holder hangs", "wait-long", /usual time is at most 1 s/, w => [used(w, 5), hung(w)]],
  ["a slow holder hangs", "wait-long", /at most 20 min/, w => [used(w, 20 * MINUTE), hung(w)]],
  ["a declared hold is exceeded", "hold-long", /at most 60 min is/, w => [lock(w, { holdMs: HOUR }), w.hold(name, w.alive("db1"))]],
  ["a permanent lock is free", "no-holder", /has no holder/, w => lock(w, { permanent: true })],
  ["a mute has expired", "wait-long", /^db1/, w => [hung(w), mute(w, HOUR)]],
  ["a mute was removed", "wait-long", /^db1/, w => [hung(w), mute(w, 9 * HOUR), w.do("diagnosis.unmute", { kind: "lock", name })]],
  ["progress stands still", "progress-stuck", /"3 of 7"/, w => w.do("lock.annotate", { key: hung(w), progress: "3 of 7" })],
  ["two clients deadlock", "deadlock", /^Deadlock: 2 clients/, w => ring(w, ["a", "b"])],
  ["four clients deadlock", "deadlock", /^Deadlock: 4 clients/, w => ring(w, ["a", "b", "c", "d"])],
  ["the only worker hangs", "worker-stuck", /^w1 has been processing item/, working],
  ["an item exceeds its declared time", "worker-stuck", /at most 60 min is/, w => [queue(w, { holdMs: HOUR }), working(w)]],
  ["a backlog exceeds its declared wait", "backlog-old", /too slowly/, w => [queue(w, { holdMs: 9 * HOUR, waitMs: HOUR }), working(w)]],
  ["a queue has no worker", "no-worker", /^No worker/, push],
];

// biome-ignore format: one situation per line.
const HEALTHY: [title: string, play: Play][] = [
  ["a lock is held and nobody waits", w => w.hold(name, w.alive("db1"))],
  ["a service holds its lock alone after short deployments", w => [used(w, MINUTE), w.hold(name, w.alive("db1"))]],
  ["a permanent lock has a standby", w => [used(w, MINUTE), lock(w, { permanent: true }), hung(w)]],
  ["a long hold is declared", w => [lock(w, { holdMs: 3 * HOUR }), hung(w)]],
  ["a long hold is usual", w => [used(w, HOUR), hung(w)]],
  ["a hang is muted", w => [hung(w), mute(w, 9 * HOUR)]],
  ["two services are each other's standby", w => [lock(w, { permanent: true }), lock(w, { permanent: true }, "b"), ring(w, ["a", "b"])]],
  ["a chain of waits is no cycle", w => [lock(w, { holdMs: 3 * HOUR }), ring(w, ["a", "b"], false)]],
  ["a slow item is declared", w => [queue(w, { holdMs: 3 * HOUR }), working(w)]],
  ["a queue is declared to be drained nightly", w => [queue(w, { waitMs: 25 * HOUR }), push(w)]],
];

it.each(BROKEN)("reports that %s", (_title, code, cause, play) => {
  const w = new Situation();
  play(w);
  expect(w.warningsLater()).toMatchObject([{ code, cause: expect.stringMatching(cause) }]);
});

it.each(HEALTHY)("does not warn if %s", (_title, play) => {
  const w = new Situation();
  play(w);
  expect(w.warningsLater()).toEqual([]);
});

it("escalates from a yield to a forced break, and remembers the finding afterwards", () => {
  const w = new Situation();
  const key = hung(w);
  expect(w.warningsLater()).toMatchObject([{ action: "yield" }]);
  w.do("lock.yield", { key });
  expect(w.findings()).toMatchObject([{ action: "break", pending: { action: "yield" } }]);
  // The lease has more than a day left, which is longer than a break may wait.
  w.s.client(3).call("lock.break", { key });
  expect(w.findings()).toMatchObject([{ force: true, pending: { action: "break" } }]);
  w.do("lock.break", { key, force: true });
  w.pass(HOUR);
  const [past] = w.do("diagnosis.history", {}).findings;
  expect(past).toMatchObject({ code: "wait-long", severity: "warning", name });
  expect(Math.round((past!.endedWallMs - past!.startedWallMs) / HOUR)).toBe(2);
});

it("finds a dead holder among many keys with a TTL", () => {
  const w = new Situation();
  const client = w.s.client(3);
  for (let i = 0; i < 1_100; i++) client.call("kv.put", { key: `k${i}`, value: "", ttlMs: HOUR });
  w.pass(1_000);
  w.do("lock.acquire", { name, ttlMs: HOUR });
  w.pass(40 * MINUTE);
  expect(w.findings()).toMatchObject([{ code: "holder-silent", force: true }]);
});

it.each(["--endpoints=http://x", "--force"])("offers no command for the name %s", one => {
  const w = new Situation();
  w.hold(one, w.alive("db1"));
  expect(w.do("diagnosis.explain", { name: one }).command).toBeUndefined();
});
