/** What each API does with the locks in a range that it deletes. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { startWholeNode, type WholeNode } from "./whole-node.js";

let node: WholeNode;
beforeAll(async () => {
  node = await startWholeNode();
});
afterAll(() => node.stop());

const b64 = (text: string): string => Buffer.from(text).toString("base64");
const post = (path: string, body: object) =>
  node.ask("POST", `/v1/${path}`, { body: JSON.stringify(body) });
const acquires = async (name: string): Promise<boolean> =>
  (await post("lock/acquire", { name, ttlMs: 60_000 })).status === 200;
const range = { key: b64("/d/"), rangeEnd: b64("/d0") };

test("the route keeps locks by default", async () => {
  await acquires("kept/42");
  expect((await node.ask("DELETE", "/v1/kv?prefix=kept/")).json).toMatchObject({ lockKeysKept: 1 });
  expect(await acquires("kept/42")).toBe(false);
});

test.each([
  ["the route with locks=true", () => node.ask("DELETE", "/v1/kv?prefix=/d/&locks=true")],
  ["etcd's DeleteRange", () => node.etcd("kv/deleterange", range)],
  ["etcd's range", () => node.etcd("kv/deleterange", { ...range, rangeEnd: b64("/e") })],
  ["etcd's open range", () => node.etcd("kv/deleterange", { ...range, rangeEnd: b64("\0") })],
  ["etcd's Txn", () => node.etcd("kv/txn", { success: [{ requestDeleteRange: range }] })],
  ["etcd's v2 API", () => node.ask("DELETE", "/v2/keys/d?recursive=true")],
])("%s ends locks", async (_api, remove) => {
  await acquires("/d/42");
  await remove();
  expect(await acquires("/d/42")).toBe(true);
});

test("etcd's Txn rejects a put after a delete", async () => {
  const success = [{ requestDeleteRange: range }, { requestPut: { key: b64("/d/a") } }];
  expect(await node.etcd("kv/txn", { success })).toMatchObject({ status: 400 });
});

test.each([
  ["kv/delete", { key: "a", locks: false }, "locks: false requires a prefix"],
  ["kv/txn", { success: [{ delete: { key: "a", locks: false } }] }, "requires a prefix"],
  [
    "kv/txn",
    { compare: [{ key: "a", target: "Value", op: "=", value: "1" }] },
    'target must be one of "version", "createRevision", "modRevision", "value", "lease"',
  ],
])("%s rejects %j", async (path, body, message) => {
  expect((await post(path, body)).json.error.message).toContain(message);
});
