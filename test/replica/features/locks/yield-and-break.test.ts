import { describe, expect, it } from "vitest";
import { type Asked, type Client, Cluster } from "../../cluster.js";

const NAME = "jobs/42";
const TTL = 10_000;

const hold = (s: Cluster, client: Client, more: object = {}) => {
  const result = s.result(client.call("lock.acquire", { name: NAME, ttlMs: TTL, ...more }));
  if (!("key" in result)) throw new Error("not granted");
  return result;
};
const wait = (client: Client, more: object = {}): Asked<"lock.acquire"> =>
  client.call("lock.acquire", { name: NAME, ttlMs: 600_000, waitMs: -1, ...more });
const yields = (client: Client) => client.events.filter(({ event }) => event === "yield");
const losses = (client: Client) => client.events.filter(({ event }) => event === "lost");

describe("asked to release,", () => {
  it("the holder is notified, on whatever node it is, and keeps the lock", () => {
    const s = new Cluster(3);
    const holder = s.client(2);
    const { key, lease } = hold(s, holder);
    const ask = { name: NAME, graceMs: 3_000, by: "ops", why: "deploy" };
    expect(s.result(s.client(3).call("lock.yield", ask))).toEqual({ keys: [key] });
    s.loop.advance(50);
    expect(yields(holder)).toEqual([
      { event: "yield", name: NAME, key, lease, graceMs: 3_000, by: "ops", why: "deploy" },
    ]);
    expect(s.result(s.client(1).call("lock.check", { key }))).toMatchObject({ held: true });
    const line = s.result(s.client(1).call("lock.inspect", { name: NAME }));
    expect(line.holders[0]?.asked).toMatchObject({ by: "ops", why: "deploy" });
  });

  it("and releases to the chosen successor; requests that were ahead wait on under new keys", () => {
    const s = new Cluster(3);
    const { key } = hold(s, s.client(1));
    const first = wait(s.client(2));
    s.loop.advance(50);
    const chosen = wait(s.client(3));
    s.loop.advance(50);
    const line = s.result(s.client(1).call("lock.inspect", { name: NAME }));
    const toKey = line.waiters[1]?.key ?? "";
    s.result(s.client(3).call("lock.yield", { key, graceMs: 3_000, toKey }));
    s.result(s.client(1).call("lock.release", { key }));
    expect(s.result(chosen)).toMatchObject({ key: toKey });
    expect(first.outcome).toBeNull();
    s.result(s.client(3).call("lock.release", { key: toKey }));
    const next = s.result(first);
    expect("key" in next && next.token).toBeGreaterThan(line.waiters[1]?.token ?? 0);
  });
});

