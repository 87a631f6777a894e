/** How a session gets its lease, and what happens to a lease that nobody waits for any more. */
import { afterEach, describe, expect, test } from "vitest";
import type { ConnectOptions, Session } from "../../clients/typescript/core/index.js";
import {
  HoldfastError,
  LockLostError,
  UnavailableError,
} from "../../clients/typescript/core/index.js";
import { Cluster, type FakeRequest, keepAll, watchFate } from "./cluster.js";

let cluster = new Cluster();
const unhandled: unknown[] = [];
const note = (reason: unknown): void => void unhandled.push(reason);

afterEach(async () => {
  await cluster.close();
  process.off("unhandledRejection", note);
});

function connect(options?: ConnectOptions) {
  cluster = new Cluster();
  unhandled.length = 0;
  process.on("unhandledRejection", note);
  return cluster.connect(options);
}

/** The first lease arrives after its caller has gone; all others arrive at once. */
function firstLeaseIsLate(): void {
  const grant = cluster.scripts["lease.grant"];
  let isFirst = true;
  cluster.scripts["lease.grant"] = request => {
    if (isFirst) cluster.loop.after(2000, () => grant?.(request));
    else grant?.(request);
    isFirst = false;
  };
}

const enough = () => ({ signal: AbortSignal.abort("enough") });

describe("the lease of a session", () => {
  test("is not requested for a caller whose signal has fired", async () => {
    const client = connect();
    const fates = [
      watchFate(client.lock("x").acquire(enough())),
      watchFate(client.kv.put("here", "me", { session: client, ...enough() })),
    ];
    await cluster.settle();
    expect(fates).toEqual([{ error: "enough" }, { error: "enough" }]);
    expect(cluster.node.of("lease.grant")).toHaveLength(0);
  });

  // Node would end the user's process for one.
  test("that is not granted, and that nobody waits for any more, is no unhandled rejection", async () => {
    for (const abortsFirst of [true, false]) {
      const client = connect();
      cluster.node.isDown = true;
      const controller = new AbortController();
      if (abortsFirst) controller.abort("enough");
      const fate = watchFate(client.lock("x").acquire({ signal: controller.signal }));
      await cluster.settle();
      controller.abort("enough");
      await cluster.advance(11_000);
      expect(fate.error).toBe("enough");
      expect(unhandled).toEqual([]);
      await cluster.close();
    }
  });

  test("that arrives too late is revoked, and its session continues with another one", async () => {
    const client = connect({ timeoutMs: 1000 });
    firstLeaseIsLate();
    const session = client.session();
    const { signal } = session;
    const early = watchFate(session.lock("x").acquire());
    await cluster.advance(2500);
    // The request that needed the lease was never sent.
    expect(early.error).toBeInstanceOf(UnavailableError);
    expect(early.error).toMatchObject({ code: "UNAVAILABLE", outcome: "not-applied" });
    expect(cluster.node.last("lease.revoke").params.lease).toBe("a1");
    const fate = watchFate(session.lock("x").acquire());
    await cluster.settle();
    expect(fate.value?.name).toBe("x");
    expect(cluster.node.last("lock.acquire").params.lease).toBe("a2");
    expect(signal.aborted).toBe(false);
  });

  // Revoking the late lease must not end the session's present one.
  test("that arrives too late does not affect the one that replaced it", async () => {
    const client = connect({ timeoutMs: 1000 });
    firstLeaseIsLate();
    void client
      .lock("x")
      .acquire()
      .catch(() => {});
    await cluster.advance(1500);
    const fate = watchFate(client.lock("x").acquire());
    await cluster.advance(1000);
    expect(cluster.node.of("lease.revoke").map(({ params }) => params.lease)).toEqual(["a2"]);
    expect(fate.value?.signal.aborted).toBe(false);
    expect(client.signal.aborted).toBe(false);
    void client.lock("y").acquire();
    await cluster.settle();
    expect(cluster.node.last("lock.acquire").params).toMatchObject({ name: "y", lease: "a1" });
  });
});

