/**
 * A restored cluster confirms nothing to the holder of a lease from before the restore. The control
 * for each call is an exact copy of the same backup, in which the leases stay valid.
 */
import { OPERATION_KINDS } from "holdfast-protocol";
import { describe, expect, test } from "vitest";
import { restoreEntry } from "../../../../src/server/offline/restore-entry.js";
import { Cluster } from "../../cluster.js";
import { fieldsOf, operationOf, pathsTo } from "./fields.js";
import { BACKUP, type Call, RestoredHoldings, TTL_MS } from "./holdings.js";
import { OTHERS, REJECTED, RELEASING, rowsOf } from "./old-calls.js";

const { lease, locks, runs, contested, waiter, claim, storedCalls } = BACKUP;
const exactCopy = () => new RestoredHoldings({ keepsLeases: true });

const rejected = REJECTED.flatMap(([response, calls]) =>
  rowsOf(calls).map(call => [...call, response] as const),
);
const unaffected = [...rowsOf(RELEASING), ...rowsOf(OTHERS)];

/** These calls succeed, and their responses say that the lease or its membership has ended. */
const REPORTING = [
  ["lease.get", { lease }, { isRestored: true }],
  ["lease.keepalive", { leases: [lease] }, { leases: [{ ended: { reason: "expired" } }] }],
  ["partition.leave", { name: "set", lease }, { left: false }],
] as const;
const OBSERVE: Call = ["partition.observe", { name: "set", lease }];

test("every parameter that can name a lease, a grant or a claim has a case", () => {
  const grants = [...Object.values(locks), ...Object.values(runs), contested];
  const held = [lease, waiter, claim.token, ...grants.flatMap(({ key, token }) => [key, token])];
  const tried = [...rejected, ...unaffected, ...REPORTING, OBSERVE].flatMap(([operation, params]) =>
    pathsTo(params, value => held.includes(value as string)).map(path => `${operation} ${path}`),
  );
  // These keys belong to deduplication, sequences and permissions, and are never looked up.
  const namesNoKey = /dedupeKey$|(sequence.next |draw\.|role\.\w+ )key$/;
  const fields = fieldsOf("params", /(lease|token|key)s?$/i).filter(one => !namesNoKey.test(one));
  expect(fields).toContain("kv.txn failure.draw.item.token");
  expect(fields.filter(field => !tried.includes(field))).toEqual([]);
});

