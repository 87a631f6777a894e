import { afterEach, describe, expect, test } from "vitest";
import { Cluster, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

function fresh() {
  cluster = new Cluster();
  return cluster.connect();
}

const outcome = <T>(promise: Promise<T>): Promise<T> => cluster.outcome(promise);

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const seen: T[] = [];
  for await (const item of items) seen.push(item);
  return seen;
}

const record = { createRevision: 2, modRevision: 5, version: 3 };

describe("a key", () => {
  test("is read with its value as text and as bytes", async () => {
    const { kv } = fresh();
    cluster.scripts["kv.get"] = request =>
      request.ok({ ...record, key: "ключ", value: "значение" });
    const entry = await outcome(kv.get("ключ"));
    expect(entry).toMatchObject({ ...record, key: "ключ", value: "значение" });
    expect(new TextDecoder().decode(entry?.bytes)).toBe("значение");
    expect(entry?.lease).toBeUndefined();
  });

  test("that is not text has exact bytes, and readable text", async () => {
    const { kv } = fresh();
    const bytes = Uint8Array.of(0xff, 0x00, 0x61);
    cluster.scripts["kv.get"] = request =>
      request.ok({ ...record, key: request.params.key, value: bytes, lease: "a9" });
    const entry = await outcome(kv.get(bytes));
    expect([...(entry?.bytes ?? [])]).toEqual([0xff, 0x00, 0x61]);
    expect([...(entry?.keyBytes ?? [])]).toEqual([0xff, 0x00, 0x61]);
    expect(entry).toMatchObject({ value: "\ufffd\u0000a", lease: "a9" });
    expect(JSON.parse(JSON.stringify(entry))).toMatchObject({ value: "\ufffd\u0000a", version: 3 });
    expect(entry && { ...entry }).toMatchObject({ key: entry?.key, value: "\ufffd\u0000a" });
  });

  test("is null when it is absent", async () => {
    const { kv } = fresh();
    cluster.scripts["kv.get"] = request => request.fail("NO_SUCH_KEY", { key: "a", revision: 9 });
    expect(await outcome(kv.get("a"))).toBeNull();
    expect(await outcome(kv.get("a", { consistency: "serializable" }))).toBeNull();
    expect(cluster.node.requests.map(({ params }) => params)).toEqual([
      { key: "a" },
      { key: "a", consistency: "serializable" },
    ]);
  });

  test("is written under every condition that exists", async () => {
    const client = fresh();
    const { kv } = client;
    cluster.scripts["kv.put"] = request => request.ok({ key: "a", revision: 9, created: false });
    const held = await outcome(client.lock("l").acquire());
    await outcome(kv.put("a", "1", { ifRevision: "absent" }));
    await outcome(kv.put("a", "1", { ifRevision: "exists" }));
    await outcome(kv.put("a", "1", { ifRevision: 2 ** 40 }));
    await outcome(kv.put("a", "1", { heldBy: held }));
    await outcome(kv.put("a", "1", { heldBy: { name: "l", token: 7 } }));
    await outcome(kv.put("a", "1", { session: client }));
    await outcome(kv.put("a", "1", { ttlMs: 30_000 }));
    const params = cluster.node.of("kv.put").map(request => request.params);
    expect(params).toEqual([
      { key: "a", value: "1", prevExist: false },
      { key: "a", value: "1", prevExist: true },
      { key: "a", value: "1", prevRevision: 2 ** 40 },
      { key: "a", value: "1", heldBy: { key: held.key } },
      { key: "a", value: "1", heldBy: { name: "l", token: 7 } },
      { key: "a", value: "1", lease: "a1" },
      { key: "a", value: "1", ttlMs: 30_000 },
    ]);
    const both = { session: client, ttlMs: 30_000 };
    await expect(outcome(kv.put("a", "1", both))).rejects.toMatchObject({
      code: "INVALID_PARAMETER",
      details: { parameter: "ttlMs" },
    });
  });

  test("that a condition protects is returned with the error", async () => {
    const { kv } = fresh();
    cluster.scripts["kv.put"] = request =>
      request.fail("CONDITION_FAILED", {
        current: { ...record, key: "a", value: "b" },
        revision: 5,
      });
    await expect(outcome(kv.put("a", "1", { ifRevision: 1 }))).rejects.toMatchObject({
      code: "CONDITION_FAILED",
      retryable: false,
      outcome: "not-applied",
      details: { current: { value: "b" } },
    });
  });

  test("is deleted, or did not exist", async () => {
    const { kv } = fresh();
    cluster.scripts["kv.delete"] = request => request.ok({ deleted: 1, revision: 5 });
    expect(await outcome(kv.delete("a", { ifRevision: 5 }))).toBe(true);
    cluster.scripts["kv.delete"] = request => request.ok({ deleted: 0, revision: 5 });
    expect(await outcome(kv.delete("a"))).toBe(false);
    expect(cluster.node.requests.map(({ params }) => params)).toEqual([
      { key: "a", prevRevision: 5 },
      { key: "a" },
    ]);
  });

  test("is appended on a separate session", async () => {
    const client = fresh();
    cluster.scripts["kv.append"] = request =>
      request.ok({ key: "p/00000000000000000012", revision: 12 });
    const session = client.session();
    const made = await outcome(client.kv.append("p", "v", { session }));
    expect(made).toEqual({ key: "p/00000000000000000012", revision: 12 });
    expect(cluster.node.last("kv.append").params).toEqual({ prefix: "p", value: "v", lease: "a1" });
  });

  test("is appended with a TTL, but not with both a TTL and a session", async () => {
    const client = fresh();
    cluster.scripts["kv.append"] = request => request.ok({ key: "p/1", revision: 1 });
    await outcome(client.kv.append("p", "v", { ttlMs: 5_000 }));
    expect(cluster.node.last("kv.append").params).toEqual({
      prefix: "p",
      value: "v",
      ttlMs: 5_000,
    });
    const both = client.kv.append("p", "v", { ttlMs: 5_000, session: client });
    await expect(both).rejects.toMatchObject({ code: "INVALID_PARAMETER" });
  });
});

