import { subscribe, unsubscribe } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import { ERRORS, OPERATION_KINDS, OPERATION_NAMES } from "holdfast-protocol";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { purposeOfRequest } from "../../src/api/http/purpose.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";
import { EXAMPLES, isPlain } from "./operation-examples.js";
import { rev } from "./revisions.js";

let node: NodeUnderTest;
beforeAll(async () => {
  node = await startNode();
});
afterAll(() => node.stop());

const post = (path: string, body: unknown, headers: Record<string, string> = {}) =>
  node.ask("POST", path, {
    body: typeof body === "string" ? body : JSON.stringify(body),
    headers,
  });
const asked = () => node.coordinator.lastCall;

const STEP = { put: { key: "a", value: "b" } };
const nested = (depth: number): object =>
  depth === 0 ? {} : { success: [depth === 1 ? STEP : { txn: nested(depth - 1) }] };

describe("operations over HTTP", () => {
  test("all answer at POST /v1/<group>/<verb>, with their parameters passed on", async () => {
    for (const name of OPERATION_NAMES) {
      if (OPERATION_KINDS[name] === "stream") continue;
      const [valid] = EXAMPLES[name];
      expect([name, valid.some(isPlain)]).toEqual([name, true]);
      for (const params of valid.filter(isPlain)) {
        const headers = "pollMs" in params ? { "idempotency-key": name } : {};
        const answer = await post(`/v1/${name.replace(".", "/")}`, params, headers);
        expect(`${name} ${answer.status} ${answer.text}`).toBe(`${name} 200 {}`);
        expect(asked()).toMatchObject({ name, params });
      }
    }
  });

  test("that read, other than kv, answer GET with a query as well", async () => {
    await node.ask("GET", "/v1/lock/inspect?name=jobs/42&limit=7");
    expect(asked()).toMatchObject({ name: "lock.inspect", params: { name: "jobs/42", limit: 7 } });
    await node.ask("GET", `/v1/lock/check?name=jobs%2F42&token=${rev(118)}`);
    expect(asked()).toMatchObject({
      name: "lock.check",
      params: { name: "jobs/42", token: rev(118) },
    });
    await node.ask("GET", "/v1/cluster/status");
    expect(asked()).toMatchObject({ name: "cluster.status", params: {} });
    const write = await node.ask("GET", "/v1/lock/acquire?name=a&ttlMs=15000");
    expect([write.status, write.json.error.code]).toEqual([405, "METHOD_NOT_ALLOWED"]);
    expect(write.headers["allow"]).toBe("POST");
  });

  test("skip a byte order mark before the body", async () => {
    expect((await post("/v1/lock/release", '\ufeff{"name":"n","token":1}')).status).toBe(200);
    expect(asked().params).toEqual({ name: "n", token: 1 });
    expect((await post("/v1/cluster/status", "\ufeff")).status).toBe(200);
  });

  test.each([
    ["lock/acquire", { name: "n", ttlMs: 5_000, lease: null }, "lease"],
    ["lock/acquire", { name: "n", names: null, ttlMs: 5_000 }, "names"],
    ["lock/release", { key: "n/00000000000000000118", name: null, token: null }, "name"],
    ["lease/keepalive", { lease: "1", leases: null }, "leases"],
    ["kv/put", { key: "a", value: "b", valueBase64: null }, "valueBase64"],
    ["queue/push", { name: "q", items: [{ value: "", group: null }] }, "items[0].group"],
    ["kv/txn", { success: [{ put: { key: "a", value: "" }, range: null }] }, "success[0].range"],
  ])("say that a null field must be omitted (%s, %j)", async (path, params, field) => {
    const { error } = (await post(`/v1/${path}`, params)).json;
    expect(error.message).toBe(`${field} must not be null; omit the field, or give it a value`);
  });

  test("read JSON whatever the Content-Type, even a garbled one", async () => {
    const body = '{"name":"n","token":1}';
    for (const type of ["application/x-www-form-urlencoded", "text/plain", "so;wrong/=", "a/b/c"]) {
      const answer = await post("/v1/lock/release", body, { "content-type": type });
      expect(`${type} ${answer.status}`).toBe(`${type} 200`);
    }
    expect((await post("/v1/cluster/status", "")).status).toBe(200);
  });

  test("refuse a body that is not a JSON object in UTF-8", async () => {
    for (const body of ["{", "[]", "null", '"a"', "{}x", "\u0000"])
      expect((await post("/v1/lock/release", body)).json.error.code).toBe("INVALID_JSON");
    const latin1 = Buffer.from('{"name":"\u00ff","token":1}', "latin1");
    const answer = await node.ask("POST", "/v1/lock/release", { body: latin1 });
    expect(answer.json.error.code).toBe("INVALID_JSON");
    const deep = `{"name":${"[".repeat(100_000)}${"]".repeat(100_000)}}`;
    expect((await post("/v1/lock/release", deep)).json.error.code).toBe("INVALID_PARAMETER");
  });

  test("turn text into its UTF-8 bytes, base64 into bytes, and both back", async () => {
    node.coordinator.scripts["kv.put"] = call =>
      call.succeed({ key: call.params["key"], revision: rev(2 ** 40), created: true });
    const text = await post("/v1/kv/put", { key: "é", valueBase64: "/w==" });
    expect(asked().params).toEqual({ key: "\u00c3\u00a9", value: "\u00ff" });
    expect(text.json).toEqual({ key: "é", revision: rev(2 ** 40), created: true });
    const bytes = await post("/v1/kv/put", { keyBase64: "/w==", value: "" });
    expect(bytes.json).toEqual({ keyBase64: "/w==", revision: rev(2 ** 40), created: true });
    for (const wrong of [
      { keyBase64: "*", value: "" },
      { key: "a", keyBase64: "YQ==", value: "" },
      { key: "a", value: "", leaseBase64: "YQ==" },
    ])
      expect((await post("/v1/kv/put", wrong)).status).toBe(400);
  });

  test("name the unknown field, and the one that was probably meant", async () => {
    const cases: [string, object, object][] = [
      ["lock/acquire", { name: "a", ttlMS: 15000 }, { field: "ttlMS", didYouMean: "ttlMs" }],
      ["lock/acquire", { nmae: "a" }, { field: "nmae", didYouMean: "name" }],
      [
        "kv/put",
        { key: "a", value: "b", heldBy: { name: "n", tokn: 1 } },
        { field: "heldBy.tokn", didYouMean: "token" },
      ],
      [
        "kv/txn",
        { success: [{ put: { key: "a", vlaue: "b" } }] },
        { field: "success[0].put.vlaue", didYouMean: "value" },
      ],
      ["lock/release", { name: "a", token: rev(1), force: true }, { field: "force" }],
      ["cluster/status", { verbose: true }, { field: "verbose" }],
    ];
    for (const [path, body, details] of cases) {
      const answer = await post(`/v1/${path}`, body);
      expect([answer.status, answer.json.error.code]).toEqual([400, "UNKNOWN_FIELD"]);
      expect(answer.json.error.details).toEqual(details);
    }
    const steps = async (...success: object[]) =>
      (await post("/v1/kv/txn", { success })).json.error.message;
    expect(await steps({ ack: {} }, { nack: {} })).toMatch(/^success\[0\]\.ack\.name is missing/);
    expect(await steps({ nack: {} })).toBe(
      "unknown field success[0].nack; valid fields: put, append, delete, range, txn, push, ack, draw",
    );
    expect(await steps({ ack: {}, push: {} })).toBe(
      "success[0] has both ack and push; put each in a separate object",
    );
    const compare = [{ key: "a", target: "value", op: "=", to: "1" }];
    const { json } = await post("/v1/kv/txn", { compare });
    expect(json.error.message).toBe("unknown field compare[0].to; missing: value");
    const pushed = await post("/v1/queue/push", { name: "q", items: [{ value: "1" }], group: "g" });
    expect(pushed.json.error.message).toBe("unknown field group; valid fields: name, items");
    const inQuery = await node.ask("POST", `/v1/lock/release?name=a&token=${rev(1)}`);
    expect(inQuery.json.error.code).toBe("UNKNOWN_FIELD");
  });

  test("correct no values: those out of bounds are refused, with the bounds", async () => {
    const cases: [string, object, string][] = [
      ["lease/grant", { ttlMs: 999 }, "ttlMs"],
      ["lease/grant", { ttlMs: 9_000_000_000_001 }, "ttlMs"],
      ["lock/acquire", { name: "a", ttlMs: 86_400_001 }, "ttlMs"],
      ["kv/put", { key: "a" }, "value"],
      ["kv/put", { key: "a", value: "", keepValue: true }, "keepValue"],
      [
        "kv/txn",
        { success: [{ put: { key: "a", value: "", lease: "1", keepLease: true } }] },
        "success[0].put.keepLease",
      ],
      ["lease/grant", { ttlMs: 15000.5 }, "ttlMs"],
      ["lease/grant", { ttlMs: "15000" }, "ttlMs"],
      ["lease/grant", { ttlMs: null }, "ttlMs"],
      ["lease/grant", {}, "ttlMs"],
      ["lease/get", { lease: "0123" }, "lease"],
      ["lease/get", { lease: "8000000000000000" }, "lease"],
      ["lock/acquire", { name: "a", ttlMs: 15000, waitMs: -2 }, "waitMs"],
      ["lock/acquire", { name: "a", ttlMs: 15000, waitMs: 2 ** 31 }, "waitMs"],
      ["lock/acquire", { name: "", ttlMs: 15000 }, "name"],
      ["queue/push", { name: "", value: "a" }, "name"],
      ["sequence/next", { name: "" }, "name"],
      ["lock/acquire", { name: "a", ttlMs: 15000, mode: "write" }, "mode"],
      ["lock/acquire", { ttlMs: 15000 }, "name"],
      ["lock/acquire", { name: "a", names: ["a", "b"], ttlMs: 15000 }, "names"],
      ["lock/acquire", { names: [], ttlMs: 15000 }, "names"],
      ["lock/acquire", { names: ["a", "a"], ttlMs: 15000 }, "names"],
      ["lock/acquire", { names: ["a", "b"], mode: "shared", ttlMs: 15000 }, "mode"],
      ["lock/acquire", { names: ["a", "b"], permits: 2, ttlMs: 15000 }, "permits"],
      ["lock/acquire", { name: "a", mode: "shared", permits: 2, ttlMs: 15000 }, "permits"],
      ["lock/acquire", { name: "a", permits: 0, ttlMs: 15000 }, "permits"],
      ["lock/yield", { name: "a", graceMs: 86_400_001 }, "graceMs"],
      ["lock/break", { name: "a" }, "token"],
      ["slot/claim", { job: "a", slot: 1 }, "lease"],
      ["kv/put", { key: "a", value: "", ttlMs: 15000, lease: "6a1f" }, "ttlMs"],
      ["slot/claim", { job: "a", slot: 1, ttlMs: 15000, lease: "6a1f" }, "ttlMs"],
      ["slot/claim", { job: "a", slot: 1.5, ttlMs: 15000 }, "slot"],
      ["slot/finish", { name: "a", token: rev(1), outcome: "closed" }, "outcome"],
      ["lock/acquire", { name: "a", ttlMs: 15000, lease: "6a1f" }, "ttlMs"],
      ["lock/acquire", { name: "a" }, "lease"],
      ["lock/acquire", { name: "a", ttlMs: 15000, pollMs: 1000 }, "pollMs"],
      ["lock/acquire", { name: "a", ttlMs: 15000, waitMs: 9, pollMs: 1000 }, "pollMs"],
      ["lock/acquire", { name: "a", ttlMs: 1000, minRemainingMs: 1001 }, "minRemainingMs"],
      ["lock/release", { name: "a", token: 0 }, "token"],
      ["lock/release", { name: "a" }, "token"],
      ["kv/delete", {}, "key"],
      ["kv/range", { rangeEnd: "b" }, "rangeEnd"],
      ["kv/range", { toEnd: true }, "toEnd"],
      ["watch/start", { key: "a", rangeEnd: "b", toEnd: true }, "toEnd"],
      ["kv/txn", { success: [{}] }, "success[0].put"],
      ["kv/txn", { failure: [{ delete: {} }] }, "failure[0].delete.key"],
      ["kv/txn", { success: [{ range: { key: "a", prefix: "b" } }] }, "success[0].range.prefix"],
      ["kv/txn", { compare: [{ target: "version", op: "=", to: 1 }] }, "compare[0].key"],
      ["kv/txn", nested(5), "success[0].txn.success[0].txn.success[0].txn.success[0].txn."],
      [
        "kv/txn",
        { success: [...Array(127).fill(STEP), { txn: nested(1) }] },
        "success[127].txn.success",
      ],
      ["watch/start", {}, "key"],
      ["cluster/add", { name: "n 4", peerUrls: ["http://n4:2380"] }, "name"],
      ["cluster/add", { name: "n4", peerUrls: [] }, "peerUrls"],
      ["cluster/add", { name: "n4", peerUrls: ["http://n4"] }, "peerUrls[0]"],
      ["cluster/add", { name: "n4", peerUrls: ["http://n4:1", "n4:1"] }, "peerUrls[1]"],
      ["cluster/add", { name: "n4", peerUrls: [`http://${"a".repeat(300)}:1`] }, "peerUrls[0]"],
      ["cluster/promote", {}, "member"],
      ["cluster/remove", { member: "" }, "member"],
    ];
    const before = node.coordinator.calls.length;
    for (const [path, body, parameter] of cases) {
      const { status, json } = await post(`/v1/${path}`, body);
      expect([path, body, status, json.error.code]).toEqual([path, body, 400, "INVALID_PARAMETER"]);
      expect([path, body, json.error.details.parameter]).toEqual([path, body, parameter]);
    }
    expect(node.coordinator.calls.length).toBe(before);
  });

  test("that do not exist are 404, with the nearest name", async () => {
    const answer = await post("/v1/lock/aquire", {});
    expect(answer.status).toBe(404);
    expect(answer.json.error).toMatchObject({
      code: "UNKNOWN_OPERATION",
      details: { operation: "lock.aquire", didYouMean: "lock.acquire" },
    });
    expect((await node.ask("GET", "/v2/other")).json.error.code).toBe("NOT_FOUND");
    expect((await node.ask("GET", "/")).json.error.code).toBe("NOT_FOUND");
    expect((await post("/v1/kv/-", {})).json.error.code).toBe("UNKNOWN_OPERATION");
  });

  test("answer 202 with the position in the queue at the end of a poll", async () => {
    node.coordinator.scripts["lock.acquire"] = call =>
      call.succeed({ waiting: true, position: 3, lease: "6a1f" });
    const body = { name: "jobs/42", ttlMs: 15000, waitMs: 60000, pollMs: 20000 };
    const answer = await post("/v1/lock/acquire", body, { "idempotency-key": "7f3a" });
    expect([answer.status, answer.json]).toEqual([
      202,
      { waiting: true, position: 3, lease: "6a1f" },
    ]);
    expect(asked().context).toMatchObject({ idempotencyKey: "7f3a" });
  });

  test("pass an Idempotency-Key on for writes only, and limit its length", async () => {
    await post("/v1/lock/inspect", { name: "a" }, { "idempotency-key": "7f3a" });
    expect(asked().context).not.toHaveProperty("idempotencyKey");
    const long = { "idempotency-key": "k".repeat(256) };
    expect((await post("/v1/lease/revoke", { lease: "1" }, long)).status).toBe(400);
    expect((await post("/v1/lease/revoke", { lease: "1" }, { "idempotency-key": "" })).status).toBe(
      400,
    );
  });

  test("answer failures according to the table, with Retry-After if the same request may be repeated", async () => {
    const repeatable: string[] = [];
    for (const [code, declaration] of Object.entries(ERRORS)) {
      node.coordinator.scripts["lease.revoke"] = call =>
        call.fail({ code: code as keyof typeof ERRORS, message: "caf\u00c3\u00a9" });
      const answer = await post("/v1/lease/revoke", { lease: "6a1f" });
      expect(answer.status).toBe(declaration.httpStatus);
      expect(answer.json.error).toEqual({
        code,
        message: "café",
        retryable: declaration.retryable,
        outcome: declaration.outcome,
        requestId: expect.stringMatching(/^[\w-]{8}-\d+$/),
      });
      if (answer.headers["retry-after"] === "1") repeatable.push(code);
    }
    // Other responses are stored: the same request gets them again.
    expect(repeatable).toEqual([
      "IDEMPOTENCY_FULL",
      "REQUESTS_FULL",
      "UNAVAILABLE",
      "NO_QUORUM",
      "OVERLOADED",
      "SHUTTING_DOWN",
      "NOT_TAKEN_OVER",
      "TOO_MANY_REQUESTS",
      "TOO_MANY_CONNECTIONS",
    ]);
  });
});

