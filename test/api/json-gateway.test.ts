/** etcd's JSON gateway: parsing of bodies, and the form of responses and errors. */
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { type NodeUnderTest, startNode } from "./node-under-test.js";
import { rev } from "./revisions.js";

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNode();
});
beforeEach(() => {
  node.coordinator.scripts["kv.put"] = call => call.succeed({ key: "k", revision: rev(7) });
});
afterAll(() => node.stop());

const post = (path: string, body: object | string) =>
  node.ask("POST", path, { body: typeof body === "string" ? body : JSON.stringify(body) });

test.each(["/v3/kv/put", "/v3beta/kv/put", "/v3alpha/kv/put"])("%s puts a key", async path => {
  const { status, json } = await post(path, {
    key: "a/8=",
    value: "dg==",
    prevKv: true,
    lease: "123",
  });
  expect(status).toBe(200);
  const params = { key: "k\xff", value: "v", prev: true, lease: "7b" };
  expect(node.coordinator.lastCall.params).toEqual(params);
  expect(json).toEqual({
    header: {
      cluster_id: String(0x00c0ffee00c0ffeen),
      member_id: String(0xa1),
      revision: `${rev(7)}`,
      raft_term: "3",
    },
  });
});

test("a byte order mark before the body is skipped", async () => {
  expect((await post("/v3/kv/put", '\ufeff{"key":"aw=="}')).status).toBe(200);
  node.coordinator.scripts["lease.keepalive"] = call =>
    call.succeed({ leases: [{ lease: "1", ttlMs: 5_000 }], ttlMs: 5_000 });
  expect((await post("/v3/lease/keepalive", '\ufeff{"ID":1}')).text).toContain('"TTL":"5"');
});

test("comparisons with numbers that the node does not have keep their outcome", async () => {
  node.coordinator.scripts["kv.txn"] = call =>
    call.succeed({ succeeded: false, revision: rev(7), results: [] });
  const outcomes = { EQUAL: "=", LESS: "=", GREATER: "!=", NOT_EQUAL: "!=" };
  for (const [result, op] of Object.entries(outcomes)) {
    const fields = [
      { version: -1 },
      { create_revision: "-1" },
      { mod_revision: -9 },
      { lease: -1 },
    ];
    const targets = ["VERSION", "CREATE", "MOD", "LEASE"];
    const compare = fields.map((field, at) => ({
      key: "aw==",
      result,
      target: targets[at],
      ...field,
    }));
    expect(await post("/v3/kv/txn", { compare })).toMatchObject({ status: 200 });
    const sent = node.coordinator.lastCall.params as { compare: readonly object[] };
    for (const one of sent.compare) expect(one).toMatchObject({ op, to: Number.MAX_SAFE_INTEGER });
  }
});

test("errors have the fields for old and new clients", async () => {
  const message = "etcdserver: key is not provided";
  const { status, json } = await post("/v3/kv/put", {});
  expect({ status, json }).toEqual({ status: 400, json: { error: message, message, code: 3 } });
  for (const body of ["{", "[]", '{"key":5}', '{"lease":"x"}', '{"prev_kv":1}'])
    expect(await post("/v3/kv/put", body)).toMatchObject({ status: 400, json: { code: 3 } });
});

test("a watch has a line for each response, and ends with an error when the node stops", async () => {
  const own = await startNode();
  own.coordinator.scripts["watch.start"] = call => {
    call.succeed({ revision: rev(12) });
    const change = { kind: "put", key: "k", value: "v" } as const;
    const revisions = { createRevision: rev(13), modRevision: rev(13), version: 1 };
    setImmediate(() => {
      const id = call.context.id ?? 0;
      const changes = [{ ...change, ...revisions }];
      call.connection.push({ event: "watch", id, revision: rev(13), changes });
      setImmediate(() => void own.stop());
    });
  };
  const body = JSON.stringify({ create_request: { key: "aw==" } });
  const response = await fetch(`${own.url}/v3/watch`, { method: "POST", body });
  expect(response.status).toBe(200);
  const [created, event, error] = (await response.text())
    .trim()
    .split("\n")
    .map(line => JSON.parse(line));
  expect(created.result).toMatchObject({ created: true, header: { revision: `${rev(12)}` } });
  expect(event.result.events).toEqual([
    {
      kv: {
        key: "aw==",
        value: "dg==",
        create_revision: `${rev(13)}`,
        mod_revision: `${rev(13)}`,
        version: "1",
      },
    },
  ]);
  expect(error.error).toMatchObject({ grpc_code: 14, message: "etcdserver: server stopped" });
});

/** Python's and Go's encoders write 64-bit integers as numbers, etcd's own clients as strings. */
test.each([
  ["a number", "9007199254740993"],
  ["a string", '"9007199254740993"'],
  ["the highest number", "9223372036854775807"],
])("a lease's id is exact as %s", async (_, id) => {
  node.coordinator.scripts["lease.grant"] = call => {
    const { lease } = call.params as { lease: string };
    call.succeed({ lease, ttlMs: 60_000 });
  };
  const { json } = await post("/v3/lease/grant", `{"TTL": 60, "ID": ${id}}`);
  expect(json).toMatchObject({ ID: id.replaceAll('"', ""), TTL: "60" });
  await post("/v3/lease/revoke", `{\n  "note": "\\"1234567890123456789\\\\", "ID":${id}}`);
  const lease = BigInt(id.replaceAll('"', "")).toString(16);
  expect(node.coordinator.lastCall.params).toEqual({ lease });
});

test("long integers are refused where a text belongs, and beyond 64 bits", async () => {
  const refused = { status: 400, json: { code: 3 } };
  for (const body of [
    '{"key": 1234567890123456789}',
    '{"key": "aw==", "lease": 9223372036854775808}',
    '{"key": "aw==", "lease": "18446744073709551616"}',
    '{"key": "aw==", "lease": 1.2345678901234567890}',
    '{"key": "aw==", "lease": 1234567890123456789',
  ])
    expect(await post("/v3/kv/put", body)).toMatchObject(refused);
});

test("a lease that is granted without an id gets one that every JSON parser keeps", async () => {
  const drawn: string[] = [];
  node.coordinator.scripts["lease.grant"] = call => {
    const { lease } = call.params as { lease: string };
    drawn.push(lease);
    if (drawn.length < 3) call.fail({ code: "LEASE_EXISTS", message: "taken" });
    else call.succeed({ lease, ttlMs: 60_000 });
  };
  const { json } = await post("/v3/lease/grant", '{"TTL":60}');
  expect(new Set(drawn).size).toBe(3);
  expect(json.ID).toBe(String(Number(json.ID)));
  expect(Number.isSafeInteger(Number(json.ID))).toBe(true);
});
