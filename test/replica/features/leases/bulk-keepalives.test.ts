/** Floods of keep-alives stay within the memory budget, and do not fail those of other clients. */
import { expect, test } from "vitest";
import { FairCalls } from "../../../../src/api/overload/calls.js";
import { BulkQueue, type BulkRequest } from "../../../../src/replica/features/leases/bulk-queue.js";
import type { ReplicaLimits } from "../../../../src/replica/index.js";
import { ClientSource } from "../../../../src/transport/fairness/source.js";
import { Account } from "../../../../src/transport/memory/account.js";
import { MemoryBudget } from "../../../../src/transport/memory/budget.js";
import { Cluster } from "../../cluster.js";

const MIB = 1024 * 1024;

function withLease(nodes: number, limits: Partial<ReplicaLimits> = {}) {
  const s = new Cluster(nodes, limits);
  const { lease } = s.result(s.client().call("lease.grant", { ttlMs: 60_000 }));
  /** Sends keep-alives that each name the lease `size` times, as one client of the last node. */
  const send = (count: number, size: number, account = new Account()) => {
    const [client, leases] = [s.client(nodes), Array(size).fill(lease)];
    return Array.from({ length: count }, () =>
      client.call("lease.keepalive", { leases }, { account }),
    );
  };
  return { s, lease, send };
}

test("a flood that fills the queue gives way to another client, which is answered early", () => {
  const { s, send } = withLease(1, { maxPendingKeepAlives: 80_000, heapBytes: 64 * MIB });
  const flood = send(9, 10_000);
  const healthy = [...send(1, 500), ...send(1, 1)];
  expect(healthy.map(one => s.code(one))).toEqual(["ok", "ok"]);
  expect(flood[7]?.outcome).toBeNull();
  expect(flood.map(one => s.code(one))).toEqual([
    "UNAVAILABLE",
    ...Array(7).fill("ok"),
    "OVERLOADED",
  ]);
});

test("a small request overtakes the large requests of many clients", () => {
  const { s, send } = withLease(1);
  const log = s.log(1);
  log.heldConfirmations = [];
  const confirmRound = () => {
    for (const confirm of log.heldConfirmations?.splice(0) ?? []) confirm();
    s.loop.advance(100);
  };
  const flood = Array.from({ length: 12 }, () => send(1, 10_000)).flat();
  s.loop.advance(100);
  const [healthy] = send(1, 11);
  s.loop.advance(10);
  confirmRound();
  confirmRound();
  expect(healthy?.outcome?.ok).toBe(true);
  expect(flood.at(-1)?.outcome).toBeNull();
});

test("a steady stream of smaller requests does not starve a large request", () => {
  const queue = new BulkQueue<BulkRequest>(() => {});
  const push = (size: number) => queue.push({ size, account: new Account(), answered: false });
  const sizes: number[] = [];
  push(10_000);
  for (let turn = 0; turn < 3; turn++) {
    for (let n = 0; n < 10; n++) push(100);
    sizes.push(...queue.take(100).map(({ size }) => size));
  }
  expect(sizes).toContain(10_000);
});

test.each([1, 2])("another client's notices do not prevent a renewal on node %i", node => {
  const s = new Cluster(node);
  s.loop.advance(3_000);
  const client = s.client();
  const withBreaks = (prefix: string, count: number) => {
    const { lease } = s.result(client.call("lease.grant", { ttlMs: 60_000 }));
    const names = Array.from({ length: count }, (_, n) => `${prefix}/${n}`);
    for (const name of names) {
      const { key } = s.result(client.call("lock.acquire", { name, lease })) as { key: string };
      s.client().call("lock.break", { key, why: "x".repeat(200) });
    }
    s.loop.advance(100);
    return lease;
  };
  const [noisy, healthy] = [withBreaks("noisy", 40), withBreaks("healthy", 41)];
  const send = (lease: string, size: number) =>
    s
      .client(node)
      .call("lease.keepalive", { leases: Array(size).fill(lease) }, { account: new Account() });
  // The notices of each request fit in a reply, but those of two requests do not.
  const calls = [send(noisy, 200), send(noisy, 200), send(healthy, 201)];
  const renewed = s
    .results(...calls)
    .map(result => ("leases" in result ? result.leases : []))
    .map(leases => leases.filter(one => one.ttlMs === 60_000 && one.deadlines?.length).length);
  expect(renewed).toEqual([200, 200, 201]);
});

test("a slow leader is sent only a part of a flood, and the rest is dropped with its client", () => {
  const { s, send } = withLease(1);
  const account = new Account();
  s.log(1).heldConfirmations = [];
  const flood = send(6, 10_000, account);
  s.loop.advance(100);
  account.close();
  s.loop.advance(100);
  expect(flood.map(({ outcome }) => outcome === null)).toEqual([
    true,
    true,
    true,
    false,
    false,
    false,
  ]);
});

test("without a leader, the keep-alives of a client that has gone are dropped", () => {
  const { s, send } = withLease(2);
  const account = new Account();
  s.logs.depose();
  const [gone, healthy] = [[...send(1, 1, account), ...send(1, 100, account)], send(1, 100)];
  account.close();
  s.loop.advance(100);
  expect(gone.map(({ outcome }) => outcome?.ok)).toEqual([false, false]);
  s.logs.elect(s.log(1));
  s.results(...healthy);
});

test("keep-alives for a new leader do not wait for those that a frozen leader has not answered", () => {
  const { s, send } = withLease(2);
  s.log(1).heldConfirmations = [];
  send(3, 10_000);
  s.loop.advance(100);
  s.logs.isolate(s.log(1));
  s.logs.elect(s.log(2));
  const [next] = send(1, 100);
  s.loop.advance(200);
  expect(next?.outcome?.ok).toBe(true);
});

test("keep-alives that a frozen leader has not answered are sent to the new leader at once", () => {
  const { s, send } = withLease(3);
  s.log(1).heldConfirmations = [];
  const waiting = [...send(1, 1), ...send(1, 100)];
  s.loop.advance(100);
  s.logs.isolate(s.log(1));
  s.logs.elect(s.log(2));
  s.loop.advance(50);
  expect(waiting.map(({ outcome }) => outcome?.ok)).toEqual([true, true]);
});

test("a client whose undelivered deadline notices exceed the memory budget is evicted", () => {
  const { s, lease } = withLease(1);
  const client = s.client();
  const names = Array.from({ length: 10 }, (_, n) => `lock/${n}`);
  s.results(...names.map(name => client.call("lock.configure", { name, maxHoldMs: 60_000 })));
  s.results(...names.map(name => client.call("lock.acquire", { name, lease })));
  const budget = new MemoryBudget({ sizeBytes: () => MIB / 4 });
  const calls = new FairCalls({ clock: s.loop });
  const send = (count: number) => {
    const source = new ClientSource({
      address: "",
      connection: {},
      account: budget.open("", false),
    });
    const { connection } = s.client();
    const results: boolean[] = [];
    for (let n = 0; n < count; n++)
      calls.call(source, connection, "lease.keepalive", { lease }, {}, ({ ok }) =>
        results.push(ok),
      );
    return { account: source.account, results };
  };
  const [healthy, flood] = [send(2), send(150)];
  s.loop.advance(100);
  expect([healthy.results, healthy.account.isEvicted]).toEqual([[true, true], false]);
  expect([flood.account.isEvicted, flood.results.length]).toEqual([true, 150]);
  expect(flood.results.filter(ok => ok).length).toBeLessThan(100);
  expect(budget.usedBytes).toBe(0);
});