describe("a numbered request", () => {
  const CLIENT = "client=0123456789abcdef";
  const revoke = (query: string, headers = {}) =>
    post(`/v1/lease/revoke?${query}`, { lease: "1" }, headers);

  test("acknowledges all earlier requests of its client", async () => {
    node.coordinator.scripts["lease.revoke"] = call => call.succeed({});
    expect((await revoke(`id=7&${CLIENT}`)).status).toBe(200);
    expect(asked().context.request).toEqual({ client: "0123456789abcdef", number: 7, low: 7 });
  });

  test.each([
    ["lease/keepalive", { lease: "1" }],
    ["lock/inspect", { name: "a" }],
    ["cluster/remove", { member: "n1" }],
  ])("has no request ID in %s", async (path, params) => {
    expect((await post(`/v1/${path}?${CLIENT}&id=1`, params)).status).toBe(200);
    expect(asked().context).not.toHaveProperty("request");
  });

  test("keeps the priority of a keep-alive", () => {
    expect(purposeOfRequest("POST", `/v1/lease/keepalive?${CLIENT}&id=1`)).toBe("keepAlive");
    expect(purposeOfRequest("POST", "/v1/kv/put?a=/keepalive")).toBe("normal");
  });

  test.each([
    [CLIENT, "id"],
    ["id=1", "client"],
    ["client=0123456789ABCDEF&id=1", "client"],
    ["client=01&id=1", "client"],
    [`${CLIENT}&id=1&id=2`, "id"],
    ...["", "0", "-1", "1.5", "1e3", "9007199254740992"].map(id => [`${CLIENT}&id=${id}`, "id"]),
  ])("is rejected with the query %s", async (query, parameter) => {
    const { error } = (await revoke(query)).json;
    expect(error).toMatchObject({ code: "INVALID_PARAMETER", details: { parameter } });
  });

  test("is rejected with an Idempotency-Key or another query parameter", async () => {
    const both = await revoke(`${CLIENT}&id=1`, { "idempotency-key": "7f3a" });
    expect(both.json.error.details).toEqual({ parameter: "Idempotency-Key" });
    const { error } = (await revoke(`${CLIENT}&id=1&low=1`)).json;
    expect(error).toMatchObject({ code: "UNKNOWN_FIELD", details: { field: "low" } });
  });
});

