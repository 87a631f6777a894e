/** The writes that wait while a client asks its other endpoints for their cluster. */
import { afterEach, expect, test } from "vitest";
import { Cluster, type FakeNode, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

/** Connects to the first of three nodes. The second reports `clusterId`; the third is silent. */
async function connected(clusterId: string) {
  cluster = new Cluster(3);
  const [own, other, silent] = cluster.nodes as [FakeNode, FakeNode, FakeNode];
  own.welcome = { linkedUrls: [] };
  other.welcome = { clusterId };
  silent.isDeaf = true;
  cluster.scripts["auth.whoami"] = request => request.ok({});
  cluster.scripts["kv.put"] = request => request.ok({ key: "a", revision: 1, created: true });
  const client = cluster.connect({ preferredEndpoints: ["ws://node0:2379"] });
  await cluster.outcome(client.call("cluster.status", {}));
  return client;
}

const written = () => cluster.node.of("kv.put").map(({ params }) => params.value);

test("a write that times out while it waits is never sent", async () => {
  const { kv } = await connected("c1");
  const impatient = watchFate(kv.put("a", "1", { timeoutMs: 100 }));
  watchFate(kv.put("a", "2"));
  await cluster.advance(600);
  expect(impatient.error).toMatchObject({ outcome: "not-applied" });
  expect(written()).toEqual(["2"]);
});

test("a write that waits across a reconnect is sent once", async () => {
  const { kv } = await connected("c1");
  watchFate(kv.put("a", "1"));
  await cluster.advance(100);
  for (const node of cluster.nodes.slice(1)) node.isDown = true;
  cluster.node.connection.cut();
  await cluster.advance(3000);
  expect(written()).toEqual(["1"]);
});

test("a silent address delays the error for only half a second", async () => {
  const { kv } = await connected("c2");
  const write = watchFate(kv.put("a", "1"));
  await cluster.advance(600);
  expect(write.error).toMatchObject({ code: "SEPARATE_CLUSTERS" });
  expect(written()).toEqual([]);
});

test("a write fails even if the node rejects the check for a leader", async () => {
  const { kv } = await connected("c2");
  cluster.scripts["auth.whoami"] = request => request.fail("PERMISSION_DENIED");
  const write = watchFate(kv.put("a", "1"));
  await cluster.advance(600);
  expect(write.error).toMatchObject({ code: "SEPARATE_CLUSTERS" });
});