describe("a lease that is granted past its own deadline", () => {
  /** 2 s less 1 % less a fifth are over. */
  const ttlMs = 2000;

  test("is revoked, and another one is requested with its own stamp", async () => {
    const client = connect();
    firstLeaseIsLate();
    const session = client.session({ ttlMs });
    const { signal } = session;
    const fate = watchFate(session.lock("x").acquire());
    await cluster.advance(2000);
    const [first, second] = cluster.node.of("lease.grant");
    expect([first?.params.stamp, second?.params.stamp]).toEqual([0, 2000]);
    expect(cluster.node.of("lease.revoke").map(({ params }) => params.lease)).toEqual(["a1"]);
    expect(cluster.node.last("lock.acquire").params.lease).toBe("a2");
    expect(fate.value?.remainingMs).toBeGreaterThan(0);
    expect(signal.aborted).toBe(false);
  });

  test("leaves a session that is lost like any other, and then has ended", async () => {
    const client = connect();
    firstLeaseIsLate();
    const session = client.session({ ttlMs });
    const fate = watchFate(session.lock("x").acquire());
    await cluster.advance(2000);
    const { signal } = session;
    void fate.value?.release();
    await cluster.settle();
    expect([session.remainingMs > 0, signal.aborted]).toEqual([true, false]);
    cluster.node.connection.send({ event: "leaseEnded", lease: "a2", reason: "revoked" });
    await cluster.settle();
    expect(signal.reason).toBeInstanceOf(LockLostError);
    await expect(session.lock("x").tryAcquire()).rejects.toBe(signal.reason);
  });

  test("repeatedly ends at its caller's timeout", async () => {
    const client = connect();
    const grant = cluster.scripts["lease.grant"];
    cluster.scripts["lease.grant"] = request => cluster.loop.after(2000, () => grant?.(request));
    const fate = watchFate(client.session({ ttlMs }).lock("x").tryAcquire({ timeoutMs: 5000 }));
    await cluster.advance(4999);
    expect(fate).toEqual({});
    expect(cluster.node.of("lease.grant")).toHaveLength(3);
    await cluster.advance(10_000);
    expect(fate.error).toBeInstanceOf(UnavailableError);
    expect(cluster.node.of("lease.revoke").map(({ params }) => params.lease)).toEqual([
      "a1",
      "a2",
      "a3",
    ]);
  });
});

