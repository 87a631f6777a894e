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
const configure = (w: Situation, how: object) => w.do("queue.configure", { name, ...how });
const claim = (w: Situation, lease = w.alive("w1")) =>
  w.do("queue.claim", { name, lease }).items[0]!.token;
const work = (w: Situation, lease?: string) => w.do("queue.ack", { name, token: claim(w, lease) });
const backlog = (w: Situation, length: number, more: object = {}) =>
  w.do("queue.push", { name, items: Array.from({ length }, () => ({ value: "", ...more })) });
const kill = (w: Situation) => w.do("queue.nack", { name, token: claim(w), outcome: "dead" });

function acquire(w: Situation, how: object, owner = "db1"): string {
  return (w.do("lock.acquire", { lease: w.alive(owner), name, ...how }) as { key: string }).key;
}
function request(w: Situation, how: object): void {
  w.s.client(3).call("lock.acquire", { lease: w.alive("waiter"), waitMs: -1, ...how });
  w.pass(10);
}
function campaign(w: Situation): void {
  for (const value of ["n1", "n2"])
    w.s.client(3).call("election.campaign", { name, value, lease: w.alive(value), waitMs: -1 });
  w.pass(10);
}
/** Hands the lock to the next waiter at each step, while `waiting` requests stay queued. */
function takeTurns(w: Situation, ms: number, waiting: number, lease?: string): void {
  w.hold(name, lease ?? w.alive("db1"));
  for (let i = 0; i < waiting; i++) w.wait(name, lease);
  w.every(ms, () => {
    w.do("lock.release", { key: w.do("lock.inspect", { name }).holders[0]!.key });
    w.wait(name, lease);
  });
}
function reportProgress(w: Situation): void {
  const key = hung(w);
  w.every(5 * MINUTE, () => w.do("lock.annotate", { key, progress: `${w.s.loop.wallMs()}` }));
}
function run(w: Situation, outcome: "done" | "failed"): void {
  const slot = Math.floor(w.s.loop.wallMs() / MINUTE) * MINUTE;
  const { key } = w.do("slot.claim", { job: name, slot, lease: w.alive("web1") });
  w.do("slot.finish", { key, outcome });
  w.pass(MINUTE);
}
function runs(w: Situation, count: number): void {
  for (let i = 0; i < count; i++) run(w, "done");
}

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
  ["a rate limit exceeds a declared wait", "backlog-old", /at most 60 min is/, w => [configure(w, { rateLimit: 1, rateWindowMs: 9 * HOUR }), queue(w, { waitMs: HOUR }), backlog(w, 2), work(w)]],
  ["a slow worker's queue stays full", "queue-full", /waiting for up to/, w => [configure(w, { maxItems: 9 }), backlog(w, 9), w.every(2 * MINUTE, () => [work(w), push(w)])]],
  ["a queue has no worker", "no-worker", /^No worker/, push],
  ["a reader hangs while a writer waits", "wait-long", /^db1 has held/, w => [acquire(w, { mode: "shared" }), w.wait(name)]],
  ["all permits of a semaphore hang", "wait-long", /^db1 has held/, w => [acquire(w, { permits: 2 }), acquire(w, { permits: 2 }, "db2"), request(w, { name, permits: 2 })]],
  ["a holder hangs while its own second task waits", "wait-long", /^db1 has held/, w => { const lease = w.alive("db1"); w.hold(name, lease); w.wait(name, lease); }],
  ["a mute covers another code", "wait-long", /^db1/, w => [hung(w), w.do("diagnosis.mute", { kind: "lock", name, code: "deadlock", forMs: 9 * HOUR, why: "known" })]],
  ["a declaration was cleared", "wait-long", /^db1/, w => [lock(w, { permanent: true }), hung(w), lock(w, {})]],
  ["the worker has left", "no-worker", /^No worker.* 2 items/, w => [backlog(w, 3), work(w)]],
  ["a delayed item is due and has no worker", "no-worker", /^No worker/, w => backlog(w, 1, { delayMs: 90 * MINUTE })],
  ["no worker returns after a rate limit", "no-worker", /^No worker/, w => [configure(w, { rateLimit: 1, rateWindowMs: HOUR }), backlog(w, 2), work(w)]],
  ["a queue was left paused", "queue-paused", /paused by ana/, w => [push(w), configure(w, { paused: true, by: "ana" })]],
  ["an item died recently", "dead-items", /^1 item failed/, w => [backlog(w, 2), kill(w), work(w)]],
  ["a group moves too slowly", "backlog-old", /87 items have been waiting for up to (119 min|2 h)/, w => [queue(w, { waitMs: HOUR }), backlog(w, 99, { group: "g" }), w.every(10 * MINUTE, () => work(w))]],
  ["a group waits behind a claimed item", "backlog-old", /2 items/, w => [queue(w, { waitMs: HOUR, holdMs: 9 * HOUR }), backlog(w, 3, { group: "g" }), claim(w)]],
  ["a group has no worker", "no-worker", /9 items/, w => backlog(w, 9, { group: "g" })],
  ["a dead item blocks its group", "dead-item-blocks", /blocking its group "g"/, w => [configure(w, { blockOnDead: true }), backlog(w, 2, { group: "g" }), kill(w)]],
  ["a job's last run failed", "run-failed", /failed on web1/, w => run(w, "failed")],
  ["a frequent job has stopped", "run-late", /run/, w => runs(w, 6)],
  ["a member is unreachable", "member-away", /majority if one more member fails/, w => [w.s.logs.isolate(w.s.log(1)), w.s.logs.elect(w.s.log(3))]],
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
  ["an election has a standby", campaign],
  ["two tasks of one client take turns", w => takeTurns(w, 2 * MINUTE, 1, w.alive("web1"))],
  ["a long line of waiters keeps moving", w => takeTurns(w, 3 * MINUTE, 25)],
  ["a slow holder reports progress", reportProgress],
  ["a hold ends at its time limit", w => [w.do("lock.configure", { name, maxHoldMs: 3 * HOUR }), hung(w)]],
  ["readers share a lock for hours", w => [acquire(w, { mode: "shared" }), acquire(w, { mode: "shared" }, "db2")]],
  ["a semaphore has a free permit", w => acquire(w, { permits: 2 })],
  ["a worker keeps up with a long backlog", w => [backlog(w, 99), w.every(1.5 * MINUTE, () => work(w))]],
  ["an item is delayed until tomorrow", w => backlog(w, 1, { delayMs: 24 * HOUR })],
  ["an item is due tomorrow by the wall clock", w => backlog(w, 1, { atMs: w.s.loop.wallMs() + 24 * HOUR })],
  ["an empty queue is paused", w => configure(w, { paused: true })],
  ["a group's items were delayed for longer than its declared wait", w => [queue(w, { waitMs: HOUR }), backlog(w, 2, { group: "g", delayMs: 1.5 * HOUR })]],
  ["a group's only item takes longer than the declared wait", w => [queue(w, { waitMs: HOUR, holdMs: 9 * HOUR }), backlog(w, 1, { group: "g" }), claim(w)]],
  ["a claim ends at its time limit", w => [configure(w, { maxRunMs: 3 * HOUR }), working(w)]],
  ["a rate limit holds items back", w => [
    configure(w, { rateLimit: 1, rateWindowMs: 9 * HOUR }), backlog(w, 2), work(w),
  ]],
  ["a slow item has used up the rate limit", w => [configure(w, { rateLimit: 1, rateWindowMs: 9 * HOUR }), working(w)]],
  ["a job has run too rarely to guess its schedule", w => runs(w, 2)],
  ["a job runs every ten minutes", w => w.every(10 * MINUTE, () => run(w, "done"))],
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
  expect(w.pastWarnings()).toEqual([]);
});

