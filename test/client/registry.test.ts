/**
 * Registered instances, and claims of items, when their lease or their right is gone for a while.
 */
import { afterEach, expect, test } from "vitest";
import { Cluster, type FakeRequest, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

function endLease(lease: string): void {
  cluster.node.connection.send({ event: "leaseEnded", lease, reason: "revoked" });
}

const put = (request: FakeRequest): void =>
  request.ok({ key: request.params.key, revision: 2, created: true });

/** Answers the conditional write of an instance whose key is absent. */
function txn(request: FakeRequest): void {
  const succeeded = (request.params.compare as { to?: number }[])[0]?.to === 0;
  const results = [succeeded ? { put: {} } : { range: { records: [] } }];
  request.ok({ succeeded, revision: 3, results });
}

const lastWrite = (): unknown => cluster.node.last("kv.txn").params.success;

test("an instance that was refused for a while is registered again", async () => {
  cluster = new Cluster();
  cluster.scripts["kv.put"] = put;
  const fate = watchFate(cluster.connect().registry("api").register({ port: 1 }, { id: "a" }));
  await cluster.settle();
  expect(fate.error).toBeUndefined();
  cluster.scripts["kv.txn"] = request => request.fail("PERMISSION_DENIED");
  endLease("a1");
  await cluster.advance(5_000);
  const refused = cluster.node.of("kv.txn").length;
  cluster.scripts["kv.txn"] = txn;
  await cluster.advance(5_000);
  // The first transaction finds that the key is absent, and the second creates it.
  expect(cluster.node.of("kv.txn")).toHaveLength(refused + 2);
  expect(lastWrite()).toMatchObject([{ put: { key: "api/a", value: '{"port":1}' } }]);
});

test("an update that was refused is not what is registered again", async () => {
  cluster = new Cluster();
  cluster.scripts["kv.put"] = put;
  const fate = watchFate(cluster.connect().registry("api").register("old", { id: "a" }));
  await cluster.settle();
  cluster.scripts["kv.txn"] = request => request.fail("VALUE_TOO_LARGE");
  const update = watchFate(fate.value?.update("too large") ?? Promise.resolve());
  await cluster.settle();
  expect(update.error).toMatchObject({ code: "VALUE_TOO_LARGE" });
  cluster.scripts["kv.txn"] = txn;
  endLease("a1");
  await cluster.advance(1_000);
  expect(lastWrite()).toMatchObject([{ put: { value: '"old"' } }]);
});

test("an update's late news of a twin does not unlist an instance that has written since", async () => {
  cluster = new Cluster();
  cluster.scripts["kv.put"] = put;
  cluster.scripts["lease.get"] = () => {};
  const registering = cluster.connect().registry("api").register(1, { id: "a" });
  await cluster.settle();
  const me = await registering;
  const results = [{ range: { records: [{ lease: "twin", modRevision: 3 }] } }];
  cluster.scripts["kv.txn"] = request => request.ok({ succeeded: false, revision: 3, results });
  const first = watchFate(me.update(2));
  await cluster.settle();
  cluster.scripts["kv.txn"] = request => request.ok({ succeeded: true, revision: 5, results: [] });
  await cluster.outcome(me.update(3));
  cluster.node.last("lease.get").ok({});
  await cluster.settle();
  expect(first.error).toBeUndefined();
  expect(me.signal.aborted).toBe(false);
});

test("a worker that may claim no more finishes what it has, and then says why", async () => {
  cluster = new Cluster();
  cluster.scripts["queue.claim"] = request =>
    request.id > 2
      ? request.fail("PERMISSION_DENIED")
      : request.ok({ items: [{ id: 1, token: 7, attempt: 1, value: "1", ageMs: 0 }] });
  cluster.scripts["queue.ack"] = request => request.ok({});
  const signals: AbortSignal[] = [];
  const work = ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
    signals.push(signal);
    return new Promise(resolve => cluster.loop.after(5_000, resolve));
  };
  const working = watchFate(cluster.connect().queue("q").work(work, { concurrency: 2 }));
  await cluster.advance(4_000);
  expect(working.error).toBeUndefined();
  await cluster.advance(2_000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
  expect(cluster.node.of("queue.ack")).toHaveLength(1);
  expect(working.error).toMatchObject({ code: "PERMISSION_DENIED" });
});

test("a claim that waits goes on with the next lease, for the rest of its time", async () => {
  cluster = new Cluster();
  const claim = watchFate(cluster.connect().queue("q").claim({ waitMs: 10_000 }));
  await cluster.advance(4_000);
  cluster.node.last("queue.claim").fail("LEASE_ENDED", { lease: "a1", reason: "expired" });
  await cluster.settle();
  const again = cluster.node.last("queue.claim");
  expect(again.params).toMatchObject({ lease: "a2", waitMs: 6_000 });
  again.ok({ items: [] });
  await cluster.settle();
  expect(claim.value).toEqual([]);
});

test("a worker that ends when nothing is left claims again after its last item", async () => {
  cluster = new Cluster();
  const item = (id: number) => ({ id, token: id, attempt: 1, value: "1", ageMs: 0, group: "g" });
  const seen: number[] = [];
  const work = ({ id }: { readonly id: number }): Promise<void> => {
    seen.push(id);
    return new Promise(resolve => cluster.loop.after(10, resolve));
  };
  const options = { concurrency: 2, untilEmpty: true };
  const working = watchFate(cluster.connect().queue("q").work(work, options));
  await cluster.settle();
  cluster.node.last("queue.claim").ok({ items: [item(1)] });
  await cluster.settle();
  const early = cluster.node.last("queue.claim");
  await cluster.advance(10);
  // This claim found the group blocked; both responses are in one frame.
  const ack = cluster.node.last("queue.ack");
  cluster.node.connection.send({ id: ack.id, ok: {} }, { id: early.id, ok: { items: [] } });
  cluster.scripts["queue.ack"] = request => request.ok({});
  cluster.scripts["queue.claim"] = request =>
    request.ok({ items: seen.length < 2 ? [item(2)] : [] });
  await cluster.advance(100);
  expect(seen).toEqual([1, 2]);
  expect(working).toHaveProperty("value");
});

test("a handler's error is warned about unless there is an onError, at most every 10 s", async () => {
  cluster = new Cluster();
  const warnings: [string, string | undefined][] = [];
  cluster.platform.warn = (message, detail) => warnings.push([message, detail]);
  let claims = 0;
  cluster.scripts["queue.claim"] = request => {
    claims += 1;
    const items = [{ id: claims, token: claims, attempt: 1, value: "1", ageMs: 0 }];
    if (claims <= 3) request.ok({ items });
  };
  cluster.scripts["queue.nack"] = request => request.ok({});
  const fail = (): never => {
    throw new Error("no disk");
  };
  const client = cluster.connect();
  watchFate(client.queue("mails").work(fail));
  await cluster.advance(100);
  expect(cluster.node.of("queue.nack")).toHaveLength(3);
  expect(warnings).toHaveLength(1);
  expect(warnings[0]?.[0]).toContain("item 1 of queue mails failed (attempt 1)");
  expect(warnings[0]?.[1]).toContain("Error: no disk\n");
  claims = 0;
  const errors: unknown[] = [];
  watchFate(client.queue("others").work(fail, { onError: error => errors.push(error) }));
  await cluster.advance(100);
  expect([errors.length, warnings.length]).toEqual([3, 1]);
});
