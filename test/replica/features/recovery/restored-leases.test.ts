/** A restored cluster confirms nothing to the holder of a lease from before the restore. */
import { describe, expect, test } from "vitest";
import type { RestoreEntryOptions } from "../../../../src/server/offline/restore-entry.js";
import { Client, Cluster } from "../../cluster.js";
import { RestoredCluster, restoredFrom, saved } from "./restored-cluster.js";

const TTL_MS = 20_000;
const FOLLOWER = 1;

/** The backup contains a holder, a waiter, a key with an expiry, a claim and a partition worker. */
function restored(options: Partial<RestoreEntryOptions> = {}) {
  const old = new Cluster();
  const client = old.client();
  const { lease } = old.result(client.call("lease.grant", { ttlMs: TTL_MS }));
  const held = old.result(client.call("lock.acquire", { name: "a", lease }));
  client.call("lock.acquire", { name: "a", ttlMs: TTL_MS, waitMs: -1 });
  old.result(client.call("kv.put", { key: "cached", value: "v", ttlMs: 2 * TTL_MS }));
  old.result(client.call("queue.push", { name: "q", value: "v" }));
  const [item] = old.result(client.call("queue.claim", { name: "q", lease })).items;
  old.result(client.call("partition.join", { name: "p", count: 8, lease }));
  old.result(client.call("lock.acquire", { name: "p/3", lease }));
  const [waiter] = old.result(client.call("lock.inspect", { name: "a" })).waiters;
  const file = saved(old.machines[0]!.snapshot(), old.loop.wallMs());
  const state = restoredFrom(file, { quietMs: 5_000, ...options });
  const s = new RestoredCluster(state, file.wallMs + 1_000, [0, 0, 0]).elect();
  s.result(s.call("kv.get", { key: "cached" }));
  return { s, lease, held: held as { key: string; token: number }, waiter: waiter!, item: item! };
}

describe.each([0, FOLLOWER])("on node %i, a lease from the backup", at => {
  test("is not renewed, alone or beside a new lease", () => {
    const { s, lease } = restored();
    const alone = s.call("lease.keepalive", { lease }, at);
    expect(s.code(alone)).toBe("LEASE_ENDED");
    expect(alone.outcome).toMatchObject({
      failure: { message: expect.stringContaining("restored"), details: { isRestored: true } },
    });
    const { lease: fresh } = s.result(s.call("lease.grant", { ttlMs: TTL_MS }, at));
    expect(s.result(s.call("lease.keepalive", { leases: [lease, fresh] }, at))).toMatchObject({
      leases: [{ ended: { reason: "expired" } }, { ttlMs: TTL_MS }],
    });
  });

  test("confirms none of its lock requests and claims", () => {
    const { s, held, waiter, item } = restored();
    const heldBy = { key: held.key };
    const calls = [
      s.call("lock.check", heldBy, at),
      s.call("kv.put", { key: "k", value: "v", heldBy }, at),
      s.call("lock.wait", { key: held.key, waitMs: 1_000 }, at),
      s.call("lock.wait", { key: waiter.key, waitMs: 1_000 }, at),
      s.call("queue.extend", { name: "q", token: item.token }, at),
    ];
    expect(calls.map(call => s.code(call))).toEqual([
      "NOT_HELD",
      "NOT_HELD",
      "NOT_HELD",
      "LEASE_ENDED",
      "LEASE_ENDED",
    ]);
    const claim = { queue: "q", token: item.token };
    const writes = [
      s.call("kv.txn", { heldBy }, at),
      s.call("kv.put", { key: "k", value: "v", heldBy: claim }, at),
      s.call("election.proclaim", { ...heldBy, value: "me" }, at),
      s.call("lock.annotate", { ...heldBy, progress: "busy" }, at),
    ];
    expect(writes.map(call => s.code(call))).toEqual([
      "NOT_HELD",
      "NOT_CLAIMED",
      "NOT_HELD",
      "NOT_HELD",
    ]);
  });
});

test("such a lease acquires nothing", () => {
  const { s, lease } = restored({ quietMs: 0 });
  s.result(s.call("job.define", { job: "j", everyMs: 3_600_000 }));
  const calls = [
    s.call("lock.acquire", { name: "a", lease }),
    s.call("election.campaign", { name: "e", lease, value: "me" }),
    s.call("queue.claim", { name: "q", lease }),
    s.call("slot.claim", { job: "k", slot: 1, lease }),
    s.call("job.claim", { job: "j", lease }),
    s.call("partition.join", { name: "p", count: 8, lease }),
    s.call("job.report", { job: "j", lease, everyMs: 3_600_000 }),
  ];
  expect(calls.map(call => s.code(call))).toEqual(calls.map(() => "LEASE_ENDED"));
});

