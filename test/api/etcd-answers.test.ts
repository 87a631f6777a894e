/** Requests of etcd's own tools whose answers were seen to differ from etcd's. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { bytesOf, numberOf } from "../../src/etcd/v3/values.js";
import { GrpcClient } from "./grpc-client.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";
import { rev } from "./revisions.js";
import { startWholeNode, type WholeNode } from "./whole-node.js";

let fake: NodeUnderTest;
let whole: WholeNode;
beforeAll(async () => {
  fake = await startNode();
  whole = await startWholeNode();
});
afterAll(async () => {
  await fake.stop();
  await whole.stop();
});

test("one body has several requests for a stream", async () => {
  fake.coordinator.scripts["watch.start"] = call => call.succeed({ revision: rev(12) });
  const before = fake.coordinator.calls.length;
  const abort = new AbortController();
  const body =
    '{"create_request":{"key":"fQ==","watch_id":"7"}}\n {"create_request":{"key":"Yg=="}}';
  const response = await fetch(`${fake.url}/v3/watch`, {
    method: "POST",
    body,
    signal: abort.signal,
  });
  await expect.poll(() => fake.coordinator.calls.length).toBe(before + 2);
  const keys = fake.coordinator.calls.slice(-2).map(({ params }) => params["key"]);
  expect([response.status, ...keys]).toEqual([200, "}", "b"]);
  abort.abort();
  const broken = await fake.ask("POST", "/v3/watch", { body: `${body}}` });
  expect([broken.status, fake.coordinator.calls.length]).toEqual([400, before + 2]);
});

test("progress that is asked for right after a watch's creation is reported", async () => {
  const client = new GrpcClient(whole.url);
  const watch = client.open("/etcdserverpb.Watch/Watch", ["WatchRequest", "WatchResponse"]);
  const { revision } = (await whole.ask("PUT", "/v1/kv/other", { body: "" })).json;
  watch.send({ create_request: { key: bytesOf("k"), start_revision: revision } });
  watch.send({ progress_request: {} });
  expect((await watch.next()).created).toBe(true);
  expect(numberOf((await watch.next()).watch_id)).toBe(-1);
  client.close();
});

test("whether users must log in is told without a login", async () => {
  const { coordinator } = fake;
  const { refusalOf } = coordinator;
  const refused = { code: "NOT_AUTHENTICATED", message: "who?" } as const;
  coordinator.refusalOf = () => refused;
  coordinator.scripts["auth.status"] = call => call.fail(refused);
  const { status, json } = await fake.ask("POST", "/v3/auth/status", { body: "{}" });
  expect([status, json.enabled]).toEqual([200, true]);
  coordinator.refusalOf = refusalOf;
});

test("the names of a lease's keys are told to those who may read them", async () => {
  const { coordinator } = fake;
  coordinator.scripts["lease.get"] = call =>
    call.succeed({ lease: "7", ttlMs: 9_000, remainingMs: 5_000, keys: ["secret"] });
  coordinator.scripts["kv.txn"] = call => call.fail({ code: "PERMISSION_DENIED", message: "no" });
  Object.assign(coordinator, { enforcesPermissions: true });
  const ask = (body: string) => fake.ask("POST", "/v3/lease/timetolive", { body });
  expect((await ask('{"ID":7,"keys":true}')).status).toBe(403);
  expect((await ask('{"ID":7}')).status).toBe(200);
  Object.assign(coordinator, { enforcesPermissions: false });
});

test("/v2/machines is sorted, and has the asked node until it knows any", async () => {
  const shown = async (urls: readonly string[]): Promise<string> => {
    const members = urls.map(url => ({ id: "a1", name: "n", peerUrls: [], clientUrls: [url] }));
    fake.coordinator.scripts["cluster.members"] = call => call.succeed({ members });
    return (await fake.ask("GET", "/v2/machines")).text;
  };
  expect(await shown(["http://b:1", "http://a:1"])).toBe("http://a:1, http://b:1");
  expect(await shown([])).toBe(fake.url);
});

test("/v2/stats tells who leads", async () => {
  const self = await fake.ask("GET", "/v2/stats/self");
  const leader = await fake.ask("GET", "/v2/stats/leader");
  expect(self.json).toMatchObject({ name: "one", state: "StateLeader" });
  expect(leader.json).toEqual({ leader: self.json.id, followers: {} });
});

test("POST /v2/members adds a member that becomes a voter", async () => {
  const peerUrls = ["http://10.0.0.4:2380"];
  const added = { id: "a4", name: "", peerUrls, clientUrls: [], role: "learner" } as const;
  fake.coordinator.scripts["cluster.add"] = call =>
    call.succeed({ member: "a4", members: [added] });
  const post = (body: object) =>
    fake.ask("POST", "/v2/members", {
      body: JSON.stringify(body),
      headers: { "content-type": "application/json" },
    });
  const { status, json } = await post({ peerURLs: peerUrls });
  expect(fake.coordinator.calls.at(-1)?.params).toEqual({ peerUrls, promote: true });
  expect([status, json]).toEqual([201, { id: "a4", name: "", peerURLs: peerUrls, clientURLs: [] }]);
  expect((await post({ peerURLs: ["10.0.0.4"] })).status).toBe(400);
  fake.coordinator.scripts["cluster.add"] = call =>
    call.fail({ code: "MEMBER_EXISTS", message: "it is a member" });
  expect(await post({ peerURLs: peerUrls })).toMatchObject({
    status: 409,
    json: { message: "it is a member" },
  });
});
