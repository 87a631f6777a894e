/** The conformance scenarios cover the check of a token. These cases need exact timing. */
import { afterEach, expect, test } from "vitest";
import { Cluster, type Script, watchFate } from "./cluster.js";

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

/** Connects to a node that accepts writes only with the token `tokens.valid`. */
function writing() {
  cluster = new Cluster();
  const tokens = { valid: "t1", file: "t1" };
  const answer: Script = request => {
    const hello = cluster.node.hellos[cluster.node.connections.indexOf(request.connection)];
    if (hello?.["token"] === tokens.valid) request.ok({ revision: 1 });
    else request.fail("NOT_AUTHENTICATED");
  };
  cluster.scripts["kv.put"] = answer;
  cluster.scripts["auth.status"] = answer;
  return { tokens, client: cluster.connect({ token: async () => tokens.file, timeoutMs: 60_000 }) };
}

/** Rotates the token with a delay of 300 ms, and expects a write to succeed soon afterwards. */
async function expectShortStall({ client, tokens }: ReturnType<typeof writing>): Promise<void> {
  tokens.valid += "+";
  const write = watchFate(client.kv.put("a", "1"));
  await cluster.advance(300);
  tokens.file = tokens.valid;
  await cluster.advance(1000);
  expect(write.value).toMatchObject({ revision: 1 });
}

test("a late token stalls writes only briefly, at every rotation", async () => {
  const writer = writing();
  await cluster.outcome(writer.client.kv.put("a", "0"));
  for (let rotation = 0; rotation < 4; rotation++) {
    await expectShortStall(writer);
    await cluster.advance(20_000);
  }
});

test("a client whose token stays invalid reconnects about every 5 s", async () => {
  const { client, tokens } = writing();
  await cluster.outcome(client.kv.put("a", "0"));
  tokens.valid = "none";
  watchFate(client.kv.put("a", "1"));
  await cluster.advance(20_000);
  const before = cluster.node.hellos.length;
  await cluster.advance(30_000);
  expect(cluster.node.hellos.length - before).toBeOneOf([5, 6]);
});

test("a client that has only been denied a permission waits for a late token", async () => {
  const writer = writing();
  cluster.scripts["kv.get"] = request => request.fail("PERMISSION_DENIED");
  const read = cluster.outcome(writer.client.kv.get("a"));
  await expect(read).rejects.toMatchObject({ code: "PERMISSION_DENIED" });
  await expectShortStall(writer);
});

test("the first writes of a client keep their ids with retryAfterLogin", async () => {
  const { client, tokens } = writing();
  const answer = cluster.scripts["kv.put"];
  cluster.scripts["kv.put"] = () => {};
  for (const value of ["1", "2"]) watchFate(client.kv.put("a", value));
  await cluster.advance(10);
  const sent = [...cluster.node.of("kv.put")];
  if (answer !== undefined) cluster.scripts["kv.put"] = answer;
  tokens.file = tokens.valid = "t2";
  cluster.node.connection.send({ event: "features", features: ["retryAfterLogin"] });
  sent[0]?.fail("NOT_AUTHENTICATED");
  await cluster.advance(1000);
  expect(cluster.node.of("kv.put").map(({ id }) => id)).toEqual(
    [...sent, ...sent].map(({ id }) => id),
  );
});