describe("lists", () => {
  test("of keys read page by page, all at one revision", async () => {
    const { kv } = fresh();
    const pages = [
      { records: [{ ...record, key: "a", value: "1" }], more: true, count: 2, revision: 70 },
      { records: [{ ...record, key: "b", value: "2" }], more: false, count: 2, revision: 70 },
    ];
    cluster.scripts["kv.range"] = request => request.ok(pages.shift() ?? {});
    const entries = await outcome(all(kv.list({ prefix: "", order: "ascend" })));
    expect(entries.map(({ key, value }) => [key, value])).toEqual([
      ["a", "1"],
      ["b", "2"],
    ]);
    expect(cluster.node.of("kv.range").map(({ params }) => params)).toEqual([
      { prefix: "", limit: 1000, order: "ascend" },
      { prefix: "", limit: 1000, order: "ascend", revision: 70, after: "a" },
    ]);
  });

  test("of keys are read ahead of a slow consumer", async () => {
    const { kv } = fresh();
    let page = 0;
    cluster.scripts["kv.range"] = request => {
      page += 1;
      const records = Array.from({ length: 1000 }, (_, n) => ({ ...record, key: `${page}/${n}` }));
      request.ok({ records, more: page < 50, revision: 70 });
    };
    const entries = kv.list({ prefix: "" });
    expect(entries.revision).toBe(0);
    const iterator = entries[Symbol.asyncIterator]();
    const first = watchFate(iterator.next());
    await cluster.settle();
    expect(first.value?.value?.key).toBe("1/0");
    expect(entries.revision).toBe(70);
    expect(cluster.node.of("kv.range")).toHaveLength(20);
    await iterator.return?.();
    await cluster.settle();
    expect(cluster.node.of("kv.range")).toHaveLength(20);
  });

  test("of keys return what they have before they report that the rest is gone", async () => {
    const { kv } = fresh();
    cluster.scripts["kv.range"] = request => {
      if (request.params.after !== undefined) request.fail("HISTORY_GONE");
      else request.ok({ records: [{ ...record, key: "a" }], more: true, revision: 70 });
    };
    const iterator = kv.list({ prefix: "" })[Symbol.asyncIterator]();
    expect((await outcome(iterator.next())).value).toMatchObject({ key: "a" });
    await expect(outcome(iterator.next())).rejects.toMatchObject({ code: "HISTORY_GONE" });
  });

  test("of locks and of leases read page by page", async () => {
    const client = fresh();
    const pages = [
      { locks: [{ name: "a", holders: [], waiterCount: 2 }], more: true, revision: 7 },
      { locks: [{ name: "b", holders: [], waiterCount: 0 }], more: false, revision: 7 },
    ];
    cluster.scripts["lock.list"] = request => request.ok(pages.shift() ?? {});
    const locks = await outcome(all(client.locks({ prefix: "" })));
    expect(locks.map(({ name, waiterCount }) => [name, waiterCount])).toEqual([
      ["a", 2],
      ["b", 0],
    ]);
    expect(cluster.node.last("lock.list").params).toEqual({ limit: 1000, after: "a" });
    const leases = [
      { leases: [{ lease: "a1", ttlMs: 1, remainingMs: 1, keyCount: 0 }], more: true },
      { leases: [{ lease: "a2", ttlMs: 1, remainingMs: 1, keyCount: 0 }], more: false },
    ];
    cluster.scripts["lease.list"] = request => request.ok(leases.shift() ?? {});
    expect((await outcome(all(client.leases.list()))).map(({ lease }) => lease)).toEqual([
      "a1",
      "a2",
    ]);
    expect(cluster.node.last("lease.list").params).toEqual({ after: "a1" });
  });
});