describe("a break", () => {
  const BREAK = { by: "ops", why: "stuck" };

  it("by force: at once, and the holder learns by whom", () => {
    const s = new Cluster(3);
    const holder = s.client(2);
    const { key, token } = hold(s, holder);
    const call = s.client(3).call("lock.break", { name: NAME, token, force: true, ...BREAK });
    expect(s.result(call)).toEqual({ broken: true });
    s.loop.advance(50);
    expect(losses(holder)).toMatchObject([{ key, reason: "broken", by: "ops", why: "stuck" }]);
    expect(yields(holder)).toEqual([]);
  });

  it("that asks first: after one TTL, although the lease is kept alive", () => {
    const s = new Cluster(3);
    const holder = s.client(2);
    const { key, lease } = hold(s, holder);
    const next = wait(s.client(1));
    const call = s.client(3).call("lock.break", { key, ...BREAK });
    for (let kept = 0; kept < 3; kept++) {
      s.loop.advance(TTL * 0.3);
      s.result(holder.call("lease.keepalive", { lease }));
    }
    expect(yields(holder)).toMatchObject([{ key, by: "ops", why: "stuck" }]);
    expect([call.outcome, next.outcome]).toEqual([null, null]);
    s.loop.advance(TTL * 0.1 + 1_000);
    expect(s.result(call)).toEqual({ broken: true });
    expect(s.result(next)).toMatchObject({ name: NAME });
    expect(losses(holder)).toMatchObject([{ key, reason: "broken", by: "ops", why: "stuck" }]);
  });

  it("that asks first: not needed if the lock is released in time, and reports that", () => {
    const s = new Cluster(3);
    const holder = s.client(2);
    const { key } = hold(s, holder);
    const call = s.client(3).call("lock.break", { key, ...BREAK });
    s.loop.advance(100);
    expect(call.outcome).toBeNull();
    s.result(holder.call("lock.release", { key }));
    expect(s.result(call)).toEqual({ broken: false, ended: { reason: "released" } });
  });

  it("continues if its caller stops waiting", () => {
    const s = new Cluster(3);
    const holder = s.client(2);
    const { key, lease } = hold(s, holder);
    const cancelled = s.client(3).call("lock.break", { key, ...BREAK });
    s.loop.advance(100);
    cancelled.call?.cancel();
    expect(s.result(cancelled)).toMatchObject({ broken: false, breaksInMs: expect.any(Number) });
    s.loop.advance(TTL * 0.5);
    s.result(holder.call("lease.keepalive", { lease }));
    s.loop.advance(TTL * 0.5 + 1_000);
    expect(losses(holder)).toMatchObject([{ key, reason: "broken" }]);
  });

  // The break may be in the log already.
  it("that is cancelled before it was proposed is proposed all the same, and not waited for", () => {
    const s = new Cluster(3);
    const holder = s.client(2);
    const { key } = hold(s, holder);
    const call = s.client(3).call("lock.break", { key, ...BREAK });
    call.call.cancel();
    expect(s.result(call)).toMatchObject({ broken: false, breaksInMs: expect.any(Number) });
    s.loop.advance(TTL + 1_000);
    expect(losses(holder)).toMatchObject([{ key, reason: "broken" }]);
  });

  it("waits for the end only up to a limit per node, and a disconnected caller makes space", () => {
    const s = new Cluster(3, { maxPlaces: 2 });
    const { key } = hold(s, s.client(2));
    const ask = () => {
      const caller = s.caller(3);
      const call = caller.call("lock.break", { key, ...BREAK });
      s.loop.advance(100);
      return { caller, call };
    };
    const first = ask();
    const second = ask();
    expect(s.code(ask().call)).toBe("OVERLOADED");
    const forced = hold(s, s.client(2), { name: "other" });
    const atOnce = s.caller(3).call("lock.break", { key: forced.key, force: true });
    expect(s.result(atOnce)).toEqual({ broken: true });
    first.caller.connection.close(true);
    const third = ask();
    expect(third.call.outcome).toBeNull();
    s.result(s.client(2).call("lock.release", { key }));
    const ended = { broken: false, ended: { reason: "released" } };
    expect([s.result(second.call), s.result(third.call)]).toEqual([ended, ended]);
    const { key: next } = hold(s, s.client(2));
    const again = s.caller(3).call("lock.break", { key: next, ...BREAK });
    s.loop.advance(100);
    expect(again.outcome).toBeNull();
  });

  it("the same request again waits for the same end, and gets the same response after it", () => {
    const s = new Cluster(3);
    const { key } = hold(s, s.client(2));
    const once = { idempotencyKey: "break-1" };
    const first = s.client(3).call("lock.break", { key, ...BREAK }, once);
    s.loop.advance(100);
    const again = s.client(1).call("lock.break", { key, ...BREAK }, once);
    s.loop.advance(100);
    expect([first.outcome, again.outcome]).toEqual([null, null]);
    s.result(s.client(2).call("lock.release", { key }));
    const ended = { broken: false, ended: { reason: "released" } };
    expect([s.result(first), s.result(again)]).toEqual([ended, ended]);
    expect(s.result(s.client(1).call("lock.break", { key, ...BREAK }, once))).toEqual(ended);
  });

  /**
   * As etcd's recipe does it: a plain key that contains its lease in its name, written again under
   * it.
   */
  const plain = (s: Cluster) => {
    const client = s.client(1);
    const { lease } = s.result(client.call("lease.grant", { ttlMs: 60_000 }));
    const key = `a/${lease}`;
    const put = () => s.result(client.call("kv.put", { key, value: "", lease }));
    const leave = () => s.result(client.call("kv.delete", { key }));
    put();
    return { key, put, leave };
  };

  // The key names a lease that can hold the same lock again: the break would wait for that grant.
  it("waits for no later grant of its key if a snapshot has skipped the end", () => {
    const s = new Cluster(3, { snapshotAfterBytes: 1 });
    const { key, put, leave } = plain(s);
    const call = s.client(2).call("lock.break", { key, ...BREAK });
    s.loop.advance(300);
    expect(call.outcome).toBeNull();
    s.log(2).lagging = true;
    leave();
    put();
    s.loop.advance(1_000);
    s.log(2).jump(s.log(1));
    s.loop.settle();
    expect(s.result(call)).toEqual({ broken: false, ended: { reason: "deleted" } });
    expect(s.result(s.client(1).call("lock.check", { key }))).toMatchObject({ held: true });
  });

  it("continues to wait after a snapshot in which its grant is held", () => {
    const s = new Cluster(3, { snapshotAfterBytes: 1 });
    const { key, leave } = plain(s);
    const call = s.client(2).call("lock.break", { key, ...BREAK });
    s.loop.advance(300);
    s.log(2).lagging = true;
    s.result(s.client(1).call("kv.put", { key: "other", value: "" }));
    s.loop.advance(1_000);
    s.log(2).jump(s.log(1));
    s.loop.settle();
    expect(call.outcome).toBeNull();
    leave();
    expect(s.result(call)).toEqual({ broken: false, ended: { reason: "deleted" } });
  });

  it("waits for no later grant of its key if the same request is repeated", () => {
    const s = new Cluster(3);
    const { key, put, leave } = plain(s);
    const once = { idempotencyKey: "break-1" };
    const caller = s.caller(2);
    caller.call("lock.break", { key, ...BREAK }, once);
    s.loop.advance(300);
    caller.connection.close(false);
    leave();
    put();
    const again = s.caller(3).call("lock.break", { key, ...BREAK }, once);
    expect(s.result(again)).toEqual({ broken: false, ended: { reason: "forgotten" } });
  });

  it("of a grant that never existed is refused", () => {
    const s = new Cluster(3);
    hold(s, s.client(2));
    const call = s.client(3).call("lock.break", { name: NAME, token: 99, ...BREAK });
    expect(s.code(call)).toBe("NO_SUCH_GRANT");
  });
});

describe("without any activity,", () => {
  it("a grant ends after maxHoldMs", () => {
    const s = new Cluster(3);
    s.result(s.client(1).call("lock.configure", { name: NAME, maxHoldMs: 5_000 }));
    const holder = s.client(2);
    const { key } = hold(s, holder);
    s.loop.advance(4_900);
    expect(losses(holder)).toEqual([]);
    s.loop.advance(600);
    expect(losses(holder)).toMatchObject([{ key, reason: "overdue" }]);
  });
});
