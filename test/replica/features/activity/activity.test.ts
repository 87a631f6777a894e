/** The last hour of locks and queues, as each node records it. */
import { describe, expect, it } from "vitest";
import {
  MAX_NAMES,
  MINUTE_MS,
  Minutes,
} from "../../../../src/replica/features/activity/minutes.js";
import { Cluster } from "../../cluster.js";

const TTL = { ttlMs: 3_600_000 };

const nextMinute = (s: Cluster): void => s.loop.advance(MINUTE_MS - (s.loop.wallMs() % MINUTE_MS));
const ofLock = (s: Cluster, node = 1) =>
  s.result(s.client(node).call("activity.lock", { name: "a" })).minutes;
const ofQueue = (s: Cluster, node = 1) =>
  s.result(s.client(node).call("activity.queue", { name: "q" })).minutes;

/** Takes four minutes: a grant, two waiters, nothing, and a release. */
function contend(s: Cluster): void {
  const client = s.client();
  nextMinute(s);
  const { key } = s.result(client.call("lock.acquire", { name: "a", ...TTL })) as { key: string };
  nextMinute(s);
  for (const _ of [1, 2]) client.call("lock.acquire", { name: "a", ...TTL, waitMs: -1 });
  nextMinute(s);
  nextMinute(s);
  s.result(client.call("lock.release", { key }));
}

it("counts a lock's waiters and hold times, also in minutes without events", () => {
  const s = new Cluster();
  contend(s);
  nextMinute(s);
  const minutes = ofLock(s);
  expect(minutes).toHaveLength(60);
  expect(minutes.slice(-6).map(({ waiters }) => waiters)).toEqual([0, 0, 2, 2, 2, 1]);
  expect(minutes.filter(({ grants }) => grants > 0)).toMatchObject([
    { grants: 1, meanHoldMs: 3 * MINUTE_MS, longestHoldMs: 3 * MINUTE_MS },
  ]);
});

it("counts a queue's backlog and attempts, even after the queue has become empty", () => {
  const s = new Cluster();
  const client = s.client();
  const name = "q";
  const claim = () => {
    const { items } = s.result(client.call("queue.claim", { name, ...TTL }));
    return { name, token: items[0]!.token };
  };
  nextMinute(s);
  s.result(client.call("queue.push", { name, items: [{ value: "1" }, { value: "2" }] }));
  s.result(client.call("queue.nack", { ...claim(), outcome: "return" }));
  s.result(client.call("queue.nack", { ...claim(), delayMs: 0 }));
  s.result(client.call("queue.nack", { ...claim(), outcome: "dead" }));
  s.result(client.call("queue.ack", claim()));
  nextMinute(s);
  nextMinute(s);
  s.result(client.call("queue.requeue", { name }));
  s.result(client.call("queue.purge", { name }));
  nextMinute(s);
  expect(ofQueue(s).slice(-4)).toMatchObject([
    { backlog: 2, done: 1, failed: 2 },
    { backlog: 0, done: 0, failed: 0 },
    { backlog: 1, done: 0, failed: 0 },
    { backlog: 0, done: 0, failed: 0 },
  ]);
});

it("counts entries that are applied late in the minutes in which they happened", () => {
  const s = new Cluster(3);
  s.logs.isolate(s.log(3));
  contend(s);
  nextMinute(s);
  s.logs.rejoin(s.log(3));
  s.loop.settle();
  expect(ofLock(s, 3)).toEqual(ofLock(s, 1));
});

it("omits the minutes that a snapshot hides, and continues from the snapshot's state", () => {
  const s = new Cluster(3, { snapshotAfterBytes: 1 });
  s.logs.isolate(s.log(3));
  contend(s);
  s.loop.advance(5_000);
  s.log(3).jump(s.log(1));
  s.loop.settle();
  s.logs.rejoin(s.log(3));
  expect(ofLock(s, 3)).toEqual([]);
  nextMinute(s);
  nextMinute(s);
  s.client().call("lock.acquire", { name: "a", ...TTL, waitMs: -1 });
  s.loop.settle();
  expect(ofLock(s, 3).map(({ waiters }) => waiters)).toEqual([1, 2]);
});

it("requires permission to see the name", () => {
  const s = new Cluster();
  const [admin, ana] = [s.client(), { user: "ana", password: "a" }];
  for (const user of [{ user: "root", password: "r" }, ana]) s.result(admin.call("user.add", user));
  s.result(admin.call("auth.configure", { mode: "on" }));
  for (const operation of ["activity.lock", "activity.queue"] as const)
    expect(s.code(s.known(ana).call(operation, { name: "a" }))).toBe("PERMISSION_DENIED");
});

describe("the table of minutes", () => {
  const at = (minute: number): number => (1_000 + minute) * MINUTE_MS;

  it("stays bounded in a flood of names, and keeps the names that have waiters", () => {
    const table = new Minutes();
    for (let minute = 0; minute < 5; minute++) {
      for (let i = 0; i < 3_000; i++) table.move(`job/${minute}/${i}`, at(minute), 0, 0);
      table.move("contended", at(minute), minute, minute + 1);
      expect(table.size).toBeLessThanOrEqual(MAX_NAMES);
    }
    expect(table.read("contended", at(4), 5).map(({ peak }) => peak)).toEqual([2, 3, 4, 5]);
    expect(table.read("job/4/2999", at(4), 0)).toEqual([]);
  });

  it("forgets a name after an hour without events", () => {
    const table = new Minutes();
    table.move("old", at(0), 0, 1);
    table.move("new", at(60), 0, 1);
    expect(table.size).toBe(1);
  });

  it("tolerates a small step back of the clock, and starts again after a large step", () => {
    const table = new Minutes();
    table.move("a", at(100), 0, 1);
    table.move("a", at(99), 1, 7);
    expect(table.read("a", at(99), 7).at(-1)).toMatchObject({ minute: 1_100, peak: 7 });
    table.move("a", at(0), 7, 3);
    expect(table.read("a", at(1), 3)).toMatchObject([{ minute: 1_001, peak: 3 }]);
  });
});
