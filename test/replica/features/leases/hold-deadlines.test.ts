/** Grants, claims and keep-alives state the deadlines at which the cluster will end a hold. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { withoutUnreportedBreaks } from "../../../../src/replica/features/leases/methods.js";
import { RPC } from "../../../../src/replica/kernel/rpc/wire.js";
import { type Asked, type Client, Cluster } from "../../cluster.js";
import { MixedCluster } from "../../mixed-cluster.js";

const NAME = "jobs/42";
const TTL = 10_000;
const HOUR = 3_600_000;

/** Returns a cluster of three nodes that have agreed on the newest entry format. */
function upgraded(): Cluster {
  const s = new Cluster(3);
  s.loop.advance(1_000);
  return s;
}

/** The fake log takes a few milliseconds for each call. */
const about = (ms: number): unknown => expect.closeTo(ms, -1.5);

const leaseOf = (s: Cluster, client: Client, ttlMs = TTL): string =>
  s.result(client.call("lease.grant", { ttlMs })).lease;

function granted(s: Cluster, asked: Asked<"lock.acquire">) {
  const result = s.result(asked);
  if (!("key" in result)) throw new Error("the lock was not granted");
  return result;
}

function deadlinesOf(s: Cluster, client: Client, lease: string) {
  const result = s.result(client.call("lease.keepalive", { leases: [lease] }));
  return "leases" in result ? result.leases[0]?.deadlines : undefined;
}

/** Stalls the log, and leaves the leader with an entry that waits for more commands. */
function holdBackAnEntry(s: Cluster): void {
  s.logs.autoCommit = false;
  for (const count of [5, 1]) {
    for (let i = 0; i < count; i++) s.client(1).call("kv.put", { key: "a", value: "" });
    s.loop.advance(1);
  }
}

function commitAgain(s: Cluster): void {
  s.loop.advance(10);
  s.logs.autoCommit = true;
  s.logs.commit();
}

describe("The response to a lock request", () => {
  it("states maxHoldMs only if it was set before the grant", () => {
    const s = upgraded();
    const client = s.client(2);
    const lease = leaseOf(s, client);
    const first = granted(s, client.call("lock.acquire", { name: NAME, lease }));
    s.result(client.call("lock.configure", { name: NAME, maxHoldMs: 4_000 }));
    expect([first.deadline, deadlinesOf(s, client, lease)]).toEqual([undefined, undefined]);
    s.result(client.call("lock.release", { key: first.key }));
    const second = granted(s, client.call("lock.acquire", { name: NAME, lease }));
    expect(second.deadline).toEqual({
      reason: "overdue",
      inMs: about(4_000),
      afterRequestMs: about(4_000),
    });
  });

  it("counts from a recent stamp after a long wait", () => {
    const s = upgraded();
    const [holder, waiter] = [s.client(1), s.client(2)];
    const { key } = granted(s, holder.call("lock.acquire", { name: NAME, ttlMs: 2 * HOUR }));
    s.result(holder.call("lock.configure", { name: NAME, maxHoldMs: 1_000 }));
    const { lease } = s.result(waiter.call("lease.grant", { ttlMs: 2 * HOUR, stamp: 1 }));
    const waiting = waiter.call("lock.acquire", { name: NAME, lease, waitMs: -1 });
    s.loop.advance(60_000);
    s.result(waiter.call("lease.keepalive", { leases: [lease], stamp: 77 }));
    s.loop.advance(300);
    s.result(holder.call("lock.release", { key }));
    expect(granted(s, waiting).deadline).toMatchObject({ stamp: 77, afterStampMs: about(1_300) });
  });

  it("states the remaining time if it is a stored response", () => {
    const s = upgraded();
    s.result(s.client(1).call("lock.configure", { name: NAME, maxHoldMs: 4_000 }));
    const params = { name: NAME, lease: leaseOf(s, s.client(1)) };
    granted(s, s.client(2).call("lock.acquire", params, { idempotencyKey: "k" }));
    s.loop.advance(3_000);
    const again = granted(s, s.client(3).call("lock.acquire", params, { idempotencyKey: "k" }));
    expect(again.deadline).toMatchObject({ inMs: about(1_000), afterRequestMs: about(1_000) });
  });
});

