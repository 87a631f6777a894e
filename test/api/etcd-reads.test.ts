/** etcd's large reads: ranges in parts, and hashes of the keyspace. */
import { crc32 } from "node:zlib";
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import type { Reply } from "../../src/etcd/v3/messages.js";
import { byteString, bytesOf, numberOf } from "../../src/etcd/v3/values.js";
import { copyAborted } from "../../src/replica/host/snapshots/held-copies.js";
import type { FakeCall } from "./fake-coordinator.js";
import { GrpcClient } from "./grpc-client.js";
import { type NodeUnderTest, startNode } from "./node-under-test.js";
import { rev } from "./revisions.js";

let node: NodeUnderTest;
let client: GrpcClient;
beforeAll(async () => {
  node = await startNode();
  client = new GrpcClient(node.url);
});
afterAll(async () => {
  client.close();
  await node.stop();
});

const exact = (value: Parameters<typeof numberOf>[0] | undefined) => value && numberOf(value);

const ALL = { key: bytesOf("\0"), range_end: bytesOf("\0") };
const stream = (request: Reply<"RangeRequest">) =>
  client.ask("/etcdserverpb.KV/RangeStream", ["RangeRequest", "RangeStreamResponse"], request);

/** Serves `count` keys in pages of 2,500. */
function serve(count: number, value = ""): FakeCall[] {
  const asked: FakeCall[] = [];
  const keys = Array.from({ length: count }, (_, at) => String(at).padStart(5, "0"));
  node.coordinator.scripts["kv.range"] = call => {
    asked.push(call);
    const { after = "", limit } = call.params as { after?: string; limit: number };
    const rest = keys.filter(key => key > after);
    const page = rest.slice(0, Math.min(limit, 2_500));
    const records = page.map(key => ({ key, value, createRevision: rev(2), modRevision: rev(2) }));
    call.succeed({
      records,
      count,
      more: rest.length > page.length,
      revision: rev(9) + asked.length,
    });
  };
  return asked;
}

test("a range comes in parts of one revision, and the last has the header and the count", async () => {
  const asked = serve(6_000);
  const { status, responses } = await stream(ALL);
  expect(status).toBe("0");
  const parts = responses.map(({ range_response }) => range_response);
  expect(parts.flatMap(part => part?.kvs ?? [])).toHaveLength(6_000);
  expect(parts.length).toBeGreaterThan(5);
  const headers = parts.map(part => exact(part?.header?.revision) ?? null);
  expect(headers).toEqual([...parts.slice(1).map(() => null), rev(10)]);
  expect(parts.map(part => numberOf(part?.count ?? { low: 0, high: 0, unsigned: false }))).toEqual([
    ...parts.slice(1).map(() => 0),
    6_000,
  ]);
  expect(asked.map(({ params }) => params.revision)).toEqual([undefined, rev(10), rev(10)]);
});

test("a range of several pages is one response, with its keys in order", async () => {
  serve(6_000);
  const request = { ...ALL, limit: 5_500 };
  const types = ["RangeRequest", "RangeResponse"] as const;
  const [response] = (await client.ask("/etcdserverpb.KV/Range", types, request)).responses;
  const keys = response?.kvs.map(({ key }) => Number(byteString(key)));
  expect(keys?.join()).toBe([...Array(5_500).keys()].join());
  expect([exact(response?.header?.revision), response?.count.low, response?.more]).toEqual([
    rev(10),
    6_000,
    true,
  ]);
});

test("a limit ends it, and large values have parts of their own", async () => {
  serve(6_000, "v".repeat(700_000));
  const { responses } = await stream({ ...ALL, limit: 3 });
  const parts = responses.map(({ range_response }) => range_response);
  expect(parts.map(part => part?.kvs.map(({ key }) => byteString(key)))).toEqual([
    ["00000"],
    ["00001"],
    ["00002"],
  ]);
  expect(parts.map(part => part?.more)).toEqual([false, false, true]);
});

test("an empty range is one part, and what etcd does not stream is refused", async () => {
  serve(0);
  const { responses } = await stream(ALL);
  expect(responses.map(({ range_response: part }) => exact(part?.header?.revision))).toEqual([
    rev(10),
  ]);
  expect(await stream({})).toMatchObject({ status: "3" });
  expect(await stream({ ...ALL, sort_order: 2 })).toMatchObject({
    status: "12",
    message: "RangeStream does not support custom sort orders",
  });
  expect(await stream({ ...ALL, max_mod_revision: 5 })).toMatchObject({ status: "12" });
  node.coordinator.scripts["kv.range"] = call =>
    call.fail({ code: "HISTORY_GONE", message: "gone" });
  expect(await stream(ALL)).toMatchObject({
    status: "11",
    message: "etcdserver: mvcc: required revision has been compacted",
  });
});

/** The node aborts the copy of this revision. */
const ABORTED = rev(8);
/** How many copies are being read, and how many were at most. */
const reading = { now: 0, most: 0 };
beforeEach(() => {
  node.coordinator.keyspace = revision => {
    if (revision === rev(99)) return { code: "REVISION_IN_FUTURE", message: "later" };
    reading.most = Math.max(reading.most, ++reading.now);
    const parts = ["ab", "", "c", null];
    return {
      revision: revision ?? rev(12),
      compactRevision: revision === null ? 0 : rev(5),
      presentRevision: rev(12),
      next: done =>
        void setImmediate(() => {
          const part = parts.shift() ?? null;
          if (revision === ABORTED) done(copyAborted("keyspace hash"));
          else done(part === null ? null : Buffer.from(part));
        }),
      release: () => {
        reading.now -= 1;
      },
    };
  };
});

const hashKv = (revision: number) =>
  client.ask("/etcdserverpb.Maintenance/HashKV", ["HashKVRequest", "HashKVResponse"], { revision });

test("a hash covers all bytes of the keyspace, and says of which revision", async () => {
  const [now] = (await hashKv(0)).responses;
  expect(now?.hash).toBe(crc32("abc"));
  expect([now?.compact_revision, now?.hash_revision].map(exact)).toEqual([-1, rev(12)]);
  const [past] = (await hashKv(rev(7))).responses;
  const revisions = [past?.header?.revision, past?.hash_revision, past?.compact_revision];
  expect(revisions.map(exact)).toEqual([12, 7, 5].map(rev));
  expect(await hashKv(rev(99))).toMatchObject({
    status: "11",
    message: "etcdserver: mvcc: required revision is a future revision",
  });
  const answer = await node.ask("POST", "/v3/maintenance/hash", { body: "{}" });
  expect(answer.json).toMatchObject({ hash: crc32("abc") });
});

test("a hash whose copy is aborted fails, and releases the copy", async () => {
  expect(await hashKv(ABORTED)).toMatchObject({ message: "etcdserver: too many requests" });
  expect(reading.now).toBe(0);
});

test("a hash is denied if the permission was lost while the keys were copied", async () => {
  const denied = { code: "UNAVAILABLE", message: "no leader" } as const;
  const refusal = vi.spyOn(node.coordinator, "refusalOf");
  onTestFinished(() => refusal.mockRestore());
  refusal.mockImplementation(() => (reading.now > 0 ? denied : null));
  expect(await hashKv(0)).toMatchObject({ status: "14" });
  expect(reading.now).toBe(0);
});

test("a connection's hashes are made one after the other", async () => {
  reading.most = 0;
  const all = await Promise.all([hashKv(0), hashKv(rev(6)), hashKv(rev(99)), hashKv(rev(7))]);
  expect(all.map(({ status }) => status)).toEqual(["0", "0", "11", "0"]);
  expect(reading.most).toBe(1);
});
