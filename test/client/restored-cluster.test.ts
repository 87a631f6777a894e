/**
 * The endpoints begin to serve a restored cluster, which has another ID. That cluster has forgotten
 * the recent requests, renews no earlier lease, and has unrelated revisions.
 */
import type { OperationName } from "holdfast-protocol";
import { describe, expect, onTestFinished, test } from "vitest";
import type { Client, LiveMap } from "../../clients/typescript/core/index.js";
import { KINDS } from "../endings/table.js";
import { Cluster, type FakeRequest, watchFate } from "./cluster.js";
import { RunningWork, rowsOf, TRUSTED_MS } from "./running-work.js";

type Start = (client: Client) => Promise<unknown>;

/** Starts a call, and lets the node leave its request for `op` unanswered. */
async function pending(op: OperationName, start: Start) {
  const cluster = new Cluster();
  onTestFinished(() => cluster.close());
  const item = { id: 1, token: 7, attempt: 1, value: "1", ageMs: 0 };
  cluster.scripts["queue.claim"] = request => request.ok({ items: [item] });
  cluster.scripts["slot.claim"] = request => cluster.grant(request);
  cluster.scripts["job.define"] = request => request.ok({});
  cluster.scripts["lock.inspect"] = request => request.ok({});
  cluster.scripts["kv.range"] = request => request.ok({ records: [], revision: 10 });
  cluster.scripts[op] = () => {};
  const client = cluster.connect({ quiet: true });
  const fate = watchFate(start(client));
  await cluster.settle();
  expect(cluster.node.of(op)).toHaveLength(1);
  return { cluster, client, fate, sent: (): FakeRequest[] => cluster.node.of(op) };
}

async function reconnect(cluster: Cluster, clusterId: string): Promise<void> {
  cluster.node.welcome = { ...cluster.node.welcome, clusterId };
  cluster.node.connection.cut();
  await cluster.advance(1000);
}

describe("a request without a response", () => {
  const put: Start = hf => hf.kv.put("k", "v");
  const claimed = async (hf: Client) => (await hf.queue("q").claim())[0];

  test.for<[OperationName, Start]>([
    ["kv.put", put],
    ["queue.push", hf => hf.queue("q").push(1)],
    ["sequence.next", hf => hf.sequence("s").next()],
    ["lease.grant", hf => hf.lock("l").acquire()],
    ["lock.acquire", hf => hf.lock("l").tryAcquire()],
    ["lock.break", hf => hf.lock("l").break({ token: 1, reason: "stuck" })],
    ["lock.release", async hf => (await hf.lock("l").acquire()).release()],
    ["election.resign", async hf => (await hf.election("e").campaign("v")).release()],
    ["slot.claim", hf => hf.schedule("j").claim(0)],
    ["slot.finish", hf => hf.schedule("j").run(0, () => {})],
    ["queue.ack", async hf => (await claimed(hf))?.ack()],
    ["queue.nack", async hf => (await claimed(hf))?.nack()],
  ])("%s is resent to the same cluster, but not to a restored cluster", async ([op, start]) => {
    const { cluster, fate, sent } = await pending(op, start);
    await reconnect(cluster, "c1");
    expect(sent()).toHaveLength(2);
    await reconnect(cluster, "c2");
    expect(sent()).toHaveLength(2);
    expect(fate.error).toMatchObject({ outcome: "unknown" });
  });

  test("a write that waits for its retry after an unknown outcome is not resent", async () => {
    const { cluster, fate } = await pending("kv.put", put);
    cluster.scripts["kv.put"] = request => request.fail("NO_QUORUM");
    await reconnect(cluster, "c1");
    await reconnect(cluster, "c2");
    expect(cluster.node.connection.frames.flat().map(({ op }) => op)).not.toContain("kv.put");
    expect(fate.error).toMatchObject({ outcome: "unknown" });
  });

  test("a read is resent, and a write that has reached no node is sent", async () => {
    const { cluster, client, fate, sent } = await pending("kv.get", hf => hf.kv.get("k"));
    cluster.node.isDown = true;
    await reconnect(cluster, "c2");
    const unsent = watchFate(put(client));
    cluster.node.isDown = false;
    await cluster.advance(3000);
    expect([sent().length, cluster.node.of("kv.put").length]).toEqual([2, 1]);
    expect([fate, unsent]).toEqual([{}, {}]);
  });

  test("a later write is resent, but not after a second restore", async () => {
    const { cluster, client } = await pending("kv.get", hf => hf.kv.get("k"));
    await reconnect(cluster, "c2");
    const fate = watchFate(put(client));
    await cluster.settle();
    await reconnect(cluster, "c2");
    await reconnect(cluster, "c3");
    expect(cluster.node.of("kv.put")).toHaveLength(2);
    expect(fate.error).toMatchObject({ outcome: "unknown" });
  });

  test.for<[OperationName, Start]>([
    ["lock.acquire", hf => hf.lock("l").acquire()],
    ["election.campaign", hf => hf.election("e").campaign("v")],
    ["queue.claim", hf => hf.queue("q").claim({ waitMs: 60_000 })],
    ["queue.claim", hf => hf.queue("q").work(() => {})],
    ["job.claim", hf => hf.schedule("j", { every: "1m" }).work(() => {})],
  ])("%s keeps waiting, on a new lease", async ([op, start]) => {
    const { cluster, fate, sent } = await pending(op, start);
    await reconnect(cluster, "c2");
    sent()[1]?.fail("LEASE_ENDED", { reason: "expired" });
    await cluster.settle();
    expect(sent().map(({ params }) => params.lease)).toEqual(["a1", "a1", "a2"]);
    expect(fate).toEqual({});
  });

  test("a wait on a separate session fails with that session's lease", async () => {
    const start: Start = hf => hf.session().lock("l").acquire();
    const { cluster, fate, sent } = await pending("lock.acquire", start);
    await reconnect(cluster, "c2");
    sent()[1]?.fail("LEASE_ENDED", { reason: "expired" });
    await cluster.settle();
    expect([fate.error, cluster.leases]).toMatchObject([{ code: "LEASE_ENDED" }, 1]);
  });
});