describe("A keep-alive", () => {
  function holding() {
    const s = upgraded();
    const holder = s.client(2);
    const lease = leaseOf(s, holder);
    const { key } = granted(s, holder.call("lock.acquire", { name: NAME, lease }));
    return { s, holder, lease, key };
  }

  it("reports a break even if its node has not applied the break", () => {
    const { s, holder, lease, key } = holding();
    s.log(2).lagging = true;
    s.loop.advance(3_000);
    s.client(3).call("lock.break", { key, by: "ops", why: "stuck" });
    s.loop.advance(1_000);
    const broken = { key, reason: "broken", inMs: about(TTL - 1_000), by: "ops", why: "stuck" };
    expect(deadlinesOf(s, holder, lease)).toEqual([broken]);
  });

  it("renews no lease with a break through a node that has not learned the entry format", () => {
    const s = new MixedCluster([]);
    s.log(2).lagging = true;
    s.loop.advance(1_000);
    expect(s.machines.map(one => one.entryFormat >= 6)).toEqual([true, false, true]);
    const [lease, other] = [leaseOf(s, s.client(1)), leaseOf(s, s.client(1))];
    const { key } = granted(s, s.client(1).call("lock.acquire", { name: NAME, lease }));
    s.client(3).call("lock.break", { key });
    s.loop.advance(1_000);
    expect(deadlinesOf(s, s.client(2), lease)).toMatchObject([{ key, reason: "broken" }]);
    // A follower that runs 0.12.0 chooses the method by the entry format if access control is on.
    const request = s.log(2).request.bind(s.log(2));
    const old = vi.spyOn(s.log(2), "request").mockImplementation((node, question, done) => {
      const isRenewal = question[1] === RPC.uncheckedKeepAlive;
      request(
        node,
        isRenewal ? Uint8Array.of(1, RPC.keepAlive, ...question.subarray(2)) : question,
        done,
      );
    });
    onTestFinished(() => old.mockRestore());
    expect(deadlinesOf(s, s.client(2), other)).toBeUndefined();
    const renewal = s.client(2).call("lease.keepalive", { lease });
    s.loop.advance(100);
    expect(renewal.outcome).toBeNull();
    old.mockRestore();
    s.log(2).lagging = false;
    s.log(2).catchUp();
    s.loop.advance(500);
    expect(s.result(renewal)).toMatchObject({ deadlines: [{ key, reason: "broken" }] });
  });

  it("waits briefly for a break that is in the log but not committed", () => {
    const { s, holder, lease, key } = holding();
    s.logs.autoCommit = false;
    s.client(3).call("lock.break", { key });
    s.loop.advance(10);
    const renewal = holder.call("lease.keepalive", { lease });
    s.loop.advance(50);
    expect(renewal.outcome).toBeNull();
    s.logs.commit();
    expect(s.result(renewal)).toMatchObject({ deadlines: [{ key, inMs: about(TTL - 50) }] });
  });

  it("does not wait for other uncommitted commands", () => {
    const { s, holder, lease } = holding();
    s.logs.autoCommit = false;
    s.client(3).call("kv.put", { key: "a", value: "" });
    s.loop.advance(100);
    expect(deadlinesOf(s, holder, lease)).toBeUndefined();
  });

  it("reports a time limit once it is near", () => {
    const s = upgraded();
    const holder = s.client(2);
    const lease = leaseOf(s, holder);
    s.result(holder.call("lock.configure", { name: NAME, maxHoldMs: 3 * TTL }));
    const { key } = granted(s, holder.call("lock.acquire", { name: NAME, lease }));
    expect(deadlinesOf(s, holder, lease)).toBeUndefined();
    s.loop.advance(0.8 * TTL);
    expect(deadlinesOf(s, holder, lease)).toEqual([
      { key, reason: "overdue", inMs: about(2.2 * TTL) },
    ]);
    s.result(holder.call("lock.release", { key }));
    expect(deadlinesOf(s, holder, lease)).toBeUndefined();
  });

  it("reports the grace period of a revoked permission until the permission is given back", () => {
    const s = upgraded();
    const [root, ana] = [
      { user: "root", password: "secret of root" },
      { user: "ana", password: "secret of ana" },
    ];
    const setup = s.client();
    const range = { role: "open", prefix: "open/" };
    const permission = { ...range, verbs: ["read", "write"] } as const;
    for (const user of [root, ana]) s.result(setup.call("user.add", user));
    s.result(setup.call("role.add", { role: "open" }));
    s.result(setup.call("role.grant", permission));
    s.result(setup.call("user.grant", { user: "ana", role: "open" }));
    s.result(setup.call("auth.configure", { mode: "on" }));
    const [admin, holder] = [s.known(root), s.known(ana, 2)];
    const lease = leaseOf(s, holder);
    const { key } = granted(s, holder.call("lock.acquire", { name: "open/l", lease }));
    s.result(holder.call("queue.push", { name: "open/q", value: "1" }));
    const [item] = s.result(holder.call("queue.claim", { name: "open/q", lease })).items;
    s.result(admin.call("role.revoke", range));
    s.loop.advance(1_000);
    expect(deadlinesOf(s, holder, lease)).toMatchObject([
      { key, reason: "denied", inMs: about(59_000) },
      { token: item?.token, reason: "denied", inMs: about(59_000) },
    ]);
    s.result(admin.call("role.grant", permission));
    expect(deadlinesOf(s, holder, lease)).toBeUndefined();
  });
});

