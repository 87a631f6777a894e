/** A client's waiting requests do not keep out the requests that they are waiting for. */
import { afterEach, beforeEach, expect, test } from "vitest";
import type { Client } from "../../clients/typescript/core/index.js";
import { Cluster, watchFate } from "./cluster.js";

const WAITS = 8600;
const WAIT = { waitMs: 600_000 };

let cluster: Cluster;
let hf: Client;

beforeEach(() => {
  cluster = new Cluster();
  hf = cluster.connect();
  cluster.scripts["lock.acquire"] = request => {
    if (!String(request.params.name).startsWith("busy")) cluster.grant(request);
  };
  cluster.scripts["queue.claim"] = () => {};
  cluster.scripts["kv.put"] = () => {};
});
afterEach(() => cluster.close());

async function start<T>(count: number, call: (n: number) => Promise<T>) {
  const fates = Array.from({ length: count }, (_, n) => watchFate(call(n)));
  await cluster.settle();
  return fates;
}

/** Acquires the lock "outer", and then exceeds the limit on waits. */
async function holdInCrowd() {
  const [outer] = await start(1, () => hf.lock("outer").acquire());
  await start(WAITS + 300, () => hf.lock("busy").acquire(WAIT));
  return outer?.value;
}

const requestsFor = (prefix: string) =>
  cluster.node.of("lock.acquire").filter(({ params }) => String(params.name).startsWith(prefix));
const claim = (waitMs = -1) => hf.call("queue.claim", { name: "q", lease: "1", waitMs });
const put = () => hf.kv.put("k", "v");

test("a holder gets its next locks, with or without waitMs", async () => {
  await holdInCrowd();
  const fates = await start(2, n => hf.lock(`inner${n}`).acquire(n === 0 ? WAIT : {}));
  expect(fates.map(one => one.value?.name)).toEqual(["inner0", "inner1"]);
  expect(requestsFor("busy")).toHaveLength(WAITS);
});

test("the requests for one lock use the reserve one at a time, in order", async () => {
  await holdInCrowd();
  const fates = await start(3, () => hf.lock("inner").acquire(WAIT));
  for (const [n, fate] of fates.entries()) {
    expect(requestsFor("inner")).toHaveLength(n + 1);
    void fate.value?.release();
    await cluster.settle();
  }
});

test("a request takes no place while the client itself holds all permits", async () => {
  await holdInCrowd();
  await start(1, () => hf.lock("outer").acquire(WAIT));
  await start(3, () => hf.semaphore("pool", { permits: 2 }).acquire(WAIT));
  await start(3, () => hf.lock("shared", { mode: "shared" }).acquire(WAIT));
  expect(["outer", "pool", "shared"].map(name => requestsFor(name).length)).toEqual([1, 2, 3]);
});

test("the reserve is bounded, leaves room for a release, and reuses its places", async () => {
  const outer = await holdInCrowd();
  await start(300, n => hf.lock(`busy/${n}`).acquire(WAIT));
  expect(requestsFor("busy/")).toHaveLength(200);
  requestsFor("busy/")[0]?.fail("WAIT_TIMEOUT");
  await start(800, put);
  expect(requestsFor("busy/")).toHaveLength(201);
  expect(cluster.node.of("kv.put")).toHaveLength(700);
  expect(await start(1, async () => outer?.release())).toEqual([{ value: { heldToTheEnd: true } }]);
});

test("generic waits stay behind earlier calls, and then let later calls in", async () => {
  await start(701, put);
  await start(800, () => claim());
  await start(1, put);
  expect(cluster.node.of("queue.claim")).toEqual([]);
  for (const request of cluster.node.of("kv.put").slice(0, 2)) request.ok({ revision: 1 });
  await cluster.settle();
  const ops = cluster.node.requests.map(({ op }) => op).slice(-802);
  expect(ops).toEqual(["kv.put", ...Array(800).fill("queue.claim"), "kv.put"]);
});

test("generic calls that do not wait count as ordinary calls", async () => {
  await start(701, () => claim(0));
  expect(cluster.node.of("queue.claim")).toHaveLength(700);
});

test("surplus generic waits are held back, and not rejected", async () => {
  await start(600, () => claim());
  const locks = await start(WAITS, () => hf.lock("busy").acquire());
  const params = { name: "q", lease: "1", waitMs: -1 };
  const timeoutMs = Number.POSITIVE_INFINITY;
  const claims = await start(200, () => hf.call("queue.claim", params, { timeoutMs }));
  expect([...locks, ...claims].filter(one => "error" in one)).toEqual([]);
  expect(cluster.node.of("queue.claim")).toHaveLength(700);
  cluster.node.of("queue.claim")[0]?.ok({ items: [] });
  await cluster.settle();
  expect(cluster.node.of("queue.claim")).toHaveLength(701);
});

test("generic waits and other waits share one bound", async () => {
  await start(9000, () => claim());
  await start(400, () => hf.lock("busy").acquire(WAIT));
  expect(requestsFor("busy")).toHaveLength(300);
});

test("a burst of generic waits delays a lock request, and does not make it fail", async () => {
  await start(1, () => hf.lock("first").run(() => {}));
  await start(9300, () => claim());
  const [lock] = await start(1, () => hf.lock("free").acquire());
  expect(lock).toEqual({});
  cluster.node.of("queue.claim")[0]?.ok({ items: [] });
  await cluster.settle();
  expect(lock?.value?.name).toBe("free");
});
