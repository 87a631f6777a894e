/**
 * Real nodes with small heaps, and a state that takes far more of a heap than it counts: writes are
 * refused before a process runs out of memory.
 */
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster, type Node } from "./harness/cluster.js";

const MIB = 1024 * 1024;
const VALUE = "v".repeat(100_000);
const LEASES = 27_000;

let values = 0;
const nextValue = (): string => (1_296 + values++).toString(36);

let cluster: Cluster;
beforeAll(async () => {
  const env = () => ({ NODE_OPTIONS: "--max-old-space-size=72" });
  cluster = await Cluster.start(3, [], { env });
});
afterAll(() => cluster.close());

/** The error's code, or "ok". A busy node may refuse for now, and is asked again. */
const post = (path: string, body: object): Promise<string> =>
  cluster.until(`an answer to ${path}`, async () => {
    const { status, body: result } = await (cluster.nodes[0] as Node).post(`/v1/${path}`, body);
    if (status === 503 || status === 504) return undefined;
    const { code = "ok" } = (result.error ?? {}) as { readonly code?: string };
    return code;
  });

/** The limit on the state, in MiB. */
async function limit(): Promise<number> {
  const metrics = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text();
  return Number(/^holdfast_budget_limit\{budget="state"\} (\d+)/m.exec(metrics)?.[1]) / MIB;
}

test("the limit on the state follows what the state takes of the heap", async () => {
  const estimated = await limit();
  expect(estimated).toBeGreaterThan(20);
  // Many short labels need about twice the heap that they count.
  const clients = cluster.endpoints.map(one => connect(one, { timeoutMs: 60_000, quiet: true }));
  const leases: string[] = [];
  // The limit may fall before all leases are granted, depending on when V8 collects.
  let isFull = false;
  const grant = async (client: Client): Promise<void> => {
    const labels = Object.fromEntries([..."abcdefghijklmnop"].map(name => [name, nextValue()]));
    try {
      leases.push((await client.call("lease.grant", { ttlMs: 3_600_000, labels })).lease);
    } catch (error) {
      expect(error).toMatchObject({ code: "STATE_FULL" });
      isFull = true;
    }
  };
  expect(await post("kv/put", { key: "same", value: VALUE })).toBe("ok");
  while (leases.length < LEASES && !isFull)
    await Promise.all(clients.flatMap(client => Array.from({ length: 100 }, () => grant(client))));
  // Overwriting a key adds nothing to the state, and makes V8 collect.
  await cluster.until("a lower limit", async () => {
    expect(await post("kv/put", { key: "same", value: VALUE })).toBe("ok");
    return (await limit()) < 0.8 * estimated;
  });
  for (let keys = 0, code = "ok"; code !== "STATE_FULL"; keys++) {
    expect(code).toBe("ok");
    code = await post("kv/put", { key: `more/${keys}`, value: VALUE });
  }
  expect(await post("lock/acquire", { name: "other", ttlMs: 5_000 })).toBe("ok");
  for (let at = 0; at < 4_000; at += 200)
    await Promise.all(leases.slice(at, at + 200).map(lease => clients[0]?.leases.revoke(lease)));
  await Promise.all(clients.map(client => client.close()));
  await cluster.until(
    "room for more",
    async () => (await post("kv/put", { key: "more", value: VALUE })) === "ok",
  );
  expect(cluster.nodes.map(({ running }) => running)).toEqual([true, true, true]);
});