describe("callers that need the lease of one session", () => {
  /** How long granting the lease takes. */
  function leaseTakes(ms: number): void {
    const grant = cluster.scripts["lease.grant"];
    cluster.scripts["lease.grant"] = request => cluster.loop.after(ms, () => grant?.(request));
  }

  test("wait for their own timeouts, and share the request with the longest one", async () => {
    const client = connect({ timeoutMs: 1000 });
    cluster.scripts["kv.put"] = request => request.ok({ revision: 5, created: true });
    leaseTakes(3000);
    const ends: [string, number][] = [];
    const follow = (what: string, promise: Promise<unknown>): void => {
      const note = (end: string): void => void ends.push([`${what} ${end}`, cluster.now()]);
      promise.then(
        () => note("ok"),
        error => note((error as HoldfastError).code),
      );
    };
    const lock = client.lock("x");
    follow("try 300", lock.tryAcquire({ timeoutMs: 300 }));
    follow("wait", lock.acquire({ waitMs: 60_000 }));
    follow("claim 500", client.schedule("j").claim(1, { timeoutMs: 500 }));
    follow("put 700", client.kv.put("a", "b", { session: client, timeoutMs: 700 }));
    follow("try 30000", lock.tryAcquire({ timeoutMs: 30_000 }));
    follow("put 30000", client.kv.put("a", "b", { session: client, timeoutMs: 30_000 }));
    await cluster.advance(4000);
    expect(ends).toEqual([
      ["try 300 UNAVAILABLE", 300],
      ["claim 500 UNAVAILABLE", 500],
      ["put 700 UNAVAILABLE", 700],
      ["wait ok", 3000],
      ["try 30000 ok", 3000],
      ["put 30000 ok", 3000],
    ]);
    expect(cluster.node.of("lease.grant")).toHaveLength(1);
    expect(cluster.node.of("lease.revoke")).toHaveLength(0);
  });

  test("have less time for their own request", async () => {
    const client = connect();
    leaseTakes(400);
    for (const op of ["lock.acquire", "kv.put"] as const) cluster.scripts[op] = () => {};
    const wait = watchFate(client.lock("x").acquire({ waitMs: 1000, timeoutMs: 600 }));
    const late = watchFate(client.lock("y").acquire({ waitMs: 300, timeoutMs: 600 }));
    const put = watchFate(client.kv.put("a", "b", { session: client, timeoutMs: 600 }));
    await cluster.advance(400);
    expect(cluster.node.of("lock.acquire").map(({ params }) => params.waitMs)).toEqual([600, 1]);
    await cluster.advance(199);
    expect(put).toEqual({});
    await cluster.advance(1);
    expect(put.error).toMatchObject({ code: "OUTCOME_UNKNOWN" });
    // A wait has its own time, at least a millisecond, and then that of a call.
    await cluster.advance(300);
    expect(late).toEqual({});
    await cluster.advance(1);
    expect(late.error).toMatchObject({ code: "OUTCOME_UNKNOWN" });
    await cluster.advance(698);
    expect(wait).toEqual({});
    await cluster.advance(1);
    expect(wait.error).toMatchObject({ code: "OUTCOME_UNKNOWN" });
  });

  test("cancel it one by one, and end the request with the last one", async () => {
    const client = connect();
    leaseTakes(1000);
    const controllers = [new AbortController(), new AbortController()];
    for (const { signal } of controllers) watchFate(client.lock("x").acquire({ signal }));
    await cluster.settle();
    controllers[0]?.abort("enough");
    await cluster.settle();
    expect(cluster.node.cancels).toEqual([]);
    controllers[1]?.abort("enough");
    // A new caller does not get that error.
    const next = watchFate(client.lock("x").acquire());
    await cluster.advance(2000);
    expect(cluster.node.cancels).toEqual([cluster.node.of("lease.grant")[0]?.id]);
    expect(cluster.node.of("lease.revoke").map(({ params }) => params.lease)).toEqual(["a1"]);
    expect(next.value?.name).toBe("x");
  });

  test("get errors in their arguments before it is requested", async () => {
    const client = connect();
    const fates = [
      watchFate(client.lock("x").acquire({ timeoutMs: 0 })),
      watchFate(client.lock("x").tryAcquire({ timeoutMs: -1 })),
      watchFate(client.kv.put("a", "b", { session: client, timeoutMs: Number.NaN })),
    ];
    await cluster.settle();
    for (const { error } of fates) expect(error).toMatchObject({ code: "INVALID_PARAMETER" });
    expect(cluster.node.of("lease.grant")).toHaveLength(0);
  });

  test("must give a session of the same client", async () => {
    const client = connect();
    const another = cluster.connect();
    for (const session of [another, another.session(), { ...client } as unknown as Session]) {
      const fates = [
        watchFate(client.kv.put("a", "b", { session })),
        watchFate(client.kv.append("a", "b", { session })),
      ];
      await cluster.settle();
      for (const { error } of fates)
        expect(error).toMatchObject({
          code: "INVALID_PARAMETER",
          details: { parameter: "session" },
        });
    }
    expect(cluster.node.requests).toEqual([]);
  });
});

describe("an actor that was granted a lock on a lease whose session was lost meanwhile", () => {
  test("requests the next lock on that lease, where the cluster knows what it holds", async () => {
    const client = connect();
    const answers: FakeRequest[] = [];
    cluster.scripts["lock.acquire"] = request => answers.push(request);
    cluster.scripts["lease.keepalive"] = request => {
      cluster.loop.after(10, () => keepAll(request));
    };
    const actor = "transfer";
    const x = watchFate(client.lock("x", { actor }).acquire());
    await cluster.advance(5_005);
    // Past its deadline, and then proven again: the wait continues, the session is lost.
    cluster.stall(7_000);
    expect(client.remainingMs).toBe(0);
    await cluster.advance(20);
    cluster.grant(answers[0] as FakeRequest);
    await cluster.settle();
    expect(x.value?.remainingMs).toBeGreaterThan(0);
    void client.lock("y", { actor }).acquire();
    void client.lock("z", { actor: "another" }).acquire();
    await cluster.settle();
    expect(answers.map(({ params }) => [params.name, params.lease])).toEqual([
      ["x", "a1"],
      ["y", "a1"],
      ["z", "a2"],
    ]);
    void x.value?.release();
    await cluster.settle();
    void client.lock("v", { actor }).acquire();
    await cluster.settle();
    expect(answers.at(-1)?.params).toMatchObject({ name: "v", lease: "a2" });
  });
});

