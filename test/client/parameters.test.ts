/**
 * Keys, values and other parameters are sent as they are at the call, or refused by name for that
 * call alone. No value of a user may break the connection, which all calls share.
 */
import fc from "fast-check";
import { afterEach, describe, expect, test } from "vitest";
import { type Client, HoldfastError } from "../../clients/typescript/core/index.js";
import { encodeFrame, packable } from "../../clients/typescript/core/protocol/codec.js";
import { decodeMsgpack } from "../../src/api/websocket/msgpack.js";
import { Cluster, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

// biome-ignore lint/suspicious/noExplicitAny: as callers without types use it.
type Untyped = any;

function connect(): Client {
  cluster = new Cluster();
  cluster.scripts["kv.put"] = request => request.ok({ revision: 2, created: true });
  cluster.scripts["kv.txn"] = request => request.ok({ revision: 2, succeeded: true });
  cluster.scripts["kv.get"] = request => request.fail("NO_SUCH_KEY");
  return cluster.connect();
}

const put = (key: string, value: Untyped) => ({ put: { key, value } });

function tree(): Untyped {
  const root: Untyped = { name: "root" };
  root.child = { parent: root };
  return root;
}

const BROKEN = {
  get secret(): string {
    throw new Error("sealed");
  },
};

type Bad = readonly [title: string, field: string | undefined, call: (hf: Untyped) => unknown];

const BAD: readonly Bad[] = [
  ["a value that contains itself", "value", hf => hf.kv.put("a", tree())],
  ["a value whose getter throws", undefined, hf => hf.kv.put("a", BROKEN)],
  ["a date", "value", hf => hf.kv.put("a", new Date())],
  ["an error", "value", hf => hf.kv.put("a", new Error("x"))],
  ["a map", "value", hf => hf.kv.put("a", new Map())],
  ["a function", "value", hf => hf.kv.put("a", () => "later")],
  ["a symbol", "key", hf => hf.kv.get(Symbol("a"))],
  ["a number that is none", "value", hf => hf.kv.put("a", Number.NaN)],
  ["an integer past 64 bits", "value", hf => hf.kv.put("a", 2n ** 64n)],
  ["undefined in a list", "success[1]", hf => hf.kv.txn({ success: [put("a", "1"), undefined] })],
  ["a hole in a list", "success[0]", hf => hf.kv.txn({ success: new Array(1) })],
  [
    "a date within a transaction",
    "success[0].put.value",
    hf => hf.kv.txn({ success: [put("a", new Date())] }),
  ],
  ["a campaign with a date", "value", hf => hf.election("x").campaign(new Date())],
];

describe("a value that cannot be sent", () => {
  test.each(BAD)("%s fails its own call at once, and no other", async (_title, field, call) => {
    const hf = connect();
    const bad = watchFate(Promise.resolve(call(hf)));
    const other = watchFate(hf.kv.get("b"));
    await cluster.settle();
    expect(bad.error).toBeInstanceOf(HoldfastError);
    expect(bad.error).toMatchObject({
      code: "INVALID_PARAMETER",
      details: field === undefined ? {} : { parameter: field },
    });
    expect(other).toEqual({ value: null });
    expect(cluster.node.connections).toHaveLength(1);
  });

  test("in the labels of a client is refused by connect()", () => {
    const labels = { started: new Date() } as Untyped;
    expect(() => cluster.connect({ labels })).toThrow(/^labels must be /);
    expect(() => cluster.connect({ owner: 3 as Untyped })).toThrow(/^owner must be /);
  });

  test("as a token is a failed attempt with its reason", async () => {
    cluster = new Cluster();
    const token = () => Promise.resolve(new Date() as Untyped);
    const fate = watchFate(cluster.connect({ token }).kv.get("a"));
    await cluster.advance(10_000);
    expect(String(fate.error)).toContain("the token must be a string");
    expect(cluster.node.hellos).toEqual([]);
  });
});

test("every value that can be sent can be read by a node", () => {
  const value = fc.anything({ withBigInt: true, withDate: true, withTypedArray: true });
  let sent = 0;
  fc.assert(
    fc.property(fc.dictionary(fc.string(), value), params => {
      let ready: object;
      try {
        ready = packable(params);
      } catch {
        return;
      }
      sent += 1;
      expect(decodeMsgpack(encodeFrame([{ id: 1, op: "kv.put", params: ready }]))).toHaveLength(1);
    }),
    { numRuns: 500 },
  );
  expect(sent).toBeGreaterThan(50);
});

describe("bytes", () => {
  test("of any view are sent as they are in memory", async () => {
    const hf = connect();
    const numbers = new Float32Array([0.1, 0.2, 0.3]);
    const { buffer } = numbers;
    const views = [
      numbers,
      new DataView(buffer, 4, 4),
      new Uint16Array(buffer, 2, 3),
      Buffer.from(buffer, 1, 5),
    ];
    for (const view of views) void hf.kv.put("model", view as Untyped);
    await cluster.settle();
    const sent = cluster.node.of("kv.put").map(({ params }) => Buffer.from(params.value as Buffer));
    const expected = views.map(({ byteOffset, byteLength }) =>
      Buffer.from(buffer.slice(byteOffset, byteOffset + byteLength)),
    );
    expect(sent).toEqual(expected);
  });

  test("of a reused buffer count as they are at the call", async () => {
    const hf = connect();
    const buffer = Buffer.alloc(4);
    for (let n = 1; n <= 3; n += 1) {
      buffer.writeUInt32BE(n);
      void hf.kv.put(`n/${n}`, buffer);
    }
    const txn = { success: [put("a", "before")] };
    void hf.kv.txn(txn);
    txn.success[0] = put("a", "after");
    await cluster.settle();
    const sent = cluster.node.of("kv.put").map(({ params }) => Buffer.from(params.value as Buffer));
    expect(sent.map(bytes => bytes.readUInt32BE())).toEqual([1, 2, 3]);
    expect(cluster.node.last("kv.txn").params).toEqual({ success: [put("a", "before")] });
  });
});

test.each([6, 100])("half an emoji in a name of %i characters is one U+FFFD", async length => {
  const hf = connect();
  const name = "t".repeat(length) + "\u{1f600}".slice(0, 1);
  void hf.kv.get(name);
  await cluster.settle();
  const key = cluster.node.last("kv.get").params.key as string;
  expect(key).toBe(new TextDecoder().decode(new TextEncoder().encode(name)));
});
