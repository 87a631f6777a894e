/** What etcd's transactions do on a whole node. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { bytesOf } from "../../src/etcd/v3/values.js";
import { GrpcClient } from "./grpc-client.js";
import { startWholeNode, type WholeNode } from "./whole-node.js";

let node: WholeNode;
beforeAll(async () => {
  node = await startWholeNode();
});
afterAll(() => node.stop());

const b64 = (text: string): string => Buffer.from(text).toString("base64");
const put = (key: string, value = "v") => ({ requestPut: { key: b64(key), value: b64(value) } });

/** Of all keys that begin with `prefix`, which ends with a slash. */
const range = (prefix: string, more: object = {}) => ({
  requestRange: { key: b64(prefix), rangeEnd: b64(`${prefix.slice(0, -1)}0`), ...more },
});

async function fill(prefix: string, count: number, value = "v"): Promise<void> {
  const atOnce = value.length > 1_000 ? 1 : 100;
  for (let from = 0; from < count; from += atOnce) {
    const success = Array.from({ length: Math.min(atOnce, count - from) }, (_, n) =>
      put(`${prefix}${from + n}`, value),
    );
    expect(await node.etcd("kv/txn", { success })).toMatchObject({ status: 200, succeeded: true });
  }
}

test.each([
  ["more records than fit", 10_001, "v", {}],
  ["more records than fit, with a higher limit", 10_001, "v", { limit: 20_000 }],
  ["more bytes than fit", 5, "x".repeat(1_000_000), { limit: 5 }],
])(
  "a range with %s is rejected beside a write, and complete without one",
  async (name, count, value, more) => {
    const prefix = `${name}/`;
    await fill(prefix, count, value);
    const written = `written beside ${name}`;
    const refused = await node.etcd("kv/txn", { success: [range(prefix, more), put(written)] });
    // Not code 9: older versions of Go's client hide the message of such errors.
    const message = expect.stringContaining("holdfast: ");
    expect(refused).toMatchObject({ status: 400, code: 3, message });
    const { kvs } = await node.etcd("kv/range", { key: b64(written) });
    expect(kvs).toBeUndefined();
    const { responses } = await node.etcd("kv/txn", { success: [range(prefix, more)] });
    expect(responses).toMatchObject([{ response_range: { kvs: { length: count } } }]);
  },
);

test("a large read-only transaction takes its branches and reads all ranges at one revision", async () => {
  await fill("paged/", 5, "x".repeat(1_000_000));
  let isReading = true;
  const writing = (async () => {
    while (isReading) await node.etcd("kv/txn", { success: [put("clock/now")] });
  })();
  const isAbsent = { key: b64("paged/0"), target: "VERSION", result: "EQUAL", version: 0 };
  const nested = { requestTxn: { success: [range("paged/", { sortOrder: "DESCEND" })] } };
  const result = await node.etcd("kv/txn", {
    compare: [isAbsent],
    success: [range("none/")],
    failure: [range("clock/"), nested, range("clock/")],
  });
  isReading = false;
  await writing;
  const [before, inner, after] = result.responses as { readonly response_range?: object }[];
  expect(result.succeeded).toBeUndefined();
  expect(after).toEqual(before);
  const kvs = [4, 3, 2, 1, 0].map(n => ({ key: b64(`paged/${n}`) }));
  expect(inner).toMatchObject({ response_txn: { responses: [{ response_range: { kvs } }] } });
  const repeated = await node.etcd("kv/txn", { success: Array(20).fill(range("paged/")) });
  expect(repeated).toMatchObject({
    code: 3,
    message: expect.stringContaining("separate requests"),
  });
});

test("a range is complete up to its limit", async () => {
  await fill("few/", 30);
  const { responses } = await node.etcd("kv/txn", {
    success: [range("few/"), range("few/", { limit: 7 }), range("few/", { countOnly: true })],
  });
  expect(responses).toMatchObject([
    { response_range: { kvs: { length: 30 }, count: "30" } },
    { response_range: { kvs: { length: 7 }, count: "30", more: true } },
    { response_range: { count: "30" } },
  ]);
});

/** Kubernetes' API server takes an event without the former value for an error. */
test("a deletion of many large values tells watches all of them", async () => {
  await fill("large/", 7, "x".repeat(1_000_000));
  const client = new GrpcClient(node.url);
  const watch = client.open("/etcdserverpb.Watch/Watch", ["WatchRequest", "WatchResponse"]);
  const [key, rangeEnd] = [bytesOf("large/"), bytesOf("large0")];
  const wanted = { key, range_end: rangeEnd, prev_kv: true, fragment: true };
  watch.send({ create_request: wanted });
  await watch.next();
  await node.etcd("kv/deleterange", { key: b64("large/"), rangeEnd: b64("large0") });
  const former: (number | undefined)[] = [];
  while (former.length < 7)
    for (const { prev_kv } of (await watch.next()).events) former.push(prev_kv?.value.length);
  client.close();
  expect(former).toEqual(Array.from({ length: 7 }, () => 1_000_000));
});
