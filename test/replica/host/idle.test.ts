/** The replica tells a log that wants to sleep when its next deadline is. */
import { describe, expect, it } from "vitest";
import { Cluster } from "../cluster.js";

/** Returns how long the replica lets the log sleep, once its recent work is done. */
function sleepMs(s: Cluster, node = 1): number {
  s.loop.advance(500);
  const { host } = s.log(node);
  host.turnEnded();
  s.loop.settle();
  const untilMs = host.idleUntilMs?.() ?? 0;
  host.turnEnded();
  return Math.max(0, untilMs - s.loop.monotonicMs());
}

describe("an idle replica", () => {
  it("has no deadline", () => {
    const s = new Cluster(3);
    expect([sleepMs(s, 1), sleepMs(s, 2)]).toEqual([Infinity, Infinity]);
  });

  it("wakes the leader for the expiry of a lease", () => {
    const s = new Cluster(3);
    s.result(s.client().call("lease.grant", { ttlMs: 5_000 }));
    expect(sleepMs(s)).toBe(4_500);
    expect(sleepMs(s, 2)).toBe(Infinity);
  });

  it("wakes the leader for a delayed item", () => {
    const s = new Cluster(1);
    sleepMs(s);
    s.result(s.client().call("queue.push", { name: "q", value: "", delayMs: 2_000 }));
    expect(sleepMs(s)).toBe(1_500);
  });

  it("wakes a follower for the end of a wait", () => {
    const s = new Cluster(3);
    sleepMs(s);
    const { lease } = s.result(s.client().call("lease.grant", { ttlMs: 60_000 }));
    s.client(2).call("queue.claim", { name: "q", lease, waitMs: 3_000 });
    expect(sleepMs(s, 2)).toBe(2_500);
    s.result(s.client().call("lock.acquire", { name: "a", ttlMs: 60_000 }));
    s.client(3).call("lock.acquire", { name: "a", lease, waitMs: 2_000 });
    expect(sleepMs(s, 3)).toBe(1_500);
  });

  it("needs every tick while a read or a write is unanswered", () => {
    const s = new Cluster(3);
    s.log(2).barrier = () => {};
    s.client(2).call("kv.get", { key: "a" });
    expect(sleepMs(s, 2)).toBe(0);
    s.logs.autoCommit = false;
    s.client(3).call("kv.put", { key: "a", value: "" });
    expect(sleepMs(s, 3)).toBe(0);
  });

  it("wakes a sleeping log when a call arrives", () => {
    const s = new Cluster(1);
    let woken = 0;
    Object.assign(s.log(1), { resumeApplying: () => woken++ });
    sleepMs(s);
    s.log(1).host.idleUntilMs?.();
    s.client().call("kv.get", { key: "a" });
    s.loop.settle();
    expect(woken).toBe(1);
  });
});
