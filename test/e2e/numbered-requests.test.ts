/** HTTP requests that are identified by `client` and `id`, used as a thin client uses them. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:http2";
import { json } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Cluster, type Node } from "./harness/cluster.js";
import { until } from "./harness/until.js";

let cluster: Cluster;
let first: Node;
let second: Node;

beforeAll(async () => {
  cluster = await Cluster.start();
  [first, second] = cluster.nodes as [Node, Node, Node];
});
afterAll(() => cluster.close());

/** Returns a function that builds the paths of a new client. */
function newClient(): (operation: string, id: number) => string {
  const client = randomBytes(8).toString("hex");
  return (operation, id) => `/v1/${operation.replace(".", "/")}?client=${client}&id=${id}`;
}

const call = async (operation: string, params: object) =>
  (await second.post(`/v1/${operation.replace(".", "/")}`, params)).body;

/** Sends a request that is going to wait, and returns a function that closes its connection. */
function sendWaiting(node: Node, path: string, params: object): () => Promise<unknown> {
  const abort = new AbortController();
  const options = { method: "POST", body: JSON.stringify(params), signal: abort.signal };
  const closed = fetch(node.url + path, options).catch(() => null);
  return () => {
    abort.abort();
    return closed;
  };
}

const failure = (code: string) => ({ body: { error: { code } } });

const waiterOf = (name: string) =>
  until("a waiter", async () => {
    const { waiters } = await call("lock.inspect", { name });
    return (waiters as { key: string; lease: string }[])[0];
  });

test("a retry on another node gets the stored response, until the next ID is used", async () => {
  const path = newClient();
  const next = (node: Node, id: number, name = "retried") =>
    node.post(path("sequence.next", id), { name });
  expect((await next(first, 1)).body).toEqual({ first: 1, last: 1 });
  expect((await next(second, 1)).body).toEqual({ first: 1, last: 1 });
  expect(await next(second, 1, "other")).toMatchObject(failure("REQUEST_ID_REUSED"));
  expect((await next(second, 7)).body).toEqual({ first: 2, last: 2 });
  for (const id of [1, 6]) expect(await next(first, id)).toMatchObject(failure("REQUEST_EXPIRED"));
});

test("a retry over HTTP/2 gets the stored response", async () => {
  const path = newClient()("sequence.next", 1);
  const { body } = await first.post(path, { name: "h2" });
  const session = connect(second.url);
  const stream = session.request({ ":method": "POST", ":path": path }).end('{"name":"h2"}');
  await once(stream, "response");
  expect(await json(stream)).toEqual(body);
  session.close();
});

describe("A lock request keeps its position", () => {
  test.each(["disconnect", "stop", "kill"] as const)("after a %s", async fault => {
    const name = `position/${fault}`;
    const holder = await call("lock.acquire", { name, ttlMs: 60_000 });
    const path = newClient()("lock.acquire", 1);
    const params = { name, ttlMs: 60_000, waitMs: -1 };
    const disconnect = sendWaiting(first, path, params);
    const { key, lease } = await waiterOf(name);
    if (fault !== "disconnect") await first[fault]();
    await disconnect();
    if (fault !== "disconnect") first.start();
    await cluster.ready();
    for (const node of [first, second])
      expect(await node.post(path, { ...params, pollMs: 1 })).toEqual({
        status: 202,
        body: { waiting: true, position: 1, lease },
      });
    await call("lock.release", { key: holder.key });
    expect(await first.post(path, params)).toMatchObject({ status: 200, body: { key, lease } });
  });
});