describe("methods for tools", () => {
  test("a transaction is sent unchanged, including large numbers and bytes", async () => {
    const { kv } = fresh();
    const txn = {
      compare: [{ key: "a", target: "modRevision" as const, op: "=" as const, to: 2 ** 45 }],
      success: [{ put: { key: "a", value: Uint8Array.of(255) } }],
      failure: undefined,
    };
    cluster.scripts["kv.txn"] = request =>
      request.ok({ succeeded: true, revision: 2 ** 46, results: [] });
    const { failure: _absent, ...expected } = txn;
    // Callers without exact optional types pass undefined where they mean nothing.
    const result = await outcome(kv.txn(txn as typeof expected));
    expect(result).toEqual({ succeeded: true, revision: 2 ** 46, results: [] });
    const { params } = cluster.node.last("kv.txn");
    expect(params).toEqual({
      compare: expected.compare,
      success: [{ put: { key: "a", value: Buffer.from([255]) } }],
    });
  });

  test("a manual lease is one call each, and is not kept alive", async () => {
    const { leases } = fresh();
    cluster.scripts["lease.keepalive"] = request =>
      request.ok({ lease: request.params.lease, ttlMs: 5000, remainingMs: 5000 });
    const { lease } = await outcome(leases.grant({ ttlMs: 5000, owner: "me" }));
    expect(cluster.node.last("lease.grant").params).toEqual({ ttlMs: 5000, owner: "me" });
    expect(await outcome(leases.keepalive(lease))).toMatchObject({ lease, remainingMs: 5000 });
    await cluster.advance(20_000);
    expect(cluster.node.of("lease.keepalive")).toHaveLength(1);
    cluster.scripts["lease.get"] = request =>
      request.ok({ lease, ttlMs: 5000, remainingMs: 1, keys: [Uint8Array.of(97), "b"] });
    expect(await outcome(leases.get(lease))).toMatchObject({ keys: ["a", "b"] });
    expect(await outcome(leases.revoke(lease))).toEqual({ lease, revoked: true });
  });

  test("a lock's queue is shown with holders, waiters, past grants and foreign keys", async () => {
    const client = fresh();
    const entry = { key: "x/1", token: 1, lease: "b1", owner: "me", sinceMs: 5 };
    cluster.scripts["lock.inspect"] = request =>
      request.ok({
        name: "x",
        holders: [entry],
        waiters: [{ ...entry, token: 2 }],
        waiterCount: 1,
        recent: [{ ...entry, reason: "expired", heldMs: 3 }],
        ignored: [Uint8Array.of(0x78)],
        revision: 9,
      });
    expect(await outcome(client.lock("x").inspect())).toEqual({
      name: "x",
      holders: [entry],
      waiters: [{ ...entry, token: 2 }],
      waiterCount: 1,
      recent: [{ ...entry, reason: "expired", heldMs: 3 }],
      ignored: ["x"],
      revision: 9,
    });
  });

  test("any operation can be called by its name", async () => {
    const client = fresh();
    cluster.scripts["kv.delete"] = request => request.ok({ deleted: 3, revision: 9 });
    const { deleted } = await outcome(client.call("kv.delete", { prefix: "a/" }));
    expect(deleted).toBe(3);
    cluster.scripts["cluster.members"] = request => request.ok({ members: [{ id: "a1" }] });
    expect(await outcome(client.cluster.members())).toEqual({ members: [{ id: "a1" }] });
    expect(await outcome(client.cluster.status())).toMatchObject({ state: "ready" });
  });
});