describe("a client that disconnects", () => {
  async function hangUp(headers: Record<string, string>): Promise<string | null> {
    node.coordinator.scripts["lock.acquire"] = () => {};
    const before = node.coordinator.calls.length;
    const caller = new AbortController();
    const body = JSON.stringify({ name: "jobs/42", ttlMs: 15000, waitMs: -1 });
    const url = `${node.url}/v1/lock/acquire`;
    const answer = fetch(url, { method: "POST", body, headers, signal: caller.signal });
    answer.catch(() => {});
    await expect.poll(() => node.coordinator.calls.length).toBe(before + 1);
    expect(asked().connection.closed).toBe(null);
    caller.abort();
    await expect.poll(() => asked().connection.closed).not.toBe(null);
    return asked().connection.closed;
  }

  test("loses its position in the queue", async () => {
    expect(await hangUp({})).toBe("abandoned");
  });

  test("keeps its position if it sent an Idempotency-Key", async () => {
    expect(await hangUp({ "idempotency-key": "7f3a" })).toBe("kept");
  });

  test("ends its wait for a break, with or without an Idempotency-Key", async () => {
    node.coordinator.scripts["lock.break"] = () => {};
    for (const headers of [{}, { "idempotency-key": "7f3b" }]) {
      const before = node.coordinator.calls.length;
      const caller = new AbortController();
      const body = JSON.stringify({ key: "jobs/42/00000000000000000118" });
      const url = `${node.url}/v1/lock/break`;
      fetch(url, { method: "POST", body, headers, signal: caller.signal }).catch(() => {});
      await expect.poll(() => node.coordinator.calls.length).toBe(before + 1);
      caller.abort();
      await expect.poll(() => asked().connection.closed).not.toBe(null);
    }
  });

  test("before the response could be written has not received the grant", async () => {
    node.coordinator.scripts["lock.acquire"] = () => {};
    const before = node.coordinator.calls.length;
    const sockets: Socket[] = [];
    const seen = (message: unknown): void =>
      void sockets.push((message as { readonly socket: Socket }).socket);
    subscribe("http.server.request.start", seen);
    const answer = post("/v1/lock/acquire", { name: "jobs/42", ttlMs: 15000, waitMs: -1 });
    answer.catch(() => {});
    await expect.poll(() => node.coordinator.calls.length).toBe(before + 1);
    unsubscribe("http.server.request.start", seen);
    // The connection has closed when the response comes, but its event has not fired yet.
    setImmediate(() => sockets.at(-1)?.destroy());
    asked().succeed({ token: rev(3) });
    await expect.poll(() => asked().connection.closed).toBe("abandoned");
    await expect(answer).rejects.toThrow();
  });

  test("keeps everything if the response was sent", async () => {
    node.coordinator.scripts["lock.acquire"] = call => call.succeed({ token: rev(3) });
    await post("/v1/lock/acquire", { name: "a", ttlMs: 15000 });
    await expect.poll(() => asked().connection.closed).toBe("kept");
  });
});

test("short calls share one connection without events, and long ones have their own", async () => {
  node.coordinator.scripts["lock.acquire"] = call => call.succeed({ token: rev(3) });
  node.coordinator.scripts["lock.break"] = call => call.succeed({ broken: true });
  const connectionOf = async (path: string, body: object) => {
    await post(path, body);
    return asked().connection;
  };
  const shared = await connectionOf("/v1/lease/grant", { ttlMs: 15000 });
  expect(await connectionOf("/v1/kv/get", { key: "a" })).toBe(shared);
  const own = [
    await connectionOf("/v1/lock/acquire", { name: "a", ttlMs: 15000 }),
    await connectionOf("/v1/election/campaign", { name: "a", ttlMs: 15000 }),
    await connectionOf("/v1/lock/break", { key: "a/00000000000000000118" }),
  ];
  expect(new Set([shared, ...own]).size).toBe(4);
  expect([shared, ...own].map(({ takesEvents }) => takesEvents)).toEqual(Array(4).fill(false));
});
