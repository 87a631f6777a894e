/** A token is exchanged in its file: what has ended with the former one goes on with the new one. */
import { afterEach, expect, test } from "vitest";
import type { Client } from "../../clients/typescript/core/index.js";
import { Cluster, type FakeRequest, type Script, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

const ended = {
  code: "NOT_AUTHENTICATED",
  message: "the credentials are no longer valid",
  retryable: false,
  outcome: "not-applied",
} as const;

/** A node that accepts one token, and a client that shows the one in `file`. */
function exchanging() {
  cluster = new Cluster();
  const tokens = { valid: "old", file: "old" };
  const answers: Partial<Record<string, Script>> = {
    ...cluster.scripts,
    "watch.start": request => request.ok({ revision: 10 }),
    "election.observe": request => {
      request.ok({ revision: 10 });
      if (request.params.from === undefined) request.event("observe", { revision: 10 });
    },
    "kv.range": request => request.ok({ records: [], revision: 10 }),
    "kv.get": request => request.ok({ key: "a", value: "b" }),
    "queue.claim": () => {},
    "lock.acquire": () => {},
  };
  for (const [op, answer] of Object.entries(answers))
    cluster.scripts[op as FakeRequest["op"]] = request => {
      const hello = cluster.node.hellos[cluster.node.connections.indexOf(request.connection)];
      if (hello?.["token"] === tokens.valid) answer?.(request);
      else request.fail("NOT_AUTHENTICATED");
    };
  const log: string[] = [];
  const logger = { warn: (line: string) => log.push(line) };
  return { client: cluster.connect({ token: async () => tokens.file, logger }), tokens, log };
}

/** Everything that lasts. */
async function lasting(client: Client) {
  const seen: string[] = [];
  const leaders = client.election("e").observe()[Symbol.asyncIterator]();
  const fates = [
    watchFate(
      (async () => {
        for await (const { key } of client.kv.watch({ prefix: "a/" })) seen.push(key);
      })(),
    ),
    watchFate(leaders.next().then(() => leaders.next())),
    watchFate(client.queue("jobs").work(() => {})),
    watchFate(client.lock("busy").acquire()),
  ];
  const map = await cluster.outcome(client.kv.live({ prefix: "a/" }));
  await cluster.settle();
  return { seen, fates, map };
}

/** What a node does when a token ends: streams get an event, waits an answer. */
function endOldToken(): void {
  for (const request of [...cluster.node.requests]) {
    if (request.op === "watch.start" || request.op === "election.observe")
      request.event("end", { error: ended });
    if (request.op === "queue.claim" || request.op === "lock.acquire")
      request.fail("NOT_AUTHENTICATED");
  }
}

for (const lateMs of [0, 4000])
  test(`watches, maps, observers, waits and workers go on with a token that comes ${lateMs} ms later`, async () => {
    const { client, tokens } = exchanging();
    const { seen, fates, map } = await lasting(client);
    tokens.valid = "new";
    if (lateMs === 0) tokens.file = "new";
    endOldToken();
    await cluster.advance(lateMs);
    tokens.file = "new";
    await cluster.advance(10_000);
    expect(fates.map(fate => Object.keys(fate))).toEqual([[], [], [], []]);
    const change = { kind: "put", key: "a/1", value: "v", createRevision: 11, modRevision: 11 };
    for (const request of cluster.node.of("watch.start").slice(-2)) {
      expect(request.params.from).toBe(11);
      request.event("watch", { revision: 11, changes: [{ ...change, version: 1 }] });
    }
    await cluster.settle();
    expect([seen, map.get("1")]).toEqual([["a/1"], "v"]);
  });

test("waits and workers fail after a minute, but streams recover from a later token", async () => {
  const { client, tokens } = exchanging();
  const { seen, fates, map } = await lasting(client);
  tokens.valid = "new";
  endOldToken();
  await cluster.advance(59_000);
  expect(fates).toEqual([{}, {}, {}, {}]);
  await cluster.advance(3000);
  for (const { error } of fates.slice(2))
    expect(error).toMatchObject({ code: "NOT_AUTHENTICATED" });
  await cluster.advance(600_000);
  tokens.file = "new";
  await cluster.advance(10_000);
  const change = { kind: "put", key: "a/1", value: "v", createRevision: 11, modRevision: 11 };
  for (const request of cluster.node.of("watch.start").slice(-2))
    request.event("watch", { revision: 11, changes: [{ ...change, version: 1 }] });
  cluster.node.last("election.observe").event("observe", { revision: 11 });
  await cluster.settle();
  expect([seen, map.get("1"), fates[1]?.value]).toEqual([
    ["a/1"],
    "v",
    { done: false, value: null },
  ]);
});

test("a live map that must read its keys again waits for a late token", async () => {
  const { client, tokens } = exchanging();
  const map = await cluster.outcome(client.kv.live({ prefix: "a/" }));
  await cluster.settle();
  tokens.valid = "new";
  cluster.node.last("watch.start").event("end", { error: { ...ended, code: "HISTORY_GONE" } });
  await cluster.advance(120_000);
  tokens.file = "new";
  await cluster.advance(10_000);
  expect(map.signal.aborted).toBe(false);
  expect(cluster.node.of("watch.start")).toHaveLength(2);
});

test("a live map logs that it has stopped, unless its client is closing", async () => {
  const { client, log } = exchanging();
  await cluster.outcome(client.kv.live({ prefix: "b/" }));
  await cluster.outcome(client.kv.live({ prefix: "a/" }));
  await cluster.settle();
  cluster.node.last("watch.start").event("end", { error: { ...ended, code: "PERMISSION_DENIED" } });
  await cluster.settle();
  await cluster.outcome(client.close());
  expect(log).toEqual([expect.stringContaining("the live map of a/ has stopped updating")]);
});

test("a rejected token is logged once, and is not reported as a lost quorum", async () => {
  const { client, tokens, log } = exchanging();
  await cluster.outcome(client.kv.get("a"));
  const states = new Set<string>();
  client.onState(state => states.add(state));
  tokens.valid = "none";
  watchFate(client.kv.get("a", { timeoutMs: 50_000 }));
  await cluster.advance(4000);
  expect(log).toEqual([]);
  await cluster.advance(40_000);
  expect(states).not.toContain("no-quorum");
  expect(log).toEqual([expect.stringContaining("the cluster rejects the token")]);
});

test("a wrong token is reported at once, and a call reports it at its time limit", async () => {
  const { client, tokens } = exchanging();
  tokens.file = "wrong";
  await expect(cluster.outcome(client.kv.get("a"))).rejects.toMatchObject({
    code: "NOT_AUTHENTICATED",
  });
  await cluster.close();
  const later = exchanging();
  await cluster.outcome(later.client.kv.get("a"));
  later.tokens.valid = "none";
  const fate = watchFate(later.client.kv.get("a"));
  await cluster.advance(10_000);
  expect(fate.error).toMatchObject({ code: "NOT_AUTHENTICATED" });
});

test("a write that may have been applied keeps its id when the token is exchanged", async () => {
  const { client, tokens } = exchanging();
  await cluster.outcome(client.kv.get("a"));
  cluster.scripts["kv.put"] = () => {};
  const fate = watchFate(client.kv.put("a", "1"));
  await cluster.advance(100);
  cluster.node.connection.cut();
  await cluster.advance(1000);
  tokens.file = "new";
  cluster.scripts["kv.put"] = request => request.ok({ revision: 11 });
  cluster.node.last("kv.put").fail("NOT_AUTHENTICATED");
  await cluster.advance(1000);
  expect(fate.value).toMatchObject({ revision: 11 });
  const ids = cluster.node.of("kv.put").map(({ id }) => id);
  expect(ids).toEqual([ids[0], ids[0], ids[0]]);
});

test("a client without credentials is ready, so that it can log in", async () => {
  cluster = new Cluster();
  cluster.scripts["election.leader"] = request => request.fail("NOT_AUTHENTICATED");
  await expect(cluster.outcome(cluster.connect().ready())).resolves.toBeUndefined();
});

test("a stream that is started under a new number gets its events", async () => {
  const { client } = exchanging();
  await cluster.outcome(client.kv.get("a"));
  const answers: Script[] = [
    request => request.fail("NOT_AUTHENTICATED"),
    request => request.ok({ revision: 10 }),
  ];
  // The connection is not renewed, since it has just been.
  cluster.scripts["kv.get"] = request => request.fail("NOT_AUTHENTICATED");
  watchFate(client.kv.get("a"));
  await cluster.advance(100);
  cluster.scripts["watch.start"] = request => answers.shift()?.(request);
  const next = watchFate(client.kv.watch({ key: "a" })[Symbol.asyncIterator]().next());
  await cluster.advance(1000);
  const change = { kind: "put", key: "a", value: "v", createRevision: 11, modRevision: 11 };
  const start = cluster.node.last("watch.start");
  start.event("watch", { revision: 11, changes: [{ ...change, version: 1 }] });
  await cluster.settle();
  expect(next.value).toMatchObject({ value: { key: "a" } });
});