describe("work in progress", () => {
  test.for(
    rowsOf({
      hold: "heldToTheEnd false",
      "lock function": "rejected expired",
      leader: "election.campaign",
      partition: "lock.acquire",
      item: "queue.nack return, queue.claim, onError expired",
      run: "onError expired, job.claim",
      tick: "rejected expired",
    }),
  )("%s: the holder is told if the backup lacks its lease", async ([kind, trace]) => {
    const work = await RunningWork.start(kind);
    work.ignoreKeepAlives();
    work.cluster.node.welcome = { leases: [{ lease: work.lease, ended: { reason: "expired" } }] };
    await reconnect(work.cluster, "c2");
    expect(await work.after(0)).toContain("told expired");
    work.finish();
    expect(await work.after(1000)).toBe(trace);
  });

  test.for(KINDS)("%s: the holder is told if its lease's renewal is rejected", async kind => {
    const work = await RunningWork.start(kind);
    work.answerKeepAlives(() => ({ ended: { reason: "expired" } }));
    await reconnect(work.cluster, "c2");
    expect(await work.after(0)).toContain("told expired");
  });

  test.for(KINDS)("%s: a lease that is listed but not renewed is not trusted", async kind => {
    const work = await RunningWork.start(kind);
    work.cluster.node.welcome = { leases: [{ lease: work.lease, remainingMs: 60_000 }] };
    work.answerKeepAlives(() => ({}));
    await reconnect(work.cluster, "c2");
    expect(await work.after(TRUSTED_MS - 1000)).toContain("told unproven");
  });
});

describe("a stream", () => {
  const drained = async (stream: AsyncIterable<unknown>): Promise<void> => {
    for await (const _ of stream);
  };

  test.for<[string, OperationName, Start]>([
    ["a watch", "watch.start", hf => drained(hf.kv.watch({ prefix: "a/" }))],
    ["an observer", "election.observe", hf => drained(hf.election("e").observe({ from: 5 }))],
  ])("%s that must miss nothing fails", async ([, op, start]) => {
    const { cluster, fate, sent } = await pending(op, start);
    sent()[0]?.ok({ revision: 10 });
    await cluster.settle();
    await reconnect(cluster, "c2");
    expect(fate.error).toMatchObject({ code: "HISTORY_GONE" });
    expect(sent()).toHaveLength(1);
  });

  test("an observer of the current leader restarts without its revision", async () => {
    const start: Start = hf => drained(hf.election("e").observe());
    const { cluster, fate, sent } = await pending("election.observe", start);
    sent()[0]?.ok({ revision: 10 });
    sent()[0]?.event("leader", { revision: 10 });
    await cluster.settle();
    await reconnect(cluster, "c1");
    await reconnect(cluster, "c2");
    expect(sent().map(({ params }) => params.from)).toEqual([undefined, 11, undefined]);
    expect(fate).toEqual({});
  });

  test("a live map is read again", async () => {
    const { cluster, fate, sent } = await pending("watch.start", hf =>
      hf.kv.live({ prefix: "a/" }),
    );
    const record = { key: "a/1", value: "v", createRevision: 3, modRevision: 3, version: 1 };
    cluster.scripts["kv.range"] = request => request.ok({ records: [record], revision: 4 });
    await reconnect(cluster, "c2");
    expect(sent().map(({ params }) => params.from)).toEqual([11, 5]);
    expect(fate.value).toMatchObject({ size: 1, revision: 4 });
    // The next cluster has another value at the same revision.
    const changes: unknown[] = [];
    (fate.value as LiveMap).onChange(names => changes.push(names));
    record.value = "other";
    await reconnect(cluster, "c3");
    expect(changes).toEqual([["1"]]);
  });
});