test("an abandoned lock request reveals its lease to a short poll, also after the grant", async () => {
  const name = "abandoned";
  const holder = await call("lock.acquire", { name, ttlMs: 60_000 });
  const path = newClient();
  const params = { name, ttlMs: 60_000, waitMs: -1 };
  const disconnect = sendWaiting(first, path("lock.acquire", 1), params);
  await waiterOf(name);
  await disconnect();
  await call("lock.release", { key: holder.key });
  const { body } = await second.post(path("lock.acquire", 1), { ...params, pollMs: 1 });
  await second.post(path("lease.revoke", 2), { lease: body.lease });
  const late = await first.post(path("lock.acquire", 1), params);
  expect(late).toMatchObject(failure("REQUEST_EXPIRED"));
  expect(await call("lock.inspect", { name })).toMatchObject({ holders: [], waiters: [] });
});

const CLAIMS = [
  {
    operation: "queue.claim",
    create: async (name: string) => ({ name }),
    addWork: (name: string) => call("queue.push", { name, value: "work" }),
    isWaiting: async (name: string) =>
      JSON.stringify(await call("queue.list", { prefix: name, workers: true })).includes("thin"),
    work: { body: { items: [{ value: "work", attempt: 1 }] } },
    none: { body: { items: [] } },
  },
  {
    operation: "job.claim",
    create: async (job: string) => {
      await call("job.define", { job, cron: "0 0 29 2 *" });
      return { job };
    },
    addWork: (job: string) => call("job.run", { job }),
    isWaiting: async (job: string) =>
      JSON.stringify((await call("job.get", { job })).workers).includes("thin"),
    work: { body: { attempt: 1 } },
    none: failure("NO_RUN_DUE"),
  },
];

describe.each(CLAIMS)("A waiting $operation", ({ operation, work, none, ...source }) => {
  /** The first copy stays connected, as if its node had not noticed the client's disconnect. */
  async function waiting(suffix: string) {
    const name = `${operation}-${suffix}`;
    if (operation === "queue.claim") await call("queue.configure", { name, maxAttempts: 3 });
    const { lease } = await call("lease.grant", { ttlMs: 60_000, owner: "thin" });
    const params = { ...(await source.create(name)), lease };
    const path = newClient();
    const firstCopy = first.post(path(operation, 1), { ...params, waitMs: 60_000 });
    await until("the worker to be listed", () => source.isWaiting(name));
    const claimNow = (id: number) => second.post(path(operation, id), { ...params, waitMs: 0 });
    return { name, firstCopy, claimNow };
  }

  test("returns its work again to a copy that does not wait", async () => {
    const { name, firstCopy, claimNow } = await waiting("claimed");
    await source.addWork(name);
    expect(await firstCopy).toMatchObject(work);
    expect(await claimNow(1)).toMatchObject(work);
  });

  test("is finished by a copy that does not wait", async () => {
    const { name, firstCopy, claimNow } = await waiting("finished");
    expect(await claimNow(1)).toMatchObject(none);
    expect(await firstCopy).toMatchObject(none);
    await source.addWork(name);
    expect(await claimNow(1)).toMatchObject(none);
    expect(await claimNow(2)).toMatchObject(work);
  });

  test("claims nothing once a later ID has been used", async () => {
    const { name, firstCopy, claimNow } = await waiting("overtaken");
    expect(await claimNow(2)).toMatchObject(none);
    await source.addWork(name);
    expect(await firstCopy).toMatchObject(failure("REQUEST_EXPIRED"));
    expect(await claimNow(3)).toMatchObject(work);
  });
});

// This test runs last, because it enables access control.
test("each user has its own client IDs", async () => {
  for (const user of ["root", "ana"]) await call("user.add", { user, password: "long secret" });
  await call("user.grant", { user: "ana", role: "root" });
  await call("auth.configure", { mode: "on" });
  const path = newClient();
  const next = async (user: string, id: number) => {
    const authorization = `Basic ${btoa(`${user}:long secret`)}`;
    const params = { name: "users" };
    return (await second.post(path("sequence.next", id), params, { authorization })).body.first;
  };
  const numbers = [await next("ana", 5), await next("root", 1), await next("ana", 5)];
  expect(numbers).toEqual([1, 2, 1]);
});
