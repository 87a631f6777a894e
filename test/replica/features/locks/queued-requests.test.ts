/**
 * `lock.wait`: waits for the grant of a request that is queued already, as etcd's lock recipe does.
 */
import { describe, expect, it } from "vitest";
import { type Client, Cluster } from "../../cluster.js";

const NAME = "jobs/42";

/** A client's own lease with a lock request on it, made by a transaction. */
function enqueue(s: Cluster, client: Client): { readonly lease: string; readonly key: string } {
  const { lease } = s.result(client.call("lease.grant", { ttlMs: 60_000 }));
  const key = `${NAME}/${lease}`;
  s.result(
    client.call("kv.txn", {
      compare: [{ key, target: "createRevision", op: "=", to: 0 }],
      success: [{ put: { key, value: "", lease } }],
    }),
  );
  return { lease, key };
}

const queued = (s: Cluster): number =>
  s.result(s.client(1).call("lock.inspect", { name: NAME })).waiterCount;

describe("waiting for a queued request", () => {
  it("is answered when it is granted, and at once if it holds already", () => {
    const s = new Cluster(3);
    const first = enqueue(s, s.client(1));
    const second = enqueue(s, s.client(2));
    const held = s.result(s.client(1).call("lock.wait", { key: first.key }));
    expect(held).toMatchObject({ name: NAME, key: first.key, lease: first.lease });
    // Also through another node than the one that made it.
    const waits = [2, 3].map(node => s.client(node).call("lock.wait", { key: second.key }));
    s.loop.advance(1_000);
    expect(waits.map(({ outcome }) => outcome)).toEqual([null, null]);
    s.result(s.client(3).call("kv.delete", { key: first.key }));
    for (const grant of s.results(...waits)) expect(grant).toMatchObject({ key: second.key });
  });

  it("alternates with native lock requests of the name", () => {
    const s = new Cluster(1);
    const native = s.client().call("lock.acquire", { name: NAME, ttlMs: 60_000 });
    const grant = s.result(native);
    if (!("key" in grant)) throw new Error("not granted");
    const { key } = enqueue(s, s.client());
    const next = s.client().call("lock.acquire", { name: NAME, ttlMs: 60_000, waitMs: -1 });
    const wait = s.client().call("lock.wait", { key });
    s.result(s.client().call("lock.release", { key: grant.key }));
    expect(s.result(wait)).toMatchObject({ key });
    expect(next.outcome).toBeNull();
    s.result(s.client().call("kv.delete", { key }));
    expect(s.code(next)).toBe("ok");
  });

  it("cancels the request when it is cancelled, times out, or its caller has disconnected", () => {
    const s = new Cluster(3);
    const holder = enqueue(s, s.client(1));
    const cancelled = enqueue(s, s.client(2));
    const call = s.client(2).call("lock.wait", { key: cancelled.key });
    call.call.cancel();
    expect(s.code(call)).toBe("CANCELLED");
    const late = enqueue(s, s.client(2));
    expect(s.code(s.client(2).call("lock.wait", { key: late.key, waitMs: 50 }))).toBe(
      "WAIT_TIMEOUT",
    );
    const left = enqueue(s, s.client(2));
    const caller = s.caller(2);
    caller.call("lock.wait", { key: left.key });
    s.loop.settle();
    expect(queued(s)).toBe(1);
    caller.connection.close(true);
    s.loop.advance(100);
    expect(queued(s)).toBe(0);
    expect(s.code(s.client(1).call("lock.wait", { key: holder.key }))).toBe("ok");
  });

  it("fails if the request has ended, or never existed", () => {
    const s = new Cluster(1);
    enqueue(s, s.client());
    const { lease, key } = enqueue(s, s.client());
    const call = s.client().call("lock.wait", { key });
    s.loop.settle();
    s.result(s.client().call("lease.revoke", { lease }));
    expect(s.code(call)).toBe("LEASE_ENDED");
    const released = enqueue(s, s.client());
    s.result(s.client().call("kv.delete", { key: released.key }));
    expect(s.code(s.client().call("lock.wait", { key: released.key }))).toBe("NOT_HELD");
    expect(s.code(s.client().call("lock.wait", { key: "never" }))).toBe("NO_SUCH_GRANT");
  });
});

describe("a grant that lock.wait has returned", () => {
  const isHeld = (s: Cluster, key: string): boolean =>
    s.code(s.client(1).call("lock.check", { key })) === "ok";

  /**
   * Aborts the call on a node that is cut off, waits on another node, and lets the first return.
   */
  function survivesAbort(s: Cluster, holder: string, aborted: Client): boolean {
    s.loop.advance(1_000);
    const { key } = s.result(s.client(1).call("lock.inspect", { name: NAME })).waiters[0]!;
    s.logs.isolate(s.log(2));
    aborted.connection.close(true);
    const retry = s.caller(1).call("lock.wait", { key });
    s.result(s.client(1).call("kv.delete", { key: holder }));
    s.result(retry);
    s.logs.rejoin(s.log(2));
    s.loop.advance(10_000);
    return isHeld(s, key);
  }

  it("is not released by an aborted lock.wait", () => {
    const s = new Cluster(3);
    const [holder, aborted] = [enqueue(s, s.client(1)), s.caller(2)];
    aborted.call("lock.wait", { key: enqueue(s, s.client(2)).key });
    expect(survivesAbort(s, holder.key, aborted)).toBe(true);
  });

  it.each([{ name: NAME }, { names: ["jobs/41", NAME] }])(
    "is not released by the aborted lock.acquire that created its request: %j",
    names => {
      const s = new Cluster(3);
      const [holder, aborted] = [enqueue(s, s.client(1)), s.caller(2)];
      aborted.call("lock.acquire", { ...names, ttlMs: 60_000, waitMs: -1 });
      expect(survivesAbort(s, holder.key, aborted)).toBe(true);
    },
  );

  it("is not released by a later call whose response is lost", () => {
    const s = new Cluster(1);
    const [{ key }, caller] = [enqueue(s, s.client()), s.caller()];
    s.results(s.client().call("lock.wait", { key }), caller.call("lock.wait", { key }));
    caller.connection.close(true);
    s.loop.advance(100);
    expect(isHeld(s, key)).toBe(true);
  });

  it("is not released for minRemainingMs", () => {
    const s = new Cluster(1);
    const { key } = enqueue(s, s.client());
    s.loop.advance(10_000);
    const wait = (minRemainingMs: number) => s.caller().call("lock.wait", { key, minRemainingMs });
    expect(s.result(wait(55_000)).remainingMs).toBeGreaterThan(55_000);
    expect(s.code(wait(61_000))).toBe("INVALID_PARAMETER");
    expect(isHeld(s, key)).toBe(true);
  });
});
