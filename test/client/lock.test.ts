import { afterEach, describe, expect, test } from "vitest";
import {
  type Held,
  HoldfastError,
  LockLostError,
  OutcomeUnknownError,
  UnavailableError,
  WaitTimeoutError,
} from "../../clients/typescript/core/index.js";
import { Cluster, type Fate, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

function ready(nodes = 1) {
  cluster = new Cluster(nodes);
  return cluster.connectWithLease();
}

const outcome = <T>(promise: Promise<T>): Promise<T> => cluster.outcome(promise);

const holder = { key: "x/1", token: 1, lease: "b1", sinceMs: 5 };

describe("acquiring", () => {
  test("waits without limit by default, and sends the lease once per session", async () => {
    const client = await ready();
    const held = await outcome(client.lock("x").acquire());
    expect(cluster.node.last("lock.acquire").params).toEqual({
      name: "x",
      lease: "a1",
      waitMs: -1,
    });
    expect(held).toMatchObject({ name: "x", key: "x/102", token: 102 });
    expect(cluster.node.of("lease.grant")).toHaveLength(1);
  });

  test("is not limited by the timeout of a call", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(client.lock("x").acquire({ timeoutMs: 100 }));
    await cluster.advance(3_600_000);
    expect(fate).toStrictEqual({});
    cluster.grant(cluster.node.last("lock.acquire"));
    await cluster.settle();
    expect(fate.value?.token).toBe(102);
  });

  test("reports the position of the wait, if requested", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = () => {};
    const told: unknown[] = [];
    void client
      .lock("x")
      .acquire({ onWaiting: waiting => void told.push(waiting) })
      .catch(() => {});
    await cluster.settle();
    const request = cluster.node.last("lock.acquire");
    expect(request.params.position).toBe(true);
    request.event("position", { position: 3, holders: [holder] });
    await cluster.settle();
    expect(told).toEqual([{ position: 3, holders: [holder] }]);
  });

  test("gives grants that can be logged", async () => {
    const client = await ready();
    const [first] = [
      await outcome(client.lock("x").acquire()),
      await outcome(client.lock("y").acquire()),
    ];
    expect(JSON.parse(JSON.stringify(first))).toEqual({ name: "x", key: "x/102", token: 102 });
  });

  test("names the holder when the wait times out", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = request =>
      request.fail("WAIT_TIMEOUT", { position: 2, holders: [holder] });
    const fate = watchFate(client.lock("x").acquire({ waitMs: 50 }));
    await cluster.settle();
    expect(fate.error).toBeInstanceOf(WaitTimeoutError);
    expect(fate.error).toMatchObject({ code: "WAIT_TIMEOUT", position: 2, holders: [holder] });
    expect(cluster.node.last("lock.acquire").params.waitMs).toBe(50);
  });

  test("without waiting returns null if the lock is held, and throws other errors", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = request =>
      request.fail("LOCK_HELD", { position: 1, holders: [] });
    expect(await outcome(client.lock("x").tryAcquire())).toBeNull();
    cluster.scripts["lock.acquire"] = request => request.fail("STATE_FULL");
    await expect(outcome(client.lock("x").tryAcquire())).rejects.toMatchObject({
      code: "STATE_FULL",
    });
  });

  test("one name from many tasks of one session queues as many requests", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = () => {};
    const lock = client.lock("x");
    const fates = [1, 2, 3].map(() => watchFate(lock.acquire()));
    await cluster.settle();
    const places = cluster.node.of("lock.acquire").slice(1);
    expect(places.map(({ params }) => params)).toEqual(
      Array(3).fill({ name: "x", lease: "a1", waitMs: -1 }),
    );
    for (const place of places) cluster.grant(place);
    await cluster.settle();
    expect(fates.map(({ value }) => value?.token)).toEqual([102, 103, 104]);
  });

  test("keeps its position if the connection is lost: the same number, the same lease", async () => {
    const client = await ready(2);
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(client.lock("x").acquire({ waitMs: 60_000 }));
    await cluster.advance(1000);
    const before = cluster.node.last("lock.acquire");
    cluster.node.connection.cut();
    await cluster.advance(100);
    const after = cluster.nodes[1]?.last("lock.acquire");
    expect(after?.id).toBe(before.id);
    expect(after?.params).toEqual(before.params);
    if (after !== undefined) cluster.grant(after);
    await cluster.settle();
    expect(fate.value?.token).toBe(102);
  });

  test("queues again if the default session's lease has ended", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(client.lock("x").acquire());
    await cluster.settle();
    cluster.node.last("lock.acquire").fail("LEASE_ENDED", { lease: "a1", reason: "expired" });
    await cluster.settle();
    const again = cluster.node.last("lock.acquire");
    expect(again.params).toMatchObject({ name: "x", lease: "a2" });
    expect(again.id).toBeGreaterThan(2);
    cluster.grant(again);
    await cluster.settle();
    expect(fate.value?.token).toBe(102);
  });

  test("queues again if the response to its grant was lost, and its lease expired before the retry", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(client.lock("x").acquire());
    await cluster.settle();
    cluster.node.last("lock.acquire").fail("NOT_HELD", { reason: "expired" });
    await cluster.settle();
    const again = cluster.node.last("lock.acquire");
    expect(again.params).toMatchObject({ name: "x", lease: "a2" });
    cluster.grant(again);
    await cluster.settle();
    expect(fate.value?.token).toBe(102);
  });

  test("reports the loss if the response to its grant was lost, and it was then broken", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(client.lock("x").acquire());
    await cluster.settle();
    cluster.node.last("lock.acquire").fail("NOT_HELD", { reason: "broken" });
    await cluster.settle();
    expect(fate.error).toMatchObject({ code: "NOT_HELD", details: { reason: "broken" } });
    expect(client.signal.aborted).toBe(false);
  });

  test("ends in time even if a new lease took long", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(client.lock("x").acquire({ waitMs: 100, timeoutMs: 100 }));
    await cluster.settle();
    const grant = cluster.scripts["lease.grant"];
    cluster.scripts["lease.grant"] = request => cluster.loop.after(500, () => grant?.(request));
    cluster.node.last("lock.acquire").fail("LEASE_ENDED", { lease: "a1", reason: "expired" });
    await cluster.advance(99);
    expect(fate).toEqual({});
    await cluster.advance(501);
    expect(fate.error).toBeInstanceOf(WaitTimeoutError);
    expect(fate.error).toMatchObject({ code: "WAIT_TIMEOUT" });
    expect(cluster.node.of("lock.acquire")).toHaveLength(2);
    expect(cluster.node.last("lease.revoke").params.lease).toBe("a2");
  });

  test("again after a lost lease waits only for the rest of its time", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = () => {};
    const lock = client.lock("x");
    for (const options of [{ waitMs: 60_000 }, { waitMs: 30_000.5 }, {}])
      watchFate(lock.acquire(options));
    await cluster.advance(29_000);
    const grant = cluster.scripts["lease.grant"];
    cluster.scripts["lease.grant"] = request => cluster.loop.after(500, () => grant?.(request));
    for (const place of cluster.node.of("lock.acquire").slice(1))
      place.fail("LEASE_ENDED", { lease: "a1", reason: "expired" });
    await cluster.advance(500);
    const again = cluster.node.of("lock.acquire").slice(4);
    expect(again.map(({ params }) => [params.lease, params.waitMs])).toEqual([
      ["a2", 30_500],
      ["a2", 501],
      ["a2", -1],
    ]);
  });

  test("without limit requests its new lease for as long as that takes, or until it is cancelled", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = () => {};
    const controller = new AbortController();
    const patient = watchFate(client.lock("x").acquire());
    const aborted = watchFate(client.lock("y").acquire({ signal: controller.signal }));
    await cluster.settle();
    cluster.scripts["lease.grant"] = request => request.fail("NO_QUORUM");
    for (const place of cluster.node.of("lock.acquire").slice(1))
      place.fail("LEASE_ENDED", { lease: "a1", reason: "expired" });
    await cluster.advance(60_000);
    controller.abort("enough");
    await cluster.settle();
    expect([patient, aborted]).toEqual([{}, { error: "enough" }]);
    cluster.scripts["lock.acquire"] = request => cluster.grant(request);
    cluster.scripts["lease.grant"] = request =>
      request.ok({ lease: "a2", ttlMs: 15_000, remainingMs: 15_000, stamp: request.params.stamp });
    // The grant of the first request comes too late by now, and is released.
    await cluster.advance(1000);
    expect(patient.value?.name).toBe("x");
    patient.value?.assertHeld();
  });

  test("on an explicitly created session ends with its lease", async () => {
    const client = await ready();
    const session = client.session();
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(session.lock("x").acquire());
    await cluster.settle();
    cluster.node.last("lock.acquire").fail("LEASE_ENDED", { lease: "a2", reason: "expired" });
    await cluster.settle();
    expect(fate.error).toMatchObject({ code: "LEASE_ENDED" });
  });

  test("ends when its session is closed, connected or not", async () => {
    const client = await ready();
    const session = client.session();
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(session.lock("x").acquire());
    await cluster.settle();
    cluster.node.isDown = true;
    cluster.node.connection.cut();
    await cluster.settle();
    void session.close();
    await cluster.advance(2000);
    expect(fate.error).toBeInstanceOf(UnavailableError);
    expect(fate.error).toMatchObject({ message: "this session is closed; create a new one" });
  });

  test("with invalid times is refused before anything is sent", async () => {
    const client = await ready();
    for (const options of [{ waitMs: -2 }, { waitMs: 2 ** 31 }, { waitMs: Number.NaN }])
      await expect(outcome(client.lock("x").acquire(options))).rejects.toMatchObject({
        code: "INVALID_PARAMETER",
      });
    expect(() => client.session({ ttlMs: 10 })).toThrow(HoldfastError);
    expect(() => client.session({ ttlMs: 2000, marginMs: 1500 })).toThrow(HoldfastError);
    expect(cluster.node.of("lock.acquire")).toHaveLength(1);
  });
});

