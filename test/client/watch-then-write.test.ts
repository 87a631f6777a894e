/** A write waits until the watches and observers before it know their starting revisions. */
import { afterEach, expect, test } from "vitest";
import { Cluster, type FakeRequest, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

const overloaded = (request: FakeRequest): void => request.fail("OVERLOADED");
const written = (): unknown[] => cluster.node.of("kv.put").map(({ params }) => params.key);

/** Returns a connected client whose node confirms no stream. */
async function connected() {
  cluster = new Cluster();
  cluster.scripts["watch.start"] = () => {};
  cluster.scripts["election.observe"] = () => {};
  cluster.scripts["kv.range"] = () => {};
  cluster.scripts["kv.put"] = request => request.ok({ revision: 11 });
  cluster.scripts["kv.get"] = request => request.fail("NO_SUCH_KEY");
  const client = cluster.connect();
  await cluster.outcome(client.kv.get("a"));
  return client;
}

test("a write waits only for the watches that precede it", async () => {
  const { kv } = await connected();
  void kv.put("before", "");
  kv.watch({ key: "a" });
  void kv.put("between", "");
  kv.watch({ key: "b" });
  void kv.put("after", "");
  kv.watch({ key: "c" });
  kv.watch({ key: "d", from: 5 });
  await cluster.settle();
  expect(written()).toEqual(["before"]);
  const [a, b] = cluster.node.of("watch.start");
  a?.ok({ revision: 10 });
  await cluster.settle();
  expect(written()).toEqual(["before", "between"]);
  b?.ok({ revision: 10 });
  await cluster.settle();
  expect(written()).toEqual(["before", "between", "after"]);
});

test("a watch with a starting revision delays no write", async () => {
  const { kv } = await connected();
  kv.watch({ key: "a", from: 5 });
  await cluster.outcome(kv.put("a", ""));
});

test("a held write times out as not applied, and is never sent", async () => {
  const { kv } = await connected();
  kv.watch({ key: "a" });
  const put = watchFate(kv.put("a", "", { timeoutMs: 1000 }));
  await cluster.settle();
  cluster.node.connection.cut();
  await cluster.advance(1001);
  expect(put.error).toMatchObject({ outcome: "not-applied" });
  cluster.node.last("watch.start").ok({ revision: 10 });
  await cluster.settle();
  expect(written()).toEqual([]);
});

test("the timeout of a held write names the rejection of the watch", async () => {
  const { kv } = await connected();
  cluster.scripts["watch.start"] = request => request.fail("NO_QUORUM");
  kv.watch({ key: "a" });
  const put = watchFate(kv.put("a", "", { timeoutMs: 1000 }));
  await cluster.advance(1001);
  expect(put.error).toMatchObject({ code: "NO_QUORUM", outcome: "not-applied" });
});

test("keep-alives do not wait, and closing the client releases its locks", async () => {
  const client = await connected();
  await cluster.outcome(client.lock("l").acquire());
  client.kv.watch({ key: "a" });
  const before = cluster.node.of("lease.keepalive").length;
  await cluster.advance(30_000);
  expect(cluster.node.of("lease.keepalive").length).toBeGreaterThan(before);
  await cluster.outcome(client.close());
  expect(cluster.node.of("lease.revoke")).toHaveLength(1);
});

test("a function's result does not wait for a release that a silent watch holds back", async () => {
  const client = await connected();
  const result = watchFate(
    client.lock("l").run(() => {
      client.kv.watch({ key: "a" });
      return 7;
    }),
  );
  await cluster.advance(4500);
  expect(result.value).toBe(7);
  expect(cluster.node.of("lock.release")).toEqual([]);
});

test("a read does not set the revision while a retry without it is on its way", async () => {
  const { kv } = await connected();
  kv.watch({ key: "a" });
  void kv.put("a", "");
  await cluster.settle();
  overloaded(cluster.node.last("watch.start"));
  await cluster.advance(1000);
  expect(cluster.node.of("watch.start")).toHaveLength(2);
  cluster.node.last("kv.range").ok({ records: [], revision: 10 });
  await cluster.settle();
  expect(written()).toEqual([]);
  cluster.node.last("watch.start").ok({ revision: 12 });
  await cluster.settle();
  expect(written()).toEqual(["a"]);
});

test("a watch without a revision fails under overload only when a write waits for it", async () => {
  const { kv } = await connected();
  cluster.scripts["watch.start"] = overloaded;
  cluster.scripts["kv.range"] = overloaded;
  const change = watchFate(kv.watch({ key: "a" })[Symbol.asyncIterator]().next());
  await cluster.advance(30_000);
  expect(change).toEqual({});
  await cluster.outcome(kv.put("a", "", { timeoutMs: 100 }));
  expect(change.error).toMatchObject({ code: "OVERLOADED" });
});
