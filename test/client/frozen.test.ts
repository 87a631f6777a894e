/** A client without work for a while, whose connection was dropped without a word: frozen, say. */
import { afterEach, expect, test } from "vitest";
import { Cluster, type FakeNode, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

async function connected() {
  cluster = new Cluster(2);
  cluster.scripts["kv.get"] = request => request.ok({ key: "a", value: "b" });
  const client = cluster.connect();
  await cluster.outcome(client.kv.get("a"));
  return { client, nodes: cluster.nodes as [FakeNode, FakeNode] };
}

test("gets its first answer within 2 s", async () => {
  const { client, nodes } = await connected();
  nodes[0].isDeaf = true;
  await cluster.advance(12_000);
  const fate = watchFate(client.kv.get("a"));
  await cluster.advance(2000);
  expect(fate.value).toMatchObject({ value: "b" });
});

test("keeps a connection that answers probes", async () => {
  const { client, nodes } = await connected();
  await cluster.advance(12_000);
  cluster.scripts["kv.get"] = request =>
    void cluster.loop.after(3000, () => request.ok({ key: "a", value: "late" }));
  const fates = [1, 2, 3].map(() => watchFate(client.kv.get("a")));
  await cluster.advance(3000);
  for (const { value } of fates) expect(value).toMatchObject({ value: "late" });
  expect(nodes[1].connections).toEqual([]);
});
