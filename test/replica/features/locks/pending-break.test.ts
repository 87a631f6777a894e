/** What holders and operators are told about a break that has not reached its deadline. */
import { describe, expect, it } from "vitest";
import { Cluster } from "../../cluster.js";

const name = "jobs/42";
const SAID = { by: "ops", why: "stuck" };

/** Returns a cluster in which a holder has been asked for its lock by `operation`. */
function asked(operation: "lock.break" | "lock.yield") {
  const s = new Cluster(3);
  s.loop.advance(3_000);
  const holder = s.client(2);
  const grant = s.result(holder.call("lock.acquire", { name, ttlMs: 10_000, owner: "web1" }));
  if (!("key" in grant)) throw new Error("not granted");
  const { key, lease } = grant;
  s.client(3).call(operation, { key, ...SAID });
  s.loop.advance(100);
  const last = () => s.result(s.client().call("lock.inspect", { name })).recent[0];
  return { s, holder, key, lease, last };
}

describe("a pending break", () => {
  it("is shown in the lock's history after the holder has released the lock", () => {
    const { s, holder, key, last } = asked("lock.break");
    s.result(holder.call("lock.release", { key }));
    expect(last()).toMatchObject({ reason: "released", pendingBreak: SAID });
    // Released programs would show `by` as "released by ops".
    expect(last()).not.toHaveProperty("by");
    const { answer } = s.result(s.client().call("diagnosis.explain", { name }));
    expect(answer).toContain("(released before a break by ops: stuck)");
    const check = holder.call("lock.check", { key });
    s.loop.advance(100);
    expect(JSON.stringify(check.outcome)).toContain("NOT_HELD");
    expect(JSON.stringify(check.outcome)).not.toContain("ops");
  });

  it("is shown in the lock's history after the holder has revoked its lease", () => {
    const { s, holder, lease, last } = asked("lock.break");
    s.result(holder.call("lease.revoke", { lease }));
    expect(last()).toMatchObject({ reason: "revoked", pendingBreak: SAID });
  });

  it("is not recorded for a plain yield request", () => {
    const { s, holder, key, last } = asked("lock.yield");
    s.result(holder.call("lock.release", { key }));
    expect(last()).toMatchObject({ reason: "released" });
    expect(last()).not.toHaveProperty("pendingBreak");
  });

  it("is marked in each yield event whose grace period lasts until the deadline", () => {
    const { s, holder, key } = asked("lock.break");
    for (const graceMs of [1_000, 60_000])
      s.result(s.client().call("lock.yield", { key, graceMs }));
    s.loop.advance(100);
    expect(holder.of("yield").map(({ breaks }) => breaks)).toEqual([true, undefined, true]);
  });
});
