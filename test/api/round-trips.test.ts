/** A real node accepts every number that it has issued, wherever a client may send it back. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { startWholeNode, type WholeNode } from "./whole-node.js";

let node: WholeNode;
beforeAll(async () => {
  node = await startWholeNode();
});
afterAll(() => node.stop());

const call = async (path: string, params: object) =>
  (await node.ask("POST", `/v1/${path}`, { body: JSON.stringify(params) })).json;

const put = (path: string, body: string, headers: Record<string, string> = {}) =>
  node.ask("PUT", path, { body, headers });

/** Returns the text of a streamed response, as soon as the text matches `end`. */
async function streamed(path: string, end: RegExp, init: RequestInit = {}): Promise<string> {
  const response = await fetch(`${node.url}${path}`, init);
  let text = "";
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk);
    if (end.test(text)) break;
  }
  return text;
}

test("an event stream resumes after its own event id", async () => {
  await put("/v1/kv/config", "old");
  const [, id = ""] = /id: (\d+)/.exec(await streamed("/v1/watch?key=config", /id: \d+\n/)) ?? [];
  const { revision } = (await put("/v1/kv/config", "new")).json;
  const headers = { "last-event-id": id };
  const text = await streamed("/v1/watch?key=config", /"new"/, { headers });
  expect(text).toContain(`id: ${revision}\ndata:`);
});

test("an entity tag and a revision are conditions, and select a past value", async () => {
  const first = await put("/v1/kv/tagged", "1");
  const headers = { "if-match": `${first.headers["etag"]}` };
  const second = await put("/v1/kv/tagged", "2", headers);
  expect([second.status, (await put("/v1/kv/tagged", "3", headers)).status]).toEqual([200, 412]);
  expect((await put(`/v1/kv/tagged?prevRevision=${second.json.revision}`, "4")).status).toBe(200);
  const past = await node.ask("GET", `/v1/kv/tagged?revision=${first.json.revision}`);
  expect(past.json.value).toBe("1");
});

test("a lock's token guards a write, and releases the lock", async () => {
  const { token } = await call("lock/acquire", { name: "job", ttlMs: 60_000 });
  const guarded = async () => (await put(`/v1/kv/state?heldBy=job&token=${token}`, "")).status;
  expect(await guarded()).toBe(201);
  expect((await node.ask("GET", `/v1/lock/check?name=job&token=${token}`)).status).toBe(200);
  expect(await call("lock/release", { name: "job", token })).not.toHaveProperty("error");
  expect(await guarded()).toBeGreaterThan(400);
});

test("an item keeps its id, and its token acknowledges it", async () => {
  const { id } = await call("queue/push", { name: "mail", value: "" });
  const [item] = (await call("queue/claim", { name: "mail", ttlMs: 60_000 })).items;
  expect(item.id).toBe(id);
  expect(await call("queue/ack", { name: "mail", token: item.token })).not.toHaveProperty("error");
});

test("an index of etcd's v2 API is a condition, and starts a wait", async () => {
  const { modifiedIndex } = (await put("/v2/keys/a?value=1", "")).json.node;
  const swapped = await put(`/v2/keys/a?value=2&prevIndex=${modifiedIndex}`, "");
  expect(swapped.headers["x-etcd-index"]).toBe(`${modifiedIndex + 1}`);
  const waited = await node.ask("GET", `/v2/keys/a?wait=true&waitIndex=${modifiedIndex + 1}`);
  expect(waited.json.node).toMatchObject({ value: "2", modifiedIndex: modifiedIndex + 1 });
});

test("a revision of etcd's v3 API is a condition, and starts a read and a watch", async () => {
  const [key, first, second] = ["k", "1", "2"].map(btoa);
  const { revision } = (await node.etcd("kv/put", { key, value: first })).header;
  const compare = [{ key, target: "MOD", mod_revision: revision }];
  const txn = { compare, success: [{ request_put: { key, value: second } }] };
  expect((await node.etcd("kv/txn", txn)).succeeded).toBe(true);
  expect((await node.etcd("kv/txn", txn)).succeeded).toBeUndefined();
  expect((await node.etcd("kv/range", { key, revision })).kvs[0].value).toBe(first);
  const body = JSON.stringify({ create_request: { key, start_revision: revision } });
  const text = await streamed("/v3/watch", /"events".*\n/, { method: "POST", body });
  expect(text).toContain(`"mod_revision":"${revision}"`);
});