describe("with a lease from the backup", () => {
  test.each(rejected)("%s %j is rejected", (operation, params, response) => {
    const s = new RestoredHoldings();
    const { revision } = s.machines[0]!;
    expect(s.answer(operation, params)).toMatchObject(response);
    expect(s.machines[0]!.revision).toBe(revision);
    expect(exactCopy().answer(operation, params)).toMatchObject({ code: "ok" });
  });

  test.each(unaffected)("%s %j is answered as usual", (operation, params) => {
    const usual = exactCopy().answer(operation, params);
    expect(usual).toMatchObject({ code: operation === "lease.grant" ? "LEASE_EXISTS" : "ok" });
    expect(new RestoredHoldings().answer(operation, params)).toEqual(usual);
  });

  test.each(REPORTING)("%s %j reports the end", (operation, params, response) => {
    expect(new RestoredHoldings().do(operation, params)).toMatchObject(response);
    expect(exactCopy().do(operation, params)).not.toMatchObject(response);
  });

  test("a worker is told that it has left its partition set", () => {
    const joined = (s: RestoredHoldings) => {
      s.do(...OBSERVE);
      s.loop.advance(100);
      return s.client.of("share")[0]?.joined;
    };
    expect([joined(new RestoredHoldings()), joined(exactCopy())]).toEqual([false, true]);
  });

  test("a waiting request is not confirmed, even after it has been granted", () => {
    const codes = (s: RestoredHoldings) => {
      const wait = () => s.send("lock.wait", { key: waiter, waitMs: 1_000 });
      const early = wait();
      s.loop.advance(100);
      s.do("lock.release", { key: contested.key });
      expect(s.do("lock.inspect", { name: "contested" }).holders).toMatchObject([{ key: waiter }]);
      return [early, wait(), s.send("lock.check", { key: waiter })].map(one => s.code(one));
    };
    expect(codes(new RestoredHoldings())).toEqual(["LEASE_ENDED", "NOT_HELD", "NOT_HELD"]);
    expect(codes(exactCopy())).toEqual(["ok", "ok", "ok"]);
  });

  test("a waiter's private lease stays ended when a hand-over requeues the waiter", () => {
    const codes = [new RestoredHoldings(), exactCopy()].map(s => {
      s.do("lease.grant", { lease: "e", ttlMs: TTL_MS });
      s.do("kv.put", { key: "contested/e", value: "", lease: "e" });
      s.do("lock.release", { key: contested.key, toKey: "contested/e" });
      const [moved] = s.do("lock.inspect", { name: "contested" }).waiters;
      expect(moved.key).not.toBe(waiter);
      return s.code(s.send("lease.keepalive", { lease: moved.lease }));
    });
    expect(codes).toEqual(["LEASE_ENDED", "ok"]);
  });

  test("a keep-alive that waits for the leader's confirmation does not delay the expiry", () => {
    const exists = [new RestoredHoldings(), exactCopy()].map(s => {
      s.loop.advance(TTL_MS - 200);
      s.logs.logs[0]!.heldConfirmations = [];
      s.send("lease.keepalive", { lease });
      s.loop.advance(600);
      return s.machines[0]!.state.leases.has(lease);
    });
    expect(exists).toEqual([false, true]);
  });

  test("a client that connects is told that the lease has expired", () => {
    const ends = [new RestoredHoldings(), exactCopy()].map(s => {
      let ended: unknown = "no answer";
      s.client.connection.leaseStatuses([lease], statuses => {
        ended = statuses?.[0]?.ended;
      });
      s.loop.advance(100);
      return ended;
    });
    expect(ends).toEqual([{ reason: "expired" }, undefined]);
  });

  test.each([1, 3])("a new lease is renewed in the same call, with %i nodes", nodes => {
    const s = new RestoredHoldings({}, nodes);
    const leases = [lease, s.do("lease.grant", { ttlMs: TTL_MS }).lease];
    expect(s.do("lease.keepalive", { leases })).toMatchObject({
      leases: [{ ended: { reason: "expired" } }, { ttlMs: TTL_MS }],
    });
    const alone = s.send("lease.keepalive", { lease });
    expect(s.code(alone)).toBe("LEASE_ENDED");
    expect(alone.outcome).toMatchObject({
      failure: { message: expect.stringContaining("restored") },
    });
  });

  test("the lease's ID can be used again after a revocation", () => {
    const s = new RestoredHoldings();
    s.do("lease.revoke", { lease });
    s.do("lease.grant", { lease, ttlMs: TTL_MS });
    expect(s.do("lease.keepalive", { lease })).toMatchObject({ ttlMs: TTL_MS });
  });
});

describe("a response that is stored in the backup", () => {
  test("has a case for every write that promises a remaining time", () => {
    const promising = fieldsOf("result", /^remainingMs$/)
      .map(operationOf)
      .filter(operation => OPERATION_KINDS[operation] === "write");
    const stored = ["lease.keepalive", ...storedCalls.map(([operation]) => operation)];
    expect(new Set(promising)).toEqual(new Set(stored));
  });

  const RESPONSES: Record<string, object> = {
    "lease.grant": { code: "ok", remainingMs: 0 },
    "queue.claim": { code: "ok", items: [] },
    "queue.extend": { code: "LEASE_ENDED" },
  };

  test.each(storedCalls.map(call => [call] as const))("is not repeated for %j", call => {
    const response = RESPONSES[call[0]] ?? { code: "NOT_HELD" };
    expect(new RestoredHoldings().answer(...call)).toMatchObject(response);
    const repeated = exactCopy().do(...call);
    expect(repeated.remainingMs).toBeGreaterThan(0);
    expect(repeated.token ?? repeated.items?.[0].token ?? 0).toBeLessThan(1_000);
  });
});

