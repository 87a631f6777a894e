/** Real clients with default settings, while the leader fails during a large command. */
import { expect, test } from "vitest";
import type { Held } from "../../clients/typescript/core/index.js";
import { SimClient } from "./client.js";
import { SimCluster } from "./cluster.js";
import { PLAIN } from "./defaults.js";

const DEFAULTS = { ttlMs: 15_000, marginMs: 3_000 };
const HOLDERS = 20;

async function lostLocks(pauseMs: number): Promise<number> {
  // With this setting, even a small delete pauses its entry.
  const cluster = new SimCluster(1, { ...PLAIN, watchSliceEvents: 1 });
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
  for (const node of cluster.nodes) node.pausesUntilMs = cluster.nowMs + pauseMs;
  admin.call("kv.delete", { prefix: "large/" }).catch(() => {});
  await cluster.run(100);
  cluster.nodes.find(node => node.leads)?.crash(false);
  await cluster.run(DEFAULTS.ttlMs + pauseMs);
  expect(cluster.truth.counts["slices of paused entries"]).toBeGreaterThan(0);
  return HOLDERS - held.filter(one => !one.signal.aborted).length;
}

// The largest delete takes about 3 s.
test("a failover during a command of 5 s costs no holder its lock", async () => {
  expect(await lostLocks(5_000)).toBe(0);
});