describe("closing", () => {
  test("again meanwhile resolves with the first close, not before", async () => {
    const client = connect();
    const session = client.session();
    watchFate(session.lock("x").acquire());
    await cluster.settle();
    cluster.scripts["lease.revoke"] = request =>
      cluster.loop.after(500, () => request.ok({ lease: "a1", revoked: true }));
    const order: string[] = [];
    void session.close().then(() => order.push("first"));
    void session.close().then(() => order.push("second"));
    await cluster.advance(499);
    expect(order).toEqual([]);
    await cluster.advance(1);
    expect(order).toEqual(["first", "second"]);
  });

  test("fires the signal, even if there never was a lease", async () => {
    const client = connect();
    for (const session of [client.session(), client.session(), client]) {
      const before = session.signal;
      void session.close();
      expect(before.aborted).toBe(true);
      expect(session.signal.reason).toBeInstanceOf(LockLostError);
      expect(session.signal.reason).toMatchObject({ reason: "revoked" });
    }
    await cluster.settle();
    expect(client.state).toBe("closed");
    expect(cluster.node.connections).toEqual([]);
  });
});

describe("closing a client or a session while requests wait on it", () => {
  test("ends those waits by name: they never held anything that could be lost", async () => {
    for (const what of ["client", "session"] as const) {
      const client = connect();
      const session = client.session();
      const closing = what === "client" ? client : session;
      const work = () => Promise.reject(new Error("nobody leads"));
      const fates = [
        watchFate(closing.lock("x").acquire()),
        watchFate(closing.lock("x").run(work, { waitMs: 60_000 })),
        watchFate(closing.election("e").campaign("me")),
      ];
      const leading = watchFate(closing.election("e").runWhileLeading("me", work));
      for (const op of ["lock.acquire", "election.campaign"] as const)
        cluster.scripts[op] = () => {};
      await cluster.settle();
      const held = watchFate(closing.lock("held").acquire());
      await cluster.settle();
      cluster.grant(cluster.node.last("lock.acquire"));
      await cluster.settle();
      void closing.close();
      await cluster.settle();
      for (const { error } of fates) {
        expect(error).toBeInstanceOf(UnavailableError);
        expect(error).toMatchObject({
          retryable: false,
          message: `this ${what} is closed; create a new one`,
        });
      }
      expect(leading).toStrictEqual({ value: undefined });
      expect(held.value?.signal.reason).toBeInstanceOf(LockLostError);
      await cluster.close();
    }
  });

  test("and the sessions of a client are closed with it", async () => {
    const client = connect();
    cluster.scripts["lock.acquire"] = () => {};
    const fate = watchFate(client.session().lock("x").acquire());
    await cluster.settle();
    void client.close();
    await cluster.settle();
    expect(fate.error).toMatchObject({ message: "this client is closed; create a new one" });
  });
});