describe("cancelling a wait", () => {
  async function aborting() {
    const client = await ready();
    cluster.scripts["lock.acquire"] = () => {};
    const controller = new AbortController();
    const fate = watchFate(client.lock("x").acquire({ signal: controller.signal }));
    await cluster.settle();
    const reason = new Error("changed my mind");
    controller.abort(reason);
    await cluster.settle();
    return { fate, reason, request: cluster.node.last("lock.acquire") };
  }

  test("rejects with the signal's own reason and notifies the node", async () => {
    const { fate, reason, request } = await aborting();
    expect(fate.error).toBe(reason);
    expect(cluster.node.cancels).toEqual([request.id]);
    request.fail("CANCELLED");
    await cluster.settle();
    expect(cluster.node.of("lock.release")).toEqual([]);
  });

  // An aborted wait must not stay in the queue, where it would be granted to nobody.
  test("with an unknown outcome is repeated with the request", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = request => request.fail("OUTCOME_UNKNOWN");
    const controller = new AbortController();
    const { signal } = controller;
    const fate = watchFate(client.lock("x").acquire({ signal }));
    await cluster.settle();
    cluster.scripts["lock.acquire"] = () => {};
    controller.abort("enough");
    await cluster.advance(1000);
    expect(fate.error).toBe("enough");
    const [first, again] = cluster.node.of("lock.acquire").slice(1);
    expect(again?.id).toBe(first?.id);
    expect(cluster.node.cancels).toEqual([first?.id]);
    const frame = cluster.node.connection.frames.findLast(one => one.some(({ cancel }) => cancel));
    expect(frame?.map(({ id, cancel }) => id ?? { cancel })).toEqual([
      first?.id,
      { cancel: first?.id },
    ]);
  });

  test("releases the lock at once if it is granted all the same", async () => {
    const { request } = await aborting();
    cluster.grant(request);
    await cluster.settle();
    expect(cluster.node.last("lock.release").params).toEqual({ key: "x/102" });
  });

  test("while disconnected is sent on the next connection", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = () => {};
    const controller = new AbortController();
    const fate = watchFate(client.lock("x").acquire({ signal: controller.signal }));
    await cluster.settle();
    const { id } = cluster.node.last("lock.acquire");
    cluster.node.connection.cut();
    await cluster.settle();
    controller.abort("enough");
    await cluster.advance(100);
    expect(fate.error).toBe("enough");
    expect(cluster.node.last("lock.acquire").id).toBe(id);
    expect(cluster.node.cancels).toEqual([id]);
  });

  test("happens automatically if a limited wait gets no response, and the outcome is unknown", async () => {
    const client = await ready();
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(client.lock("x").acquire({ waitMs: 1000, timeoutMs: 500 }));
    await cluster.advance(1499);
    expect(fate).toStrictEqual({});
    await cluster.advance(1);
    expect(fate.error).toBeInstanceOf(OutcomeUnknownError);
    const request = cluster.node.last("lock.acquire");
    expect(cluster.node.cancels).toEqual([request.id]);
    cluster.grant(request);
    await cluster.settle();
    expect(cluster.node.of("lock.release")).toHaveLength(1);
  });
});