test("locks and keys last for the TTL, however often the client tries to renew it", () => {
  const s = new RestoredHoldings();
  const exists = (key: string) => s.code(s.call("kv.get", { key })) === "ok";
  const tryFor = (forMs: number) => {
    for (let ms = 0; ms < forMs; ms += 1_000) {
      s.call("lease.keepalive", { lease });
      s.loop.advance(1_000);
    }
  };
  tryFor(TTL_MS - 2_000);
  expect(s.code(s.call("lock.acquire", { name: "contested", ttlMs: 5_000 }))).toBe("LOCK_HELD");
  tryFor(4_000);
  expect(s.result(s.call("lease.get", { lease }))).toMatchObject({ ended: { reason: "expired" } });
  expect(exists("cached")).toBe(true);
  tryFor(TTL_MS);
  expect(exists("cached")).toBe(false);
  expect(s.code(s.call("lock.acquire", { name: "contested", ttlMs: 5_000 }))).toBe("ok");
});

test("workers in the backup do not reject another partition count, but live workers do", () => {
  const s = new RestoredHoldings({ quietMs: 5_000 });
  const join = (count: number) => {
    const { lease } = s.result(s.call("lease.grant", { ttlMs: TTL_MS }));
    return s.code(s.call("partition.join", { name: "set", count, lease }));
  };
  expect([join(12), join(12), join(8)]).toEqual(["ok", "ok", "COUNT_MISMATCH"]);
});

test("a partition that was requested after the restore still rejects another count", () => {
  const s = new RestoredHoldings({ quietMs: 5_000 });
  const { lease } = s.result(s.call("lease.grant", { ttlMs: TTL_MS }));
  s.call("lock.acquire", { name: "set/3", lease, waitMs: -1 });
  s.loop.advance(100);
  expect(s.code(s.call("partition.join", { name: "set", count: 12, lease }))).toBe(
    "COUNT_MISMATCH",
  );
});

test.each([1_000, 0.75 * TTL_MS])("after %i ms, the diagnosis explains who blocks the lock", ms => {
  const s = new RestoredHoldings();
  s.loop.advance(ms);
  const listed = s
    .result(s.call("diagnosis.list", {}))
    .findings.find(({ name }) => name === "contested");
  const { answer } = s.result(s.call("diagnosis.explain", { name: "contested" }));
  for (const text of [listed?.cause, answer]) expect(text).toContain("from before the restore");
});

test("an old holder that blocks a waiter needs attention only after the quiet time", () => {
  const s = new Cluster();
  const acquire = () => s.client().call("lock.acquire", { name: "a", ttlMs: 70_000, waitMs: -1 });
  s.result(acquire());
  s.log(1).append(restoreEntry({ quietMs: 50_000, wallMs: s.loop.wallMs() }), null);
  acquire();
  const severities = [5_000, 40_000, 10_000].map(ms => {
    s.loop.advance(ms);
    const { findings } = s.result(s.client().call("diagnosis.list", {}));
    return findings.find(({ name }) => name === "a")?.severity;
  });
  expect(severities).toEqual([undefined, "notice", "warning"]);
});

test("a node that learns of a grant and the restore together does not confirm the grant", () => {
  const s = new Cluster(2);
  s.loop.advance(1_000);
  s.log(2).lagging = true;
  const held = s.result(s.client().call("lock.acquire", { name: "a", ttlMs: TTL_MS }));
  s.log(1).append(restoreEntry({ quietMs: 0, wallMs: s.loop.wallMs() }), null);
  s.loop.advance(100);
  const wait = s.client(2).call("lock.wait", { key: (held as { key: string }).key });
  s.loop.advance(100);
  s.log(2).lagging = false;
  s.log(2).catchUp();
  expect(s.code(wait)).toBe("NOT_HELD");
});
