import { afterEach, describe, expect, test } from "vitest";
import { LockLostError, OutcomeUnknownError } from "../../clients/typescript/core/index.js";
import { Cluster, type FakeNode, keepAll, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

async function holding(options: { ttlMs?: number; marginMs?: number } = {}) {
  cluster = new Cluster();
  const client = cluster.connect(options);
  const fate = watchFate(client.lock("x").acquire());
  await cluster.settle();
  if (fate.value === undefined) throw fate.error;
  return { client, held: fate.value };
}

/**
 * The holder's event loop is blocked past its deadline while the response to a keep-alive waits.
 */
async function lostAndProvenAgain(held: { readonly remainingMs: number }): Promise<void> {
  cluster.scripts["lease.keepalive"] = request => {
    cluster.loop.after(10, () => keepAll(request));
  };
  await cluster.advance(5_005);
  cluster.stall(7_000);
  expect(held.remainingMs).toBe(0);
  await cluster.settle();
}

/**
 * The holders' loss is at 11,850 and their margin ends at 14,850. A late response to a keep-alive
 * proves the lease again at 13,500.
 */
async function provenAgainAfterTheLoss(): Promise<void> {
  const { connection } = cluster.node;
  cluster.scripts["lease.keepalive"] = nothing;
  await cluster.advance(13_500);
  cluster.scripts["lease.keepalive"] = keepAll;
  const late = cluster.node.of("lease.keepalive").filter(one => one.connection === connection);
  expect([late.length, connection.isOpen]).toEqual([2, true]);
  late.forEach(keepAll);
  await cluster.settle();
}

const nothing = (): void => {};

describe("the deadline of a lease", () => {
  test("is the stamp of its grant, plus 99 % of its TTL, less the margin", async () => {
    const { held, client } = await holding();
    expect(held.remainingMs).toBe(15_000 * 0.99 - 3000);
    expect(client.remainingMs).toBe(held.remainingMs);
    await cluster.advance(1000);
    expect(held.remainingMs).toBe(15_000 * 0.99 - 4000);
  });

  test("moves with the newest keep-alive, counted from when that was first sent", async () => {
    const { held } = await holding();
    cluster.scripts["lease.keepalive"] = request => {
      cluster.loop.after(2000, () => keepAll(request));
    };
    await cluster.advance(5000);
    const { stamp, leases } = cluster.node.last("lease.keepalive").params;
    expect([stamp, leases]).toEqual([5000, ["a1"]]);
    await cluster.advance(2000);
    expect(held.remainingMs).toBe(5000 + 14_850 - 3000 - 7000);
  });

  test("is not moved by grants, reads, events or welcomes", async () => {
    const { client, held } = await holding();
    cluster.scripts["lease.keepalive"] = () => {};
    cluster.node.welcome = { leases: [{ lease: "a1", remainingMs: 15_000 }] };
    await cluster.advance(4000);
    void client.lock("y").acquire();
    cluster.node.connection.cut();
    await cluster.advance(100);
    expect(held.remainingMs).toBe(11_850 - 4100);
  });

  test("with other times and margins follows the same rule", async () => {
    const { held } = await holding({ ttlMs: 60_000, marginMs: 500 });
    expect(held.remainingMs).toBe(60_000 * 0.99 - 500);
  });

  test("loses the lock by the client's own clock, without any message", async () => {
    const { client, held } = await holding();
    const { signal } = held;
    const session = client.signal;
    cluster.node.isDeaf = true;
    await cluster.advance(11_849);
    expect(signal.aborted).toBe(false);
    held.assertHeld();
    await cluster.advance(2);
    expect(signal.aborted).toBe(true);
    expect(session.aborted).toBe(true);
    expect(signal.reason).toBeInstanceOf(LockLostError);
    expect(signal.reason).toMatchObject({ reason: "unproven", code: "NOT_HELD" });
    expect(() => held.assertHeld()).toThrow(LockLostError);
    expect(held.remainingMs).toBe(0);
  });

  test("makes heldToTheEnd false, although the lock is still released", async () => {
    const { held } = await holding();
    cluster.node.isDeaf = true;
    await cluster.advance(11_851);
    cluster.node.isDeaf = false;
    const released = held.release();
    await cluster.advance(20_000);
    expect(await released).toEqual({ heldToTheEnd: false });
    expect(await held.release()).toEqual({ heldToTheEnd: false });
  });

  test("is read from the clocks by a holder whose event loop was blocked", async () => {
    const { held } = await holding();
    const { signal } = held;
    cluster.stall(11_850);
    expect(held.remainingMs).toBe(0);
    expect(() => held.assertHeld()).toThrow(LockLostError);
    expect(signal.aborted).toBe(true);
  });

  test("has passed if the machine was suspended for longer than the margin", async () => {
    const { held } = await holding();
    cluster.sleep(2999);
    held.assertHeld();
    cluster.sleep(2);
    expect(() => held.assertHeld()).toThrow(LockLostError);
  });

  // Otherwise a lease without a margin would be lost as soon as it is granted.
  test("is not affected by whole milliseconds and an adjusted wall clock, however small the margin", async () => {
    for (const marginMs of [0, 0.5, 2]) {
      const { held } = await holding({ ttlMs: 1000, marginMs });
      cluster.sleep(0.9);
      held.assertHeld();
      expect(held.remainingMs).toBe(990 - marginMs);
      cluster.sleep(4);
      held.assertHeld();
      cluster.sleep(20);
      expect(() => held.assertHeld()).toThrow(LockLostError);
      await cluster.close();
    }
  });

  test("has passed after a suspension even if the wall clock was set back before", async () => {
    const { held } = await holding();
    cluster.setClock(-60_000);
    held.assertHeld();
    cluster.sleep(3001);
    expect(() => held.assertHeld()).toThrow(LockLostError);
  });

  test("is not affected by a corrected wall clock, also if a suspension follows", async () => {
    const { held } = await holding();
    for (const byMs of [500, 290_000, -1000, 5000]) {
      cluster.setClock(byMs);
      held.assertHeld();
      await cluster.advance(4000);
      held.assertHeld();
    }
    cluster.sleep(3001);
    expect(() => held.assertHeld()).toThrow(LockLostError);
  });

  test("has passed after several short suspensions, also if the first coincided with a correction", async () => {
    const { held } = await holding();
    cluster.setClock(1000);
    cluster.sleep(2900);
    held.assertHeld();
    cluster.sleep(200);
    expect(() => held.assertHeld()).toThrow(LockLostError);
  });

  test("follows the wall clock alone if the platform cannot detect a suspension", async () => {
    const { held } = await holding();
    delete cluster.platform.sleptMs;
    cluster.setClock(3001);
    expect(() => held.assertHeld()).toThrow(LockLostError);
  });

  test("has passed after a suspension even if an older response is read first", async () => {
    const { held } = await holding();
    cluster.scripts["lease.keepalive"] = request => {
      cluster.loop.after(10, () => keepAll(request));
    };
    await cluster.advance(5000);
    cluster.sleep(20_000);
    await cluster.advance(11);
    expect(held.signal.aborted).toBe(true);
  });
});

describe("keep-alives", () => {
  test("are one message for all sessions, at a third of their TTL", async () => {
    const { client } = await holding();
    const others = [client.session({ ttlMs: 15_000 }), client.session({ ttlMs: 15_000 })];
    for (const other of others) void other.lock("y").acquire();
    await cluster.advance(4999);
    expect(cluster.node.of("lease.keepalive")).toHaveLength(0);
    await cluster.advance(1);
    const [only, ...more] = cluster.node.of("lease.keepalive");
    expect(only?.params.leases).toEqual(["a1", "a2", "a3"]);
    expect(more).toEqual([]);
    await cluster.advance(30_000);
    expect(cluster.node.of("lease.keepalive").length).toBe(7);
  });

  test("that a node could not answer are repeated with the first stamp", async () => {
    await holding();
    let refusals = 0;
    cluster.scripts["lease.keepalive"] = request => {
      if (refusals++ < 2) request.fail("NO_QUORUM");
      else keepAll(request);
    };
    await cluster.advance(6000);
    const sent = cluster.node.of("lease.keepalive");
    expect(sent.map(({ id }) => id)).toEqual([sent[0]?.id, sent[0]?.id, sent[0]?.id]);
    expect(sent.map(({ params }) => params.stamp)).toEqual([5000, 5000, 5000]);
  });

  test("that are refused end the hold at its time, with what the cluster says", async () => {
    const { held } = await holding();
    cluster.scripts["lease.keepalive"] = request => request.fail("NOT_AUTHENTICATED");
    await cluster.advance(11_000);
    expect(held.signal.aborted).toBe(false);
    await cluster.advance(1000);
    expect(held.signal.reason).toBeInstanceOf(LockLostError);
    expect(String(held.signal.reason)).toContain("keep-alives are rejected: NOT_AUTHENTICATED");
  });

  test("bring a fresh stamp on a new connection", async () => {
    const { held } = await holding();
    await cluster.advance(3000);
    cluster.node.connection.cut();
    await cluster.advance(10);
    expect(cluster.node.last("lease.keepalive").params.stamp).toBe(3000);
    expect(held.remainingMs).toBe(3000 + 11_850 - 3010);
  });

  test("without a response reveal a dead connection", async () => {
    cluster = new Cluster(2);
    const client = cluster.connect();
    const fate = watchFate(client.lock("x").acquire());
    await cluster.settle();
    const [first, second] = cluster.nodes as [typeof cluster.node, typeof cluster.node];
    first.isDeaf = true;
    await cluster.advance(5000 + 1010);
    expect(second.of("lease.keepalive")).toHaveLength(1);
    expect(fate.value?.remainingMs).toBeGreaterThan(11_800);
  });

  test("without a response from two nodes reach a third in time", async () => {
    cluster = new Cluster(3);
    const client = cluster.connect();
    const fate = watchFate(client.lock("x").acquire());
    await cluster.settle();
    const [first, second, third] = cluster.nodes as [FakeNode, FakeNode, FakeNode];
    first.isDeaf = true;
    // It sends a welcome, and then nothing more.
    cluster.scripts["lease.keepalive"] = request => {
      if (request.connection.node !== second) keepAll(request);
    };
    await cluster.advance(11_000);
    expect(second.of("lease.keepalive")).toHaveLength(1);
    expect(third.of("lease.keepalive").length).toBeGreaterThan(0);
    expect(fate.value?.remainingMs).toBeGreaterThan(0);
    expect(fate.value?.signal.aborted).toBe(false);
  });

  test("of a grant repeat its stamp if the connection is lost before the response", async () => {
    cluster = new Cluster();
    cluster.scripts["lease.grant"] = () => {};
    const fate = watchFate(cluster.connect().lock("x").acquire());
    await cluster.advance(700);
    cluster.node.connection.cut();
    cluster.scripts["lease.grant"] = request =>
      request.ok({ lease: "a1", ttlMs: 15_000, remainingMs: 15_000, stamp: request.params.stamp });
    await cluster.advance(300);
    const [one, two] = cluster.node.of("lease.grant");
    expect(two?.id).toBe(one?.id);
    expect([one?.params.stamp, two?.params.stamp]).toEqual([0, 0]);
    expect(fate.value?.remainingMs).toBe(11_850 - 1000);
  });
});

describe("a lease that the cluster ended", () => {
  test("loses its locks with the reason, as soon as it is pushed", async () => {
    const { held, client } = await holding();
    cluster.node.connection.send({ event: "leaseEnded", lease: "a1", reason: "revoked" });
    await cluster.settle();
    expect(held.signal.reason).toMatchObject({ reason: "revoked" });
    expect(client.signal.aborted).toBe(true);
  });

  test("loses its locks when a keep-alive returns that", async () => {
    const { held } = await holding();
    cluster.scripts["lease.keepalive"] = request =>
      request.ok({ leases: [{ lease: "a1", ended: { reason: "expired" } }], stamp: 0 });
    await cluster.advance(5000);
    expect(held.signal.reason).toMatchObject({ reason: "expired" });
  });

  test("loses its locks when the welcome of a new connection reports it", async () => {
    const { held } = await holding();
    cluster.node.welcome = { leases: [{ lease: "a1", ended: { reason: "expired" } }] };
    cluster.node.connection.cut();
    await cluster.advance(100);
    expect(cluster.node.hellos.at(-1)?.leases).toEqual(["a1"]);
    expect(held.signal.reason).toMatchObject({ reason: "expired" });
  });

  test("is replaced by a new one at the client's next call", async () => {
    const { client } = await holding();
    cluster.node.connection.send({ event: "leaseEnded", lease: "a1", reason: "revoked" });
    await cluster.settle();
    const lost = client.signal;
    const fate = watchFate(client.lock("x").acquire());
    await cluster.settle();
    expect(cluster.node.last("lock.acquire").params.lease).toBe("a2");
    expect(fate.value?.signal.aborted).toBe(false);
    expect(lost.aborted).toBe(true);
    expect(client.signal.aborted).toBe(false);
  });

  test("ends an explicitly created session", async () => {
    const { client } = await holding();
    const session = client.session({});
    const one = watchFate(session.lock("y").acquire());
    await cluster.settle();
    cluster.node.connection.send({ event: "leaseEnded", lease: "a2", reason: "revoked" });
    await cluster.settle();
    expect(one.value?.signal.aborted).toBe(true);
    const two = watchFate(session.lock("y").acquire());
    await cluster.settle();
    expect(two.error).toBeInstanceOf(LockLostError);
  });
});

describe("a grant", () => {
  test("that is broken alone is lost alone", async () => {
    const { client, held } = await holding();
    const other = watchFate(client.lock("y").acquire());
    await cluster.settle();
    const { key, token } = held;
    cluster.node.connection.send({
      event: "lost",
      lease: "a1",
      key,
      name: "x",
      token,
      reason: "broken",
    });
    await cluster.settle();
    expect(held.signal.reason).toMatchObject({ reason: "broken", details: { key } });
    expect(other.value?.signal.aborted).toBe(false);
    expect(client.signal.aborted).toBe(false);
  });

  test("that another client released is lost, and one that its holder releases is not", async () => {
    const { client, held } = await holding();
    const other = watchFate(client.lock("y").acquire());
    await cluster.settle();
    cluster.scripts["lock.release"] = () => {};
    void held.release().catch(nothing);
    await cluster.settle();
    for (const key of [held.key, other.value?.key])
      cluster.node.connection.send({ event: "lost", lease: "a1", key, reason: "released" });
    await cluster.settle();
    expect(held.signal.aborted).toBe(false);
    expect(other.value?.signal.reason).toMatchObject({ reason: "revoked" });
  });

  test("that was broken during a lost connection is detected by the next one", async () => {
    const { held } = await holding();
    cluster.scripts["lock.check"] = request => request.fail("NOT_HELD", { reason: "broken" });
    cluster.node.connection.cut();
    await cluster.advance(100);
    expect(held.signal.reason).toMatchObject({ reason: "broken" });
  });

  test("that was broken during a lost connection: who did it and why", async () => {
    const { held } = await holding();
    cluster.scripts["lock.check"] = request =>
      request.fail("NOT_HELD", { reason: "broken", by: "ops", why: "stuck" });
    cluster.node.connection.cut();
    await cluster.advance(100);
    const cause = "the cluster says: broken by ops (stuck)";
    expect(held.signal.reason).toMatchObject({ reason: "broken", details: { cause } });
  });

  // One check after a reconnect is not enough.
  test("that was broken during a lost connection is detected however long no node can answer", async () => {
    const { held } = await holding();
    cluster.scripts["lock.check"] = request => request.fail("OVERLOADED");
    cluster.node.connection.cut();
    await cluster.advance(6000);
    expect(held.signal.aborted).toBe(false);
    cluster.scripts["lock.check"] = request => request.fail("NOT_HELD", { reason: "broken" });
    await cluster.advance(500);
    expect(held.signal.reason).toMatchObject({ reason: "broken" });
  });

  test("whose status a node does not return is checked on another connection", async () => {
    const { held } = await holding();
    cluster.scripts["lock.check"] = () => {};
    cluster.node.connection.cut();
    await cluster.advance(100);
    const silent = cluster.node.connection;
    silent.send = () => {};
    cluster.scripts["lock.check"] = request => request.fail("NOT_HELD", { reason: "broken" });
    await cluster.advance(4100);
    expect(silent.isOpen).toBe(false);
    expect(held.signal.reason).toMatchObject({ reason: "broken" });
  });

  test("is checked once on each connection, however many there are and however often it breaks", async () => {
    const { client } = await holding();
    const fates = Array.from({ length: 999 }, (_, n) => watchFate(client.lock(`y${n}`).acquire()));
    await cluster.settle();
    expect(fates.at(-1)?.value).toBeDefined();
    cluster.scripts["lock.check"] = () => {};
    for (let breaks = 0; breaks < 5; breaks += 1) {
      cluster.node.connection.cut();
      await cluster.advance(1500);
    }
    const before = cluster.node.of("lock.check").length;
    cluster.scripts["lock.check"] = request => request.ok({ held: true });
    cluster.node.connection.cut();
    await cluster.advance(1500);
    expect(cluster.node.of("lock.check").slice(before)).toHaveLength(1000);
  });

  test("that is lost already is not checked any more", async () => {
    const { held } = await holding();
    cluster.node.connection.send({ event: "lost", lease: "a1", key: held.key, reason: "broken" });
    await cluster.settle();
    cluster.node.connection.cut();
    await cluster.advance(100);
    expect(cluster.node.connections).toHaveLength(2);
    expect(cluster.node.of("lock.check")).toHaveLength(0);
  });
});

describe("a lease that could not be proven in time", () => {
  test("is revoked at its end, since nobody needs it", async () => {
    await holding();
    cluster.node.isDeaf = true;
    await cluster.advance(11_000);
    cluster.node.isDeaf = false;
    cluster.scripts["lease.keepalive"] = () => {};
    await cluster.advance(3800);
    expect(cluster.node.connection.isOpen).toBe(true);
    expect(cluster.node.of("lease.revoke")).toHaveLength(0);
    await cluster.advance(100);
    expect(cluster.node.last("lease.revoke").params.lease).toBe("a1");
  });

  // If it were released at once, another client would get the lock while the former holder may
  // still work.
  test("that is proven again keeps a lost lock until its holder has had the margin to stop", async () => {
    const { client, held } = await holding();
    const other = watchFate(client.lock("y").acquire());
    await provenAgainAfterTheLoss();
    expect([held.signal.aborted, other.value?.signal.aborted]).toEqual([true, true]);
    void held.release();
    await cluster.advance(1000);
    expect(cluster.node.of("lock.release")).toHaveLength(1);
    expect(cluster.node.of("lease.revoke")).toHaveLength(0);
    await cluster.advance(1000);
    expect(cluster.node.last("lease.revoke").params.lease).toBe("a1");
  });

  test("that is proven again for a wait outlives the wait by its holder's margin", async () => {
    const { client, held } = await holding();
    cluster.scripts["lock.acquire"] = () => {};
    const controller = new AbortController();
    const { signal } = controller;
    void client.lock("y").acquire({ signal }).catch(nothing);
    await provenAgainAfterTheLoss();
    expect(held.signal.aborted).toBe(true);
    controller.abort("enough");
    await cluster.settle();
    cluster.node.last("lock.acquire").fail("CANCELLED");
    await cluster.advance(1000);
    expect(cluster.node.of("lease.revoke")).toHaveLength(0);
    await cluster.advance(1000);
    expect(cluster.node.last("lease.revoke").params.lease).toBe("a1");
  });

  test.each([
    ["its signal", { signal: AbortSignal.abort("enough") }],
    ["its time to wait", { waitMs: 50, timeoutMs: -60 }],
    ["its time limit", { waitMs: 0, timeoutMs: 0 }],
  ])("is not kept for a wait that was refused for %s", async (_, options) => {
    const { client } = await holding();
    const fate = watchFate(client.lock("y").acquire(options));
    await cluster.settle();
    expect(fate).toHaveProperty("error");
    expect(cluster.node.of("lock.acquire")).toHaveLength(1);
    cluster.node.isDeaf = true;
    await cluster.advance(12_000);
    cluster.node.isDeaf = false;
    await cluster.advance(5000);
    expect(cluster.node.of("lease.revoke").map(({ params }) => params.lease)).toEqual(["a1"]);
  });

  // Otherwise the renewed lease would keep a lock forever that the client has given up.
  test("returns its lost grants when a late response proves it again for a waiter", async () => {
    const { client, held } = await holding();
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(client.lock("y").acquire());
    await cluster.settle();
    await lostAndProvenAgain(held);
    await cluster.advance(8_000);
    expect(cluster.node.last("lock.release").params.key).toBe(held.key);
    expect(cluster.node.of("lease.revoke")).toHaveLength(0);
    cluster.grant(cluster.node.last("lock.acquire"));
    await cluster.advance(8_000);
    expect(fate.value?.signal.aborted).toBe(false);
    expect(cluster.node.of("lease.revoke")).toHaveLength(0);
  });

  test("keeps the positions of waiting requests, which are granted on it", async () => {
    const { client, held } = await holding();
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(client.lock("y").acquire());
    await cluster.settle();
    cluster.node.isDeaf = true;
    await cluster.advance(12_000);
    expect(held.signal.aborted).toBe(true);
    cluster.node.isDeaf = false;
    for (const connection of cluster.node.connections) connection.cut();
    while (cluster.node.hellos.length === 1) await cluster.advance(100);
    expect(cluster.node.hellos.at(-1)?.leases).toEqual(["a1"]);
    const again = cluster.node.of("lock.acquire").filter(({ params }) => params.name === "y");
    expect(new Set(again.map(({ id }) => id)).size).toBe(1);
    cluster.grant(again.at(-1) ?? cluster.node.last("lock.acquire"));
    await cluster.advance(100);
    expect(fate.value?.signal.aborted).toBe(false);
    expect(fate.value?.remainingMs).toBeGreaterThan(11_000);
  });

  // A wait that moved to a new lease must not be lost with the old one.
  test("keeps the positions of requests that moved to it from an ended lease", async () => {
    const { client } = await holding();
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(client.lock("y").acquire());
    await cluster.settle();
    cluster.node.last("lock.acquire").fail("LEASE_ENDED", { lease: "a1", reason: "expired" });
    await cluster.settle();
    expect(cluster.node.last("lock.acquire").params.lease).toBe("a2");
    cluster.node.isDeaf = true;
    await cluster.advance(20_000);
    cluster.node.isDeaf = false;
    for (const connection of cluster.node.connections) connection.cut();
    await cluster.advance(2000);
    expect(fate).toStrictEqual({});
    expect(cluster.node.last("lease.keepalive").params.leases).toEqual(["a2"]);
    cluster.grant(cluster.node.last("lock.acquire"));
    await cluster.settle();
    expect(fate.value?.signal.aborted).toBe(false);
  });

  test("delivers a grant only after a fresh proof", async () => {
    const { client } = await holding();
    cluster.scripts["lock.acquire"] = () => {};
    cluster.scripts["lease.keepalive"] = () => {};
    const fate = watchFate(client.lock("y").acquire());
    await cluster.advance(12_000);
    cluster.grant(cluster.node.last("lock.acquire"));
    await cluster.settle();
    expect(fate).toStrictEqual({});
    cluster.scripts["lease.keepalive"] = keepAll;
    await cluster.advance(5000);
    expect(fate.value?.remainingMs).toBeGreaterThan(0);
  });
});

async function grantedUnproven() {
  const { client } = await holding();
  cluster.scripts["lock.acquire"] = () => {};
  cluster.scripts["lease.keepalive"] = () => {};
  const controller = new AbortController();
  const { signal } = controller;
  const fate = watchFate(client.lock("y").acquire({ signal, waitMs: 20_000 }));
  await cluster.advance(12_000);
  cluster.grant(cluster.node.last("lock.acquire"));
  await cluster.settle();
  expect(fate).toStrictEqual({});
  return { client, fate, controller, key: "y/102" };
}

describe("a grant that waits for a fresh proof", () => {
  // The loss arrives before the response to the grant. If it were ignored, the lock would look held
  // forever.
  test("and is broken meanwhile is never delivered", async () => {
    const { fate, key } = await grantedUnproven();
    const { connection } = cluster.node.last("lock.acquire");
    connection.send({ event: "lost", lease: "a1", key, reason: "broken" });
    cluster.scripts["lease.keepalive"] = keepAll;
    await cluster.advance(5000);
    expect(fate.error).toBeInstanceOf(LockLostError);
    expect(fate.error).toMatchObject({ reason: "broken", details: { key } });
  });

  test("and was broken during a lost connection is detected by the next one", async () => {
    const { fate, key } = await grantedUnproven();
    cluster.scripts["lock.check"] = request =>
      request.params.key === key
        ? request.fail("NOT_HELD", { reason: "broken" })
        : request.ok({ held: true });
    cluster.scripts["lease.keepalive"] = keepAll;
    cluster.node.last("lock.acquire").connection.cut();
    await cluster.advance(100);
    expect(fate.value?.signal.reason).toMatchObject({ reason: "broken" });
  });

  test("ends at its caller's timeout, and is released", async () => {
    for (const patience of ["signal", "time limit"]) {
      const { fate, controller, key } = await grantedUnproven();
      cluster.node.isDown = true;
      cluster.node.connection.cut();
      await cluster.advance(17_900);
      expect(fate).toStrictEqual({});
      if (patience === "signal") controller.abort("enough");
      else await cluster.advance(200);
      await cluster.settle();
      if (patience === "signal") expect(fate.error).toBe("enough");
      else expect(fate.error).toBeInstanceOf(OutcomeUnknownError);
      cluster.node.isDown = false;
      await cluster.advance(5000);
      expect(cluster.node.of("lock.release").map(({ params }) => params.key)).toContain(key);
      await cluster.close();
    }
  });

  test("ends when the client is closed", async () => {
    const { client, fate } = await grantedUnproven();
    void client.close();
    await cluster.settle();
    expect(fate.error).toMatchObject({ message: "this client is closed; create a new one" });
  });
});
