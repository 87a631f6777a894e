/** The conformance scenarios cover the check of a token. These cases need exact timing. */
import { afterEach, expect, test } from "vitest";
import { Cluster, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

async function rotating() {
  cluster = new Cluster();
  const client = cluster.connect({ token: async () => "t" });
  await cluster.outcome(client.lock("first").acquire());
  cluster.scripts["lock.acquire"] = () => {};
  return client;
}

test("many rejections share one check, and a rotation is not reported as an outage", async () => {
  const client = await rotating();
  for (const name of ["a", "b", "c"]) watchFate(client.lock(name).acquire());
  await cluster.advance(10);
  for (const request of cluster.node.of("lock.acquire").slice(1)) request.fail("NOT_AUTHENTICATED");
  await cluster.advance(10);
  expect([cluster.node.of("auth.status").length, client.state]).toEqual([1, "ready"]);
  expect(cluster.node.hellos).toHaveLength(1);
  cluster.node.last("auth.status").fail("NOT_AUTHENTICATED");
  await cluster.advance(300);
  expect(cluster.node.hellos).toHaveLength(2);
});

test("a rejection behind the failed check is not judged by the next token", async () => {
  const client = await rotating();
  watchFate(client.lock("a").acquire());
  watchFate(client.lock("b").acquire());
  await cluster.advance(10);
  const [, first, second] = cluster.node.of("lock.acquire");
  first?.fail("NOT_AUTHENTICATED");
  await cluster.advance(10);
  const error = { code: "NOT_AUTHENTICATED", message: "no", outcome: "not-applied" };
  const ids = [cluster.node.last("auth.status").id, second?.id];
  cluster.node.connection.send(...ids.map(id => ({ id, error })));
  await cluster.advance(300);
  expect([cluster.node.hellos.length, cluster.node.of("auth.status").length]).toEqual([2, 1]);
});
