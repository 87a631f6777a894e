/** A client in a namespace uses a cluster in which only one member supports namespaces. */
import { type Client, connect, connectOver, nodePlatform } from "holdfast-client";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { RELEASES } from "../../scripts/test/peer-releases.js";
import { holdfast } from "../e2e/cli/holdfast.js";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { programsOf } from "./released.js";

const PATH = "/ns/Staging/Billing";
/** A busy client looks for the leader at most this often. */
const SEEK_EVERY_MS = 10_000;

let cluster: Cluster;
let leader: Node;
let follower: Node;
let upgraded: Node;

beforeAll(async () => {
  const { server } = await programsOf(RELEASES.find(one => one.version === "0.12.0")!);
  cluster = await Cluster.plan(3);
  [leader, follower, upgraded] = cluster.nodes as [Node, Node, Node];
  for (const node of [leader, follower]) node.start(server);
  upgraded.start();
  await cluster.ready();
  await cluster.until("an old leader", async () => {
    await leader.post("/v1/cluster/transfer", { to: leader.name });
    return (await upgraded.status()).leader === (await leader.status()).nodeId;
  });
});
afterAll(() => cluster.close());

function closedLater(client: Client): Client {
  onTestFinished(() => client.close());
  return client;
}

test("the old members reject the client, and its error names the remedy", async () => {
  const client = closedLater(connect([leader.url + PATH, follower.url + PATH]));
  const error = await client.kv.put("rejected", "1").catch((thrown: Error) => thrown);
  expect(error).toMatchObject({
    outcome: "not-applied",
    message: expect.stringMatching(
      /: the namespace Staging\/Billing needs Holdfast 0\.13\.0 or later; upgrade the node$/,
    ),
  });
});

test("a lock through the upgraded member excludes the full name on an old member", async () => {
  const endpoints = cluster.endpoints.map(url => url + PATH);
  const inside = closedLater(connect(endpoints, { preferredEndpoints: leader.url }));
  const outside = closedLater(connect(follower.url));
  const held = await inside.lock("a").acquire();
  const fullName = outside.lock("Staging/Billing/a");
  await expect(fullName.acquire({ waitMs: 0 })).rejects.toMatchObject({ code: "LOCK_HELD" });
  await outside.lock("a").acquire({ waitMs: 0 });
  await held.release();
  await fullName.acquire({ waitMs: 0 });
  await expect(inside.lock("a").acquire({ waitMs: 0 })).rejects.toMatchObject({
    code: "LOCK_HELD",
  });
});

test("a busy client stays at the upgraded member, and rarely dials the old leader", async () => {
  const dialled: string[] = [];
  const platform: typeof nodePlatform = {
    ...nodePlatform,
    dial: (url, events) => {
      dialled.push(url);
      return nodePlatform.dial(url, events);
    },
  };
  const client = closedLater(connectOver(platform, upgraded.url + PATH, { discover: true }));
  const write = () => Promise.all(Array.from({ length: 50 }, () => client.kv.put("busy", "1")));
  const leaderDials = () => dialled.filter(url => url.includes(new URL(leader.url).host)).length;
  const startMs = performance.now();
  await cluster.until("an attempt to move", () => write().then(() => leaderDials() > 0));
  for (let batch = 0; batch < 20; batch++) await write();

  expect(dialled.length).toBeLessThanOrEqual(2 + (performance.now() - startMs) / SEEK_EVERY_MS);
  for (const url of dialled) expect(new URL(url).pathname).toBe(`${PATH}/v1/ws`);
  expect((await client.cluster.status()).name).toBe(upgraded.name);
  expect((await leader.post("/v1/kv/get", { key: "busy" })).status).toBe(404);
  expect((await leader.post("/v1/kv/get", { key: "Staging/Billing/busy" })).status).toBe(200);
});

test("the upgraded member clears a namespace through the old leader", async () => {
  const client = closedLater(connect(`${upgraded.url}/ns/CI`));
  await client.kv.put("a", "1");
  await client.queue("mail").push("hello");
  await client.lock("report").acquire();
  const deleted = await client.clearNamespace({ force: true });
  expect(deleted).toMatchObject({ keys: 1, locks: 1, queues: 1, items: 1 });
  expect((await leader.post("/v1/kv/range", { prefix: "CI/" })).body.records).toEqual([]);
});

test("holdfast acquire fails before it waits, on an old and on an upgraded member", async () => {
  await leader.post("/v1/lock/acquire", { name: "deploy", ttlMs: 600_000 });
  for (const { url } of [follower, upgraded])
    expect(await holdfast(["acquire", "deploy", "--ttl", "1h"], { endpoints: url })).toMatchObject({
      code: 4,
      out: "",
      err: expect.stringMatching(/^holdfast: \w+: acquire needs Holdfast 0\.13\.0.*finalize.*\n$/),
    });
});

test("holdfast export names the release that it needs", async () => {
  const { code, err } = await holdfast(["export", "app"], { endpoints: follower.url });
  expect({ code, err }).toEqual({ code: 4, err: expect.stringContaining("need a node of 0.13.0") });
});
