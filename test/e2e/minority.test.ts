/**
 * One of three nodes alone: the others are paused, later killed. It leads when that happens, so it
 * appends a write to its log that no other node ever has. The test checks its responses, and what
 * is left of that write after it has rejoined.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Cluster, type Node } from "./harness/cluster.js";

let cluster: Cluster;
let leader: Node;
let others: Node[];
let lease: unknown;

beforeAll(async () => {
  cluster = await Cluster.start();
  leader = await cluster.leader();
  await leader.post("/v1/kv/put", { key: "before", value: "acknowledged" });
  lease = (await leader.post("/v1/lease/grant", { ttlMs: 60_000 })).body.lease;
});
afterAll(() => cluster.close());

const put = (node: Node, key: string) => node.post("/v1/kv/put", { key, value: `value of ${key}` });

async function get(node: Node, key: string, consistency: string): Promise<number> {
  const { status } = await node.post("/v1/kv/get", { key, consistency });
  return status;
}

/** Whether a log segment on the node's disk contains `text`. */
function hasOnDisk(node: Node, text: string): boolean {
  return readdirSync(node.dataDirectory)
    .filter(name => name.startsWith("segment-"))
    .some(name => readFileSync(join(node.dataDirectory, name)).includes(text));
}

async function healthOf(node: Node): Promise<number> {
  const response = await fetch(`${node.url}/health`);
  await response.arrayBuffer();
  return response.status;
}

/**
 * Pauses the followers, and returns the leader's responses. On a busy machine, the leader can step
 * down before the write reaches its log. The cluster is then made whole for another attempt.
 */
async function askLoneLeader() {
  leader = await cluster.leader();
  others = cluster.others(leader);
  for (const node of others) node.signal("SIGSTOP");
  const answers = await Promise.all([
    put(leader, "tail"),
    leader.post("/v1/lease/keepalive", { lease }),
    leader.post("/v1/lock/acquire", { name: "alone", ttlMs: 5_000 }),
    leader.post("/v1/kv/get", { key: "before" }),
  ]);
  if (hasOnDisk(leader, "value of tail")) return answers;
  for (const node of others) node.signal("SIGCONT");
  await cluster.ready();
  return null;
}

test("alone it acknowledges no write and no keep-alive, and serves no linearizable read", async () => {
  const answers = await cluster.until("a write in the log of the leader alone", askLoneLeader);
  expect(answers.map(({ status }) => status)).toEqual([
    expect.toBeOneOf([503, 504]),
    503,
    expect.toBeOneOf([503, 504]),
    503,
  ]);
  await cluster.until(
    "it to have stepped down",
    async () => (await leader.status()).leader === undefined,
  );
  // Later ones are refused at once.
  const [late, health, read] = await Promise.all([
    put(leader, "late"),
    healthOf(leader),
    get(leader, "before", "linearizable"),
  ]);
  expect(late.body.error).toMatchObject({ outcome: "not-applied", retryable: true });
  expect([health, read]).toEqual([503, 503]);
});

test("alone it still serves serializable reads", async () => {
  expect(await get(leader, "before", "serializable")).toBe(200);
  expect(await get(leader, "tail", "serializable")).toBe(404);
});

test("after it rejoins, its uncommitted entries are gone", async () => {
  // Data in the sockets of the paused ones must not reach them: they are restarted.
  for (const node of others) await node.kill();
  leader.signal("SIGSTOP");
  for (const node of others) node.start();
  await Promise.all(
    others.map(node => cluster.until(`${node.name} to be ready`, () => node.ready())),
  );
  const next = await cluster.leader(others);
  expect((await put(next, "after")).status).toBe(200);
  leader.signal("SIGCONT");
  await cluster.until("the former leader to be ready", () => leader.ready());
  for (const node of cluster.nodes) {
    expect(await get(node, "before", "linearizable")).toBe(200);
    expect(await get(node, "after", "linearizable")).toBe(200);
    expect(await get(node, "tail", "linearizable")).toBe(404);
    expect(await get(node, "late", "linearizable")).toBe(404);
  }
  const { status } = await leader.post("/v1/lease/keepalive", { lease });
  expect(status).toBe(200);
});
