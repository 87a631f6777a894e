/** Keep-alives at a leader that was elected while it applies a large delete. */
import { expect, test } from "vitest";
import { type Client, Cluster } from "./cluster.js";

const LOCKS = 100;
const TTL_MS = 60_000;

/** Returns a cluster in which node 1 has applied a delete that the other nodes have not begun. */
function behindDelete(prepare: (s: Cluster) => void = () => {}) {
  const s = new Cluster(3, { commandSliceSteps: 1 });
  s.loop.advance(3_000);
  const admin = s.client();
  const acquire = (name: string) => admin.call("lock.acquire", { name, ttlMs: TTL_MS });
  const deletion = (prefix: string) => {
    s.results(...Array.from({ length: LOCKS }, (_, n) => acquire(`${prefix}${n}`)));
    return () => s.result(admin.call("kv.delete", { prefix }));
  };
  const [first, second] = [deletion("a/"), deletion("b/")];
  const { lease, key } = s.result(acquire("held")) as { lease: string; key: string };
  prepare(s);
  for (const node of [2, 3]) s.log(node).lagging = true;
  first();
  const holders = [s.client(2), s.client(3)] as const;
  /** Elects node 2 in the middle of the delete. */
  const failOver = (): void => {
    for (const node of [2, 3]) s.log(node).lagging = false;
    s.logs.deliver();
    s.loop.advance(10);
    s.logs.elect(s.log(2));
  };
  const renew = (holder: Client, ...leases: string[]) => holder.call("lease.keepalive", { leases });
  const isServing = (): boolean => s.log(2).leadership().serving;
  return { s, admin, lease, key, holders, second, failOver, renew, isServing };
}

test("a new leader renews leases for every node before it has applied the delete", () => {
  const { s, lease, holders, failOver, renew, isServing } = behindDelete();
  failOver();
  for (const holder of holders)
    expect(s.result(renew(holder, lease))).toMatchObject({ leases: [{ ttlMs: TTL_MS }] });
  expect(isServing()).toBe(false);
});

test("a new leader renews nothing while its first entry is not committed", () => {
  const { s, lease, holders, failOver, renew } = behindDelete();
  failOver();
  s.logs.uncommitted = s.logs.committed.splice(-1);
  const renewal = renew(holders[0], lease);
  s.loop.advance(150);
  expect(renewal.outcome).toBeNull();
  s.logs.commit();
  expect(s.result(renewal)).toMatchObject({ leases: [{ ttlMs: TTL_MS }] });
});

test.each(["expired", "revoked", "granted again"])(
  "a new leader withholds only the lease that is %s in an unapplied entry",
  fate => {
    const other = { lease: "a1", ttlMs: fate === "revoked" ? TTL_MS : 2_000 };
    const { s, admin, lease, holders, failOver, renew, isServing } = behindDelete(s => {
      s.result(s.client().call("lease.grant", other));
    });
    if (fate === "revoked") s.result(admin.call("lease.revoke", { lease: "a1" }));
    else s.loop.advance(3_000);
    if (fate === "granted again") s.result(admin.call("lease.grant", { ...other, ttlMs: 1_000 }));
    failOver();
    const renewed = s.result(renew(holders[1], "a1", lease));
    expect(renewed).toEqual({
      leases: [{ lease: "a1" }, { lease, ttlMs: TTL_MS, remainingMs: TTL_MS }],
    });
    expect(isServing()).toBe(false);
  },
);

test("a new leader withholds a lease whose own expiry is half applied", () => {
  const s = new Cluster(3, { commandSliceSteps: 1 });
  const admin = s.client();
  const grant = (ttlMs: number) => s.result(admin.call("lease.grant", { ttlMs })).lease;
  const [large, small, kept] = [grant(1_000), grant(1_000), grant(TTL_MS)];
  const put = (n: number) => admin.call("kv.put", { key: `k${n}`, value: "", lease: large });
  s.results(...Array.from({ length: 2 * LOCKS }, (_, n) => put(n)));
  s.result(admin.call("lease.keepalive", { leases: [large, small] }));
  s.loop.runUntil(() => s.log(2).host.isMidEntry?.() === true, 3_000);
  s.logs.elect(s.log(2));
  const renewal = s.client(3).call("lease.keepalive", { leases: [large, small, kept] });
  expect(s.result(renewal)).toEqual({
    leases: [
      { lease: large },
      { lease: small },
      { lease: kept, ttlMs: TTL_MS, remainingMs: TTL_MS },
    ],
  });
  expect(s.log(2).leadership().serving).toBe(false);
});

test("a new leader renews only after an inherited break, and counts from the newest entry", () => {
  const { s, admin, lease, key, holders, second, failOver, renew, isServing } = behindDelete();
  admin.call("lock.break", { key });
  s.loop.advance(50);
  second();
  s.loop.advance(20_000);
  s.result(admin.call("kv.put", { key: "later", value: "" }));
  failOver();
  const renewed = s.result(renew(holders[1], lease));
  expect(renewed).toMatchObject({ leases: [{ deadlines: [{ key, reason: "broken" }] }] });
  expect(renewed).toHaveProperty(
    "leases.0.deadlines.0.inMs",
    expect.toSatisfy(ms => ms <= TTL_MS - 20_000),
  );
  expect(isServing()).toBe(false);
});