it("explains that a name's finding is muted, and by whom", () => {
  const w = new Situation();
  hung(w);
  w.pass(HOUR + MINUTE);
  expect(w.do("diagnosis.explain", { name }).needsPerson).toBe(true);
  w.do("diagnosis.mute", { kind: "lock", name, forMs: HOUR, why: "migration", by: "ana" });
  expect(w.do("diagnosis.explain", { name })).toMatchObject({
    needsPerson: false,
    answer: expect.stringMatching(/muted by ana for another .*"migration"/),
    findings: [{ severity: "notice", muted: { severity: "warning" } }],
  });
});

it("does not say that a holder waits for its own lock if its tasks take turns", () => {
  const w = new Situation();
  takeTurns(w, MINUTE, 1, w.alive("web1"));
  const { answer, command } = w.do("diagnosis.explain", { name });
  expect(answer).not.toContain("itself");
  expect(command).toBe("holdfast who a");
});

it("resolves a deadlock by the break that it offers", () => {
  const w = new Situation();
  ring(w, ["a", "b"]);
  w.pass(2 * MINUTE);
  const [found] = w.findings();
  expect(found).toMatchObject({ action: "break", cycle: [{ holds: "b" }, { holds: "a" }] });
  w.s.client(3).call("lock.break", { key: found!.key! });
  expect(w.findings()).toMatchObject([{ force: true, pending: { action: "break" } }]);
  w.do("lock.break", { key: found!.key!, force: true });
  expect(w.findings()).toEqual([]);
});

it("offers no yield for a holder that uses etcd's API", () => {
  const w = new Situation();
  const lease = w.alive("");
  w.do("kv.put", { key: `${name}/${lease}`, value: "", lease });
  w.wait(name);
  expect(w.warningsLater()).toMatchObject([
    { action: "break", force: true, cannotBeNotified: true, code: "wait-long" },
  ]);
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

it("names the unreachable members even without a majority", () => {
  const w = new Situation();
  expect(w.do("diagnosis.list", {}).unreachable).toBeUndefined();
  for (const node of [1, 2]) w.s.logs.isolate(w.s.log(node));
  w.pass(MINUTE);
  expect(w.do("diagnosis.list", {}).unreachable).toHaveLength(2);
});

it("keeps the warning about a declared limit if a deadlock is only possible", () => {
  const w = new Situation();
  lock(w, { holdMs: MINUTE });
  lock(w, { holdMs: 9 * HOUR }, "b");
  ring(w, ["a", "b"]);
  w.pass(5 * MINUTE);
  expect(w.findings()).toMatchObject([
    { code: "wait-long", severity: "warning", name },
    { code: "deadlock", severity: "notice" },
  ]);
  expect(w.do("diagnosis.explain", { name }).needsPerson).toBe(true);
});

it("reports a warning behind thousands of notices", () => {
  const w = new Situation();
  const client = w.s.client(3);
  for (let i = 0; i < 5_000; i++) client.call("queue.configure", { name: `q${i}`, paused: true });
  w.do("queue.configure", { name: "z", paused: true });
  w.do("queue.push", { name: "z", value: "" });
  w.do("diagnosis.expect", { kind: "queue", name: "z", waitMs: 1 });
  w.pass(1_000);
  expect(w.findings()[0]).toMatchObject({ name: "z", severity: "warning" });
});

it("writes the time only once a minute after a lock has been held for long", () => {
  const w = new Situation();
  w.hold(name, w.alive("db1"));
  w.pass(HOUR);
  const before = w.do("cluster.status", {}).commitIndex;
  w.pass(HOUR);
  expect(w.do("cluster.status", {}).commitIndex - before).toBeLessThanOrEqual(60);
});
