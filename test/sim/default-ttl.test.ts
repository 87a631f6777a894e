/** Real clients with default settings keep their locks while the cluster applies no command. */
import { expect, test } from "vitest";
import type { Held } from "../../clients/typescript/core/index.js";
import { SimClient } from "./client.js";
import { SimCluster } from "./cluster.js";
import { PLAIN } from "./defaults.js";

const DEFAULTS = { ttlMs: 15_000, marginMs: 3_000 };
const HOLDERS = 20;

async function withHolders() {
  // With this setting, even a small delete pauses its entry.
  const cluster = new SimCluster(1, { ...PLAIN, watchSliceEvents: 1, synchronousBytes: 0 });
  for (const node of cluster.nodes) node.start();
  await cluster.run(3_000);
  const admin = new SimClient(cluster, "admin", 1, DEFAULTS).client;
  const held: Held[] = [];
  for (let n = 0; n < HOLDERS; n++) {
    const lock = new SimClient(cluster, `holder${n}`, 1, DEFAULTS).client.lock(`lock${n}`);
    void lock.acquire().then(one => held.push(one));
    void admin.call("lock.acquire", { name: `large/${n}`, ttlMs: 60_000 });
    // The holders' keep-alives are spread evenly over their interval.
    await cluster.run(DEFAULTS.ttlMs / 3 / HOLDERS);
  }
  expect(held).toHaveLength(HOLDERS);
  const lost = () => held.filter(one => one.signal.aborted).map(({ key }) => key);
  return { cluster, admin, held, lost };
}

// The largest delete takes about 3 s.
test("a failover during a command of 5 s costs no holder its lock", async () => {
  const { cluster, admin, lost } = await withHolders();
  for (const node of cluster.nodes) node.pausesUntilMs = cluster.nowMs + 5_000;
  admin.call("kv.delete", { prefix: "large/", locks: true }).catch(() => {});
  await cluster.run(100);
  cluster.nodes.find(node => node.leads)?.crash(true);
  await cluster.run(20_000);
  expect(cluster.truth.counts["slices of paused entries"]).toBeGreaterThan(0);
  expect(lost()).toEqual([]);
});

test("a break during a disk stall of 20 s costs only the broken lock", async () => {
  const { cluster, admin, held, lost } = await withHolders();
  const { key } = held[0] as Held;
  const endMs = cluster.nowMs + 20_000;
  for (const { disk } of cluster.nodes) disk.slowDown(() => Math.max(1, endMs - cluster.nowMs));
  admin.call("lock.break", { key }).catch(() => {});
  await cluster.run(20_000);
  expect(lost()).toEqual([]);
  await cluster.run(DEFAULTS.ttlMs + 1_000);
  expect(lost()).toEqual([key]);
  expect(cluster.truth.locks.holds(key)).toBe(false);
});