it("an acknowledgement that arrives in time counts, even if commits stall past its deadline", () => {
  const s = upgraded();
  const [worker, name] = [s.client(2), "mails"];
  const lease = leaseOf(s, worker);
  s.result(worker.call("queue.configure", { name, maxRunMs: 2_000 }));
  s.result(worker.call("queue.push", { name, value: "1" }));
  const [item] = s.result(worker.call("queue.claim", { name, lease })).items;
  holdBackAnEntry(s);
  const ack = worker.call("queue.ack", { name, token: item!.token });
  s.loop.advance(2_500);
  commitAgain(s);
  s.loop.advance(50);
  expect(ack.outcome).toMatchObject({ ok: true });
});

it("a claim that arrives in time counts, even if commits stall and cluster time has stopped", () => {
  const s = upgraded();
  const { key } = granted(s, s.client(2).call("lock.acquire", { name: NAME, ttlMs: HOUR }));
  s.logs.autoCommit = false;
  s.client(1).call("lock.break", { key });
  holdBackAnEntry(s);
  const slot = s.loop.wallMs();
  const claim = s.client(2).call("slot.claim", { job: "j", slot, lateMs: 1_000, ttlMs: HOUR });
  s.loop.advance(2_000);
  commitAgain(s);
  s.loop.advance(50);
  expect(claim.outcome).toMatchObject({ ok: true });
});

it("an acknowledgement that arrives in time does not wait for the slices of a large command", () => {
  const s = new Cluster(1, { commandSliceSteps: 1 });
  s.loop.advance(1_000);
  const [worker, name] = [s.client(1), "mails"];
  for (let at = 0; at < 40_000; at += 100) {
    const keys = Array.from({ length: 100 }, (_, i) => `big/${at + i}`);
    s.results(...keys.map(key => worker.call("kv.put", { key, value: "" })));
  }
  const lease = leaseOf(s, worker);
  s.result(worker.call("queue.configure", { name, maxRunMs: 2_000 }));
  s.result(worker.call("queue.push", { name, value: "1" }));
  const [item] = s.result(worker.call("queue.claim", { name, lease })).items;
  s.loop.advance(1_800);
  s.logs.autoCommit = false;
  worker.call("kv.put", { key: "a", value: "" });
  worker.call("kv.delete", { prefix: "big/" });
  s.loop.advance(2);
  const ack = worker.call("queue.ack", { name, token: item!.token });
  commitAgain(s);
  s.result(ack);
  expect(ack.outcome).toMatchObject({ ok: true });
});

it.each([
  ["broken", true],
  ["denied", true],
  ["overdue", false],
] as const)("a reply without deadlines withholds the renewal for a %s hold: %s", (reason, is) => {
  const reply = { ttlMs: TTL, deadlines: [{ reason }] } as never;
  expect(withoutUnreportedBreaks([reply])).toEqual([is ? "expired" : reply]);
});

it("delayMs does not elapse early if the push joins an entry that was held back", () => {
  const s = upgraded();
  const lease = leaseOf(s, s.client(2));
  const claim = s.client(2).call("queue.claim", { name: "mails", lease, waitMs: -1 });
  s.loop.advance(10);
  holdBackAnEntry(s);
  s.client(1).call("queue.push", { name: "mails", value: "1", delayMs: 2_000 });
  commitAgain(s);
  s.loop.advance(1_980);
  expect(claim.outcome).toBeNull();
  s.loop.advance(100);
  expect(s.result(claim).items).toHaveLength(1);
});

describe("The response to a claim", () => {
  it("states maxRunMs, and each extension states the current setting", () => {
    const s = upgraded();
    const worker = s.client(2);
    const [name, lease] = ["mails", leaseOf(s, worker)];
    s.result(worker.call("queue.configure", { name, maxRunMs: 2_000 }));
    const waiting = worker.call("queue.claim", { name, lease, waitMs: -1 });
    s.loop.advance(5_000);
    s.result(worker.call("queue.push", { name, value: "1" }));
    const { items, deadline } = s.result(waiting);
    expect(deadline).toEqual({
      reason: "overdue",
      inMs: about(2_000),
      afterRequestMs: about(7_000),
    });
    const claim = { name, token: items[0]?.token ?? 0 };
    s.loop.advance(1_000);
    expect(s.result(worker.call("queue.extend", claim)).deadline?.afterRequestMs).toEqual(
      about(2_000),
    );
    s.result(worker.call("queue.configure", { name, maxRunMs: 0 }));
    expect(s.result(worker.call("queue.extend", claim)).deadline).toBeUndefined();
  });
});