describe("releasing", () => {
  test("returns whether it was held until then", async () => {
    const client = await ready();
    const one = await outcome(client.lock("x").acquire());
    expect(await outcome(one.release())).toEqual({ heldToTheEnd: true });
    expect(cluster.node.last("lock.release").params).toEqual({ key: one.key });
    const two = await outcome(client.lock("x").acquire());
    cluster.scripts["lock.release"] = request =>
      request.ok({ released: false, ended: { reason: "expired" } });
    expect(await outcome(two.release())).toEqual({ heldToTheEnd: false });
    const three = await outcome(client.lock("x").acquire());
    cluster.scripts["lock.release"] = request => request.fail("NO_SUCH_GRANT");
    expect(await outcome(three.release())).toEqual({ heldToTheEnd: false });
  });

  test("with a lost response and a number that is too old by now is repeated", async () => {
    const client = await ready();
    const held = await outcome(client.lock("x").acquire());
    cluster.scripts["lock.release"] = () => {};
    const fate = watchFate(held.release());
    await cluster.settle();
    const first = cluster.node.last("lock.release").id;
    cluster.scripts["lock.release"] = request => {
      if (request.id === first) request.fail("REQUEST_EXPIRED");
      else request.ok({ released: false, ended: { reason: "released" } });
    };
    cluster.node.connection.cut();
    await cluster.advance(100);
    expect(fate).toEqual({ value: { heldToTheEnd: true } });
  });

  test("twice is one release", async () => {
    const client = await ready();
    const held = await outcome(client.lock("x").acquire());
    const [one, two] = await outcome(Promise.all([held.release(), held.release()]));
    expect([one, two]).toEqual([{ heldToTheEnd: true }, { heldToTheEnd: true }]);
    expect(cluster.node.of("lock.release")).toHaveLength(1);
  });

  test("ends the hold, without a loss", async () => {
    const client = await ready();
    const held = await outcome(client.lock("x").acquire());
    await outcome(held.release());
    expect(held.remainingMs).toBe(0);
    expect(() => held.assertHeld()).toThrow(/released by its holder/);
    expect(held.signal.aborted).toBe(false);
  });

  test("continues after the caller's timeout, until a node responds", async () => {
    const client = await ready();
    const held = await outcome(client.lock("x").acquire());
    cluster.scripts["lock.release"] = request => request.fail("NO_QUORUM");
    const fate = watchFate(held.release({ timeoutMs: 1000 }));
    await cluster.advance(1000);
    expect(fate.error).toMatchObject({ code: "OUTCOME_UNKNOWN", cause: { code: "NO_QUORUM" } });
    cluster.scripts["lock.release"] = request => request.ok({ released: true });
    const before = cluster.node.of("lock.release").length;
    await cluster.advance(2000);
    const after = cluster.node.of("lock.release").slice(before);
    expect(after).toHaveLength(1);
    expect(after[0]?.id).toBe(cluster.node.of("lock.release")[0]?.id);
  });

  test("with a signal that has fired still releases the lock, and rejects with the reason", async () => {
    const client = await ready();
    const held = await outcome(client.lock("x").acquire());
    const fate = watchFate(held.release({ signal: AbortSignal.abort("the task is over") }));
    await cluster.settle();
    expect(fate.error).toBe("the task is over");
    expect(cluster.node.last("lock.release").params).toEqual({ key: held.key });
  });

  // Without the release the lock would stay held until the lease expires.
  test("with a signal that has fired is repeated until a node responds", async () => {
    const client = await ready();
    const held = await outcome(client.lock("x").acquire());
    cluster.scripts["lock.release"] = request => request.fail("NO_QUORUM");
    void held.release({ signal: AbortSignal.abort("the task is over") }).catch(() => {});
    await cluster.advance(60_000);
    cluster.scripts["lock.release"] = request => request.ok({ released: true });
    const before = cluster.node.of("lock.release").length;
    await cluster.advance(2000);
    expect(cluster.node.of("lock.release").slice(before)).toHaveLength(1);
  });

  test("with an invalid timeout is refused, and the next call releases the lock", async () => {
    const client = await ready();
    const held = await outcome(client.lock("x").acquire());
    await expect(outcome(held.release({ timeoutMs: 0 }))).rejects.toMatchObject({
      code: "INVALID_PARAMETER",
    });
    held.assertHeld();
    expect(await outcome(held.release())).toEqual({ heldToTheEnd: true });
  });

  test("sends nothing if the lease has ended", async () => {
    const client = await ready();
    const held = await outcome(client.lock("x").acquire());
    cluster.node.connection.send({ event: "leaseEnded", lease: "a1", reason: "expired" });
    await cluster.settle();
    expect(await outcome(held.release())).toEqual({ heldToTheEnd: false });
    expect(cluster.node.of("lock.release")).toEqual([]);
  });

  test("is sent in the order of the calls, with the writes before it", async () => {
    const client = await ready();
    const held = await outcome(client.lock("x").acquire());
    void client.kv.put("a", "1").catch(() => {});
    void held.release();
    void client.kv.put("b", "2").catch(() => {});
    await cluster.settle();
    const ops = cluster.node.requests.slice(-3).map(({ op, params }) => [op, params.key]);
    expect(ops).toEqual([
      ["kv.put", "a"],
      ["lock.release", held.key],
      ["kv.put", "b"],
    ]);
  });
});