describe("closing while the lease is still requested", () => {
  test("takes no longer than any close if no node can be reached", async () => {
    for (const what of ["client", "session"]) {
      const client = connect();
      cluster.node.isDown = true;
      const session = client.session();
      const closing = what === "client" ? client : session;
      const fate = watchFate(closing.lock("x").acquire());
      await cluster.settle();
      const closed = watchFate(closing.close());
      await cluster.advance(2000);
      expect(closed).toStrictEqual({ value: undefined });
      expect(fate.error).toMatchObject({
        code: "UNAVAILABLE",
        retryable: false,
        message: `this ${what} is closed; create a new one`,
      });
      expect(unhandled).toEqual([]);
      await cluster.close();
    }
  });

  test("revokes a lease that arrives before the end of the close", async () => {
    const client = connect();
    firstLeaseIsLate();
    const session = client.session();
    const fate = watchFate(session.lock("x").acquire());
    await cluster.advance(500);
    const closed = watchFate(session.close());
    await cluster.advance(1600);
    expect(cluster.node.last("lease.revoke").params.lease).toBe("a1");
    expect(closed).toStrictEqual({ value: undefined });
    expect(fate.error).toBeInstanceOf(HoldfastError);
    expect(cluster.node.of("lock.acquire")).toHaveLength(0);
  });

  test("revokes a lease that arrives after the end of the close as well", async () => {
    const client = connect();
    const grant = cluster.scripts["lease.grant"];
    cluster.scripts["lease.grant"] = request => cluster.loop.after(3000, () => grant?.(request));
    const session = client.session();
    const fate = watchFate(session.lock("x").acquire());
    await cluster.settle();
    const closed = watchFate(session.close());
    await cluster.advance(2100);
    expect(closed).toStrictEqual({ value: undefined });
    expect(fate.error).toBeInstanceOf(HoldfastError);
    expect(cluster.node.of("lease.revoke")).toHaveLength(0);
    await cluster.advance(1000);
    expect(cluster.node.last("lease.revoke").params.lease).toBe("a1");
    expect(cluster.node.of("lock.acquire")).toHaveLength(0);
  });

  test("of a client revokes those of its other sessions as well, and grants no more", async () => {
    const client = connect();
    watchFate(client.lock("x").acquire());
    await cluster.settle();
    const grant = cluster.scripts["lease.grant"];
    cluster.scripts["lease.grant"] = request => cluster.loop.after(500, () => grant?.(request));
    cluster.scripts["lease.revoke"] = request =>
      cluster.loop.after(1000, () => request.ok({ lease: request.params.lease, revoked: true }));
    const waiting = watchFate(client.session().lock("y").acquire());
    await cluster.settle();
    const closed = watchFate(client.close());
    const late = watchFate(client.session().lock("z").acquire());
    await cluster.advance(2000);
    expect(closed).toStrictEqual({ value: undefined });
    for (const { error } of [waiting, late])
      expect(error).toMatchObject({ message: "this client is closed; create a new one" });
    const revoked = cluster.node.of("lease.revoke").map(({ params }) => params.lease);
    expect(revoked).toEqual(["a1", "a2"]);
    expect(cluster.node.of("lock.acquire")).toHaveLength(1);
    expect(cluster.loop.turn(Number.MAX_SAFE_INTEGER)).toBe(false);
  });

  test("without a connection continues to revoke until a node responds", async () => {
    const client = connect();
    const session = client.session({ ttlMs: 60_000 });
    void session.lock("x").acquire();
    await cluster.settle();
    cluster.node.isDown = true;
    cluster.node.connection.cut();
    const closed = watchFate(session.close());
    await cluster.advance(3000);
    expect(closed).toStrictEqual({ value: undefined });
    cluster.node.isDown = false;
    await cluster.advance(3000);
    expect(cluster.node.last("lease.revoke").params.lease).toBe("a1");
  });

  test("does not continue to revoke an expired lease", async () => {
    const client = connect();
    const session = client.session({ ttlMs: 5_000 });
    void session.lock("x").acquire();
    await cluster.settle();
    cluster.node.isDown = true;
    cluster.node.connection.cut();
    void session.close();
    await cluster.advance(6000);
    cluster.node.isDown = false;
    await cluster.advance(10_000);
    expect(cluster.node.of("lease.revoke")).toEqual([]);
    expect(cluster.node.connections).toHaveLength(1);
  });

  test("leaves no timer behind", async () => {
    const client = connect();
    void client
      .lock("x")
      .acquire()
      .catch(() => {});
    void client.close();
    await cluster.settle();
    expect(client.state).toBe("closed");
    expect(cluster.loop.turn(Number.MAX_SAFE_INTEGER)).toBe(false);
  });
});

test("a release that fails after its retry has timed out causes no unhandled rejection", async () => {
  const client = connect();
  const releases: FakeRequest[] = [];
  cluster.scripts["lock.release"] = request => void releases.push(request);
  const held = await cluster.outcome(client.lock("x").acquire());
  for (const _attempt of [1, 2]) {
    const fate = watchFate(held.release({ timeoutMs: 100 }));
    await cluster.advance(200);
    expect(fate.error).toMatchObject({ outcome: "unknown" });
  }
  releases[0]?.fail("PERMISSION_DENIED");
  await cluster.advance(100);
  await new Promise(setImmediate);
  expect([releases.length, unhandled]).toEqual([1, []]);
});
