/** Error messages name the wrong value, and have no gaps. */
import { expect, it } from "vitest";
import { Cluster } from "../cluster.js";

it("a lock of other settings is reported as what it is", () => {
  const s = new Cluster();
  const client = s.client();
  const acquire = (name: string, more: object) => {
    const asked = client.call("lock.acquire", { name, ttlMs: 10_000, ...more });
    s.code(asked);
    return asked.outcome;
  };
  acquire("pool", { permits: 3 });
  acquire("doc", {});
  const messages = [
    acquire("pool", { permits: 2 }),
    acquire("pool", {}),
    acquire("doc", { permits: 2 }),
  ];
  expect(messages).toMatchObject([
    {
      failure: {
        code: "RULE_MISMATCH",
        message: "pool is a semaphore with 3 permits; request it with the same settings",
      },
    },
    {
      failure: { message: "pool is a semaphore with 3 permits; request it with the same settings" },
    },
    { failure: { message: "doc is a lock, not a semaphore; request it with the same settings" } },
  ]);
});

it("a waiting request that is released is reported as such, with how to leave the queue", () => {
  const s = new Cluster();
  const client = s.client();
  s.result(client.call("lock.acquire", { name: "a", ttlMs: 10_000 }));
  client.call("lock.acquire", { name: "a", ttlMs: 10_000, waitMs: -1 });
  const waiters = () => s.result(client.call("lock.inspect", { name: "a" })).waiters;
  s.loop.runUntil(() => waiters().length === 1, 5_000);
  const [{ key = "" } = {}] = waiters();
  const released = client.call("lock.release", { key });
  expect(s.code(released)).toBe("NO_SUCH_GRANT");
  expect(released.outcome).toMatchObject({
    failure: { message: expect.stringMatching(/still waiting .* revoke the lease/) },
  });
});

it("a refused transaction that would write a key twice names it", () => {
  const s = new Cluster();
  const put = { put: { key: "a", value: "1" } };
  const txn = s.client().call("kv.txn", { success: [put, put] });
  expect(s.code(txn)).toBe("INVALID_PARAMETER");
  expect(txn.outcome).toMatchObject({
    failure: { message: expect.stringMatching(/write a twice; .* finalize the upgrade/) },
  });
});

it("a full state is reported with the limit that it has reached", () => {
  const s = new Cluster(1, {}, { maxLeases: 1, maxEntangledEntries: 2 });
  const client = s.client();
  const { lease } = s.result(client.call("lease.grant", { ttlMs: 10_000 }));
  const second = client.call("lease.grant", { ttlMs: 10_000 });
  s.result(client.call("lock.acquire", { name: "a", lease }));
  const many = client.call("lock.acquire", { names: ["a", "b", "c"], lease, waitMs: -1 });
  expect([s.code(second), s.code(many)]).toEqual(["STATE_FULL", "STATE_FULL"]);
  const says = [second, many].map(({ outcome }) =>
    outcome?.ok === false ? outcome.failure : null,
  );
  expect(says).toMatchObject([
    { message: expect.stringContaining("its limit of 1 leases"), details: { limit: 1 } },
    { message: expect.stringContaining("its limit of 2 lock requests"), details: { limit: 2 } },
  ]);
});

it("a holder's progress may have 1,024 bytes, and no more", () => {
  const s = new Cluster();
  const client = s.client();
  const held = s.result(client.call("lock.acquire", { name: "a", ttlMs: 10_000 }));
  const key = "key" in held ? held.key : "";
  expect(s.code(client.call("lock.annotate", { key, progress: "x".repeat(1024) }))).toBe("ok");
  const longer = client.call("lock.annotate", { key, progress: "x".repeat(1025) });
  expect(s.code(longer)).toBe("INVALID_PARAMETER");
});

it("a lock in its lock delay is reported as such, and not as held by a lease without a name", () => {
  const s = new Cluster();
  const client = s.client();
  s.result(client.call("lock.configure", { name: "disk", lockDelayMs: 20_000 }));
  s.result(s.client().call("lock.acquire", { name: "disk", ttlMs: 1_000, owner: "backup" }));
  s.loop.advance(5_000);
  const asked = client.call("lock.acquire", { name: "disk", ttlMs: 1_000 });
  expect(s.code(asked)).toBe("LOCK_HELD");
  const failure = asked.outcome?.ok === false ? asked.outcome.failure : null;
  expect(failure?.message).toMatch(
    /^disk is in lock-delay for another \d+ s because backup's lease expired;/,
  );
  const { holders } = failure?.details ?? {};
  const [holder] = holders as readonly object[];
  expect(holder).toMatchObject({ owner: "backup", shutForMs: expect.any(Number) });
  expect(holder).not.toHaveProperty("lease");
});

it("a command that cannot be encoded fails alone, and the node serves others", () => {
  const s = new Cluster();
  const client = s.client();
  // Schemas refuse such a number over HTTP and WebSocket.
  const compare = [{ key: "a", target: "version", op: "=", to: -1 } as const];
  const refused = client.call("kv.txn", { compare, success: [{ put: { key: "a", value: "1" } }] });
  expect(s.code(refused)).toBe("INTERNAL");
  expect(s.code(client.call("kv.put", { key: "a", value: "2" }))).toBe("ok");
});

it("a transaction with too many steps in all branches is refused without a log entry", () => {
  const s = new Cluster();
  const client = s.client();
  const { appliedIndex } = s.replicas[0]!.coordinator.status();
  const puts = Array.from({ length: 100 }, (_, i) => ({ put: { key: `${i}`, value: "" } }));
  const nested = { txn: { success: puts, failure: puts } };
  const refused = client.call("kv.txn", { success: Array.from({ length: 50 }, () => nested) });
  expect(s.code(refused)).toBe("INVALID_PARAMETER");
  expect(s.replicas[0]!.coordinator.status().appliedIndex).toBe(appliedIndex);
});

it("a key that ends in the name of a run is rejected with advice that works", () => {
  const s = new Cluster();
  const client = s.client();
  const run = { job: "report", slot: 1_700_000_000_000, ttlMs: 10_000 };
  const { name } = s.result(client.call("slot.claim", run));
  const put = client.call("kv.put", { key: `results/${name}`, value: "" });
  expect(s.code(put)).toBe("RESERVED_NAME");
  expect(put.outcome).toMatchObject({
    failure: { message: expect.stringContaining("add a suffix such as .data") },
  });
  expect(s.code(client.call("kv.put", { key: `results/${name}.data`, value: "" }))).toBe("ok");
});
