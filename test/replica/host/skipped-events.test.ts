/** What a node skips when it installs a snapshot, its clients hear all the same. */
import { expect, it } from "vitest";
import { Cluster } from "../cluster.js";

const TTL = 3_600_000;

/** Node 2 gets a snapshot in place of the entries that it has missed. */
function jump(s: Cluster): void {
  s.log(1).host.snapshotWanted();
  s.loop.runUntil(() => s.log(1).snapshots.some(({ done }) => done), 30_000);
  s.log(2).jump(s.log(1));
  s.loop.advance(1_000);
}

it.each([true, false])("a holder is asked to release (its node is behind: %s)", isBehind => {
  const s = new Cluster(3);
  const holder = s.client(2);
  const { lease } = s.result(holder.call("lease.grant", { ttlMs: TTL }));
  for (const name of ["a", "b"]) s.result(holder.call("lock.acquire", { name, lease }));
  s.result(s.client(1).call("lock.yield", { name: "b", graceMs: TTL, by: "first" }));
  s.loop.settle();
  s.log(2).lagging = isBehind;
  s.result(s.client(1).call("lock.yield", { name: "a", graceMs: 60_000, by: "ops", why: "stuck" }));
  if (isBehind) jump(s);
  s.loop.settle();
  expect(holder.of("yield")).toMatchObject([
    { name: "b", by: "first" },
    { name: "a", lease, by: "ops", why: "stuck" },
  ]);
  expect(holder.of("yield")[1]?.graceMs).toBeGreaterThan(20_000);
});

it.each([
  [true, "overdue"],
  [false, "overdue"],
  [true, "deleted"],
  [false, "deleted"],
])("a worker hears that it has lost an item (its node is behind: %s; %s)", (isBehind, reason) => {
  const s = new Cluster(3);
  const ops = s.client(1);
  s.result(ops.call("queue.push", { name: "q", value: "job" }));
  s.result(ops.call("queue.configure", { name: "q", maxRunMs: 5_000, retryMs: 0 }));
  const worker = s.client(2);
  const { lease } = s.result(worker.call("lease.grant", { ttlMs: TTL }));
  const [item] = s.result(worker.call("queue.claim", { name: "q", lease })).items;
  s.loop.settle();
  s.log(2).lagging = isBehind;
  if (reason === "overdue") s.loop.advance(6_000);
  else s.result(ops.call("queue.purge", { name: "q" }));
  if (isBehind) jump(s);
  s.loop.settle();
  expect(worker.of("itemLost")).toMatchObject([{ lease, name: "q", token: item?.token, reason }]);
});
