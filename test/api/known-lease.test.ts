/** The header Holdfast-Known-Lease on a real node. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { startWholeNode, type WholeNode } from "./whole-node.js";

let node: WholeNode;
beforeEach(async () => {
  node = await startWholeNode();
});
afterEach(() => node.stop());

async function post(path: string, body: object, lease?: string) {
  const headers = lease === undefined ? {} : { "holdfast-known-lease": lease };
  const response = await node.ask("POST", `/v1/${path}`, { body: JSON.stringify(body), headers });
  return response.json;
}

test("a result is accepted only with a lease that the cluster knows", async () => {
  await post("queue/push", { name: "q", value: "a" });
  const { lease, items } = await post("queue/claim", { name: "q", ttlMs: 60_000 });
  const claim = { name: "q", token: items[0].token };
  expect((await post("queue/ack", claim, "abc")).error).toMatchObject({
    code: "NO_SUCH_LEASE",
    outcome: "not-applied",
  });
  expect((await post("queue/ack", claim, lease)).error).toBeUndefined();
});

test("a write to a key resource uses the header too", async () => {
  const headers = { "holdfast-known-lease": "abc" };
  const put = await node.ask("PUT", "/v1/kv/a", { body: "1", headers });
  expect(put.json.error.code).toBe("NO_SUCH_LEASE");
});

test("reads and keep-alives ignore the header", async () => {
  const { lease } = await post("lease/grant", { ttlMs: 60_000 });
  expect(await post("lease/get", { lease }, "abc")).toMatchObject({ lease });
  expect(await post("lease/keepalive", { lease }, "abc")).toMatchObject({ lease });
});

test.each(["", "0", "xyz", "a, b"])("the header %j is rejected by name", async lease => {
  expect((await post("lock/release", { key: "x/1" }, lease)).error).toMatchObject({
    code: "INVALID_PARAMETER",
    details: { parameter: "Holdfast-Known-Lease" },
  });
});