test("such a lease cannot request a lock with a put, as etcd's clients do", () => {
  const { s, lease } = restored({ quietMs: 0 });
  expect(s.code(s.call("kv.put", { key: `b/${lease}`, value: "", lease }))).toBe("LEASE_ENDED");
  expect(s.code(s.call("kv.append", { prefix: "b/", value: "", lease }))).toBe("LEASE_ENDED");
  expect(s.code(s.call("kv.put", { key: "plain", value: "", lease }))).toBe("ok");
});

test("its lock and keys last for its TTL, however often its client tries to renew it", () => {
  const { s, lease } = restored({ quietMs: 0 });
  const exists = (key: string) => s.code(s.call("kv.get", { key })) === "ok";
  const tryFor = (forMs: number) => {
    for (let ms = 0; ms < forMs; ms += 1_000) {
      s.call("lease.keepalive", { lease });
      s.loop.advance(1_000);
    }
  };
  tryFor(TTL_MS - 2_000);
  expect(s.code(s.call("lock.acquire", { name: "a", ttlMs: 5_000 }))).toBe("LOCK_HELD");
  tryFor(4_000);
  expect(s.result(s.call("lease.get", { lease }))).toMatchObject({ ended: { reason: "expired" } });
  expect(exists("cached")).toBe(true);
  tryFor(TTL_MS);
  expect(exists("cached")).toBe(false);
  expect(s.code(s.call("lock.acquire", { name: "a", ttlMs: 5_000 }))).toBe("ok");
});

test("its holder can still finish its work and release what it holds", () => {
  const { s, lease, held, item } = restored();
  expect(s.code(s.call("queue.ack", { name: "q", token: item.token }))).toBe("ok");
  expect(s.result(s.call("lock.release", { key: held.key }))).toMatchObject({ released: true });
  expect(s.result(s.call("lease.revoke", { lease })).revoked).toBe(true);
  s.result(s.call("lease.grant", { lease, ttlMs: TTL_MS }));
  expect(s.code(s.call("lease.keepalive", { lease }))).toBe("ok");
});

test("workers in the backup do not reject another partition count, but live workers do", () => {
  const { s } = restored();
  const join = (count: number) => {
    const { lease } = s.result(s.call("lease.grant", { ttlMs: TTL_MS }));
    return s.code(s.call("partition.join", { name: "p", count, lease }));
  };
  expect([join(12), join(12), join(8)]).toEqual(["ok", "ok", "COUNT_MISMATCH"]);
});

test("a partition that was requested after the restore still rejects another count", () => {
  const { s } = restored();
  const { lease } = s.result(s.call("lease.grant", { ttlMs: TTL_MS }));
  s.call("lock.acquire", { name: "p/3", lease, waitMs: -1 });
  s.loop.advance(100);
  expect(s.code(s.call("partition.join", { name: "p", count: 12, lease }))).toBe("COUNT_MISMATCH");
});

test.each([1_000, 0.75 * TTL_MS])("after %i ms, the diagnosis explains who blocks the lock", ms => {
  const { s } = restored({ quietMs: 0 });
  s.loop.advance(ms);
  const listed = s.result(s.call("diagnosis.list", {})).findings.find(({ name }) => name === "a");
  const { answer } = s.result(s.call("diagnosis.explain", { name: "a" }));
  for (const text of [listed?.cause, answer]) expect(text).toContain("from before the restore");
});

test("responses from before the restore are not repeated as if they still held", () => {
  const old = new Cluster();
  old.result(old.client().call("queue.push", { name: "q", value: "v" }));
  const retry = (client: Client) =>
    [
      client.call("lock.acquire", { name: "a", ttlMs: TTL_MS }, { idempotencyKey: "a" }),
      client.call("queue.claim", { name: "q", ttlMs: TTL_MS }, { idempotencyKey: "b" }),
      client.call("lease.grant", { ttlMs: TTL_MS }, { idempotencyKey: "c" }),
    ] as const;
  for (const call of retry(old.client())) expect(old.code(call)).toBe("ok");
  const file = saved(old.machines[0]!.snapshot(), old.loop.wallMs());
  const s = new RestoredCluster(restoredFrom(file), file.wallMs + 1_000, [0]).elect();
  const [lock, claim, grant] = retry(new Client(s.replicas[0]!));
  expect([s.code(lock), s.result(claim).items]).toEqual(["NOT_HELD", []]);
  const { lease, remainingMs } = s.result(grant);
  expect(remainingMs).toBe(0);
  expect(s.result(s.call("lease.get", { lease }))).toMatchObject({ isRestored: true });
  let statuses: unknown;
  new Client(s.replicas[0]!).connection.leaseStatuses([lease], found => {
    statuses = found;
  });
  s.loop.advance(100);
  expect(statuses).toEqual([
    { lease, ended: { reason: "expired" }, remainingMs: expect.any(Number) },
  ]);
});

test("an exact copy keeps its leases", () => {
  const { s, lease, held } = restored({ quietMs: 0, keepsLeases: true });
  expect(s.code(s.call("lease.keepalive", { lease }))).toBe("ok");
  expect(s.code(s.call("lock.check", { key: held.key }))).toBe("ok");
});