describe("confirming", () => {
  test("rejects with a signal's reason unchanged, whatever that is", async () => {
    const client = await ready();
    const held = await outcome(client.lock("x").acquire());
    for (const reason of [null, 0, { code: "NOT_HELD" }]) {
      const fate = watchFate(held.confirm({ signal: AbortSignal.abort(reason) }));
      await cluster.settle();
      expect(fate).toEqual({ error: reason });
      held.assertHeld();
    }
  });

  test("asks the cluster, and learns of a loss", async () => {
    const client = await ready();
    const held = await outcome(client.lock("x").acquire());
    await outcome(held.confirm());
    cluster.scripts["lock.check"] = request => request.fail("NOT_HELD", { reason: "revoked" });
    await expect(outcome(held.confirm())).rejects.toMatchObject({ reason: "revoked" });
    expect(held.signal.aborted).toBe(true);
  });
});

describe("run", () => {
  async function running<T>(fn: () => T | Promise<T>): Promise<Fate<T>> {
    const client = await ready();
    const fate = watchFate(client.lock("x").run(fn));
    await cluster.settle();
    return fate;
  }

  test("returns the function's result, after the release", async () => {
    let releasedBefore = -1;
    const fate = await running(() => {
      releasedBefore = cluster.node.of("lock.release").length;
      return 42;
    });
    expect(fate).toEqual({ value: 42 });
    expect([releasedBefore, cluster.node.of("lock.release").length]).toEqual([0, 1]);
  });

  test("throws the function's exception, after the release", async () => {
    const error = new Error("mine");
    const fate = await running(() => Promise.reject(error));
    expect(fate.error).toBe(error);
    expect(cluster.node.of("lock.release")).toHaveLength(1);
  });

  test("returns the function's result even if the release fails", async () => {
    const client = await ready();
    cluster.scripts["lock.release"] = request => request.fail("INTERNAL");
    const one = watchFate(client.lock("x").run(() => "done"));
    await cluster.settle();
    expect(one).toEqual({ value: "done" });
    const error = new Error("mine");
    const two = watchFate(client.lock("x").run(() => Promise.reject(error)));
    await cluster.settle();
    expect(two.error).toBe(error);
  });

  test("rejects with the loss if the lock was lost and the function threw nothing", async () => {
    let finish = (_: string): void => {};
    const fate = await running(() => new Promise<string>(resolve => (finish = resolve)));
    cluster.node.connection.send({ event: "leaseEnded", lease: "a1", reason: "revoked" });
    await cluster.settle();
    expect(fate).toStrictEqual({});
    finish("all done");
    await cluster.settle();
    expect(fate.error).toBeInstanceOf(LockLostError);
    expect(fate.error).toMatchObject({ reason: "revoked" });
  });

  test("rejects with the loss if only the clocks show it", async () => {
    let finish = (_: string): void => {};
    const fate = await running(() => new Promise<string>(resolve => (finish = resolve)));
    cluster.stall(12_000);
    finish("all done");
    await cluster.settle();
    expect(fate.error).toMatchObject({ reason: "unproven" });
  });

  test("rejects with the loss at once, although no node takes the release", async () => {
    const client = await ready();
    const mine = new Error("mine");
    const untilLost = ({ signal }: Held): Promise<void> =>
      new Promise(resolve => signal.addEventListener("abort", () => resolve()));
    const quiet = watchFate(client.lock("x").run(untilLost));
    const loud = watchFate(
      client.lock("y").run(held => untilLost(held).then(() => Promise.reject(mine))),
    );
    await cluster.settle();
    cluster.node.isDeaf = true;
    await cluster.advance(12_000);
    expect(quiet.error).toMatchObject({ reason: "unproven" });
    expect(loud.error).toBe(mine);
  });

  test("rejects with the loss if only the release reports it", async () => {
    const client = await ready();
    cluster.scripts["lock.release"] = request =>
      request.ok({ released: false, ended: { reason: "broken" } });
    const fate = watchFate(client.lock("x").run(() => "done"));
    await cluster.settle();
    expect(fate.error).toMatchObject({ reason: "broken" });
  });

  test("prefers the function's own error to the loss", async () => {
    const error = new Error("mine");
    let fail = (_: unknown): void => {};
    const fate = await running(() => new Promise((_, reject) => (fail = reject)));
    cluster.node.connection.send({ event: "leaseEnded", lease: "a1", reason: "revoked" });
    await cluster.settle();
    fail(error);
    await cluster.settle();
    expect(fate.error).toBe(error);
  });
});
