import { afterEach, describe, expect, test } from "vitest";
import type { Change } from "../../clients/typescript/core/index.js";
import { Cluster, type FakeNode, type FakeRequest, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

function change(key: string, revision: number) {
  return {
    kind: "put",
    key,
    value: `v${revision}`,
    createRevision: revision,
    modRevision: revision,
    version: 1,
  };
}

function tell(request: FakeRequest, revision: number, ...keys: string[]): void {
  request.event("watch", { revision, changes: keys.map(key => change(key, revision)) });
}

/** A watch that is read to its end. */
function read(options: Parameters<ReturnType<Cluster["connect"]>["kv"]["watch"]>[0], nodes = 1) {
  cluster = new Cluster(nodes);
  cluster.scripts["watch.start"] = request => request.ok({ revision: 10 });
  const client = cluster.connect();
  const seen: Change[] = [];
  const stop = new AbortController();
  const fate = watchFate(
    (async () => {
      for await (const one of client.kv.watch({ signal: stop.signal, ...options })) seen.push(one);
    })(),
  );
  return { client, seen, stop, fate };
}

const brief = (changes: readonly Change[]) => changes.map(({ key, revision }) => [key, revision]);

describe("a watch", () => {
  test("returns every change with its kind, key, value and revision", async () => {
    const { seen } = read({ prefix: "a/" });
    await cluster.settle();
    const start = cluster.node.last("watch.start");
    expect(start.params).toEqual({ prefix: "a/" });
    start.event("watch", {
      revision: 12,
      changes: [
        change("a/1", 12),
        {
          kind: "delete",
          key: "a/2",
          createRevision: 3,
          modRevision: 12,
          version: 0,
          cause: "expired",
        },
      ],
    });
    await cluster.settle();
    expect(seen).toMatchObject([
      { kind: "put", key: "a/1", value: "v12", revision: 12, modRevision: 12, version: 1 },
      { kind: "delete", key: "a/2", value: "", revision: 12, cause: "expired" },
    ]);
  });

  test("ends when the next node belongs to another cluster, whose revisions are others", async () => {
    const { seen, fate } = read({ key: "a", from: 5 }, 2);
    await cluster.settle();
    tell(cluster.node.last("watch.start"), 700, "a");
    await cluster.settle();
    (cluster.nodes[1] as FakeNode).welcome = { clusterId: "c2" };
    cluster.node.connection.cut();
    await cluster.settle();
    expect(brief(seen)).toEqual([["a", 700]]);
    expect(fate.error).toMatchObject({ code: "HISTORY_GONE", outcome: "not-applied" });
    expect(cluster.nodes[1]?.of("watch.start")).toEqual([]);
  });

  test("resumes after the last received revision, each change once and in order", async () => {
    const { seen } = read({ key: "a", from: 5 }, 2);
    await cluster.settle();
    const first = cluster.node.last("watch.start");
    expect(first.params.from).toBe(5);
    tell(first, 5, "a");
    tell(first, 7, "a");
    await cluster.settle();
    cluster.node.connection.cut();
    await cluster.advance(100);
    const second = cluster.nodes[1]?.last("watch.start") as FakeRequest;
    expect(second.params).toEqual({ key: "a", from: 8 });
    expect(second.id).not.toBe(first.id);
    tell(first, 8, "lost with its connection");
    tell(second, 7, "told before");
    tell(second, 8, "a");
    await cluster.settle();
    expect(brief(seen)).toEqual([
      ["a", 5],
      ["a", 7],
      ["a", 8],
    ]);
  });

  test("from now on misses nothing between its start and a lost connection", async () => {
    read({ key: "a" });
    await cluster.settle();
    cluster.node.connection.cut();
    await cluster.advance(100);
    expect(cluster.node.of("watch.start").map(({ params }) => params.from)).toEqual([
      undefined,
      11,
    ]);
  });

  test("advances with progress events that contain no change", async () => {
    const { seen } = read({ key: "a", from: 5 });
    await cluster.settle();
    tell(cluster.node.last("watch.start"), 900);
    await cluster.settle();
    cluster.node.connection.cut();
    await cluster.advance(100);
    expect(cluster.node.last("watch.start").params.from).toBe(901);
    expect(seen).toEqual([]);
  });

  test("reports that history is gone, after the events before that", async () => {
    const { seen, fate } = read({ key: "a", from: 5 });
    await cluster.settle();
    const start = cluster.node.last("watch.start");
    tell(start, 5, "a");
    start.event("end", {
      error: { code: "HISTORY_GONE", message: "gone", details: { revision: 6 } },
    });
    await cluster.settle();
    expect(brief(seen)).toEqual([["a", 5]]);
    expect(fate.error).toMatchObject({ code: "HISTORY_GONE", details: { revision: 6 } });
  });

  test("starts again if the node ended it because it could not serve", async () => {
    const { fate } = read({ key: "a", from: 5 });
    await cluster.settle();
    cluster.node.last("watch.start").event("end", { error: { code: "OVERLOADED", message: "" } });
    await cluster.advance(199);
    expect(cluster.node.of("watch.start")).toHaveLength(1);
    await cluster.advance(1);
    expect(cluster.node.of("watch.start")).toHaveLength(2);
    expect(fate).toStrictEqual({});
  });

  test("ends with the signal's own reason, and notifies the node", async () => {
    const { fate, stop } = read({ key: "a" });
    await cluster.settle();
    stop.abort("enough");
    await cluster.settle();
    expect(fate.error).toBe("enough");
    expect(cluster.node.cancels).toEqual([cluster.node.last("watch.start").id]);
  });

  test("that is left by break is ended at the node", async () => {
    cluster = new Cluster();
    cluster.scripts["watch.start"] = request => request.ok({ revision: 10 });
    const client = cluster.connect();
    const fate = watchFate(
      (async () => {
        for await (const one of client.kv.watch({ key: "a" })) return one.revision;
        return 0;
      })(),
    );
    await cluster.settle();
    tell(cluster.node.last("watch.start"), 11, "a", "a");
    await cluster.settle();
    expect(fate.value).toBe(11);
    expect(cluster.node.cancels).toHaveLength(1);
  });

  test("pauses the node while its consumer is slow, and loses nothing by it", async () => {
    cluster = new Cluster();
    cluster.scripts["watch.start"] = request => request.ok({ revision: 10 });
    const watch = cluster.connect().kv.watch({ key: "a", from: 1 })[Symbol.asyncIterator]();
    const first = watchFate(watch.next());
    await cluster.settle();
    const start = cluster.node.last("watch.start");
    for (let revision = 1; revision <= 5000; revision += 1) tell(start, revision, "a");
    await cluster.settle();
    expect(first.value?.value?.revision).toBe(1);
    expect(cluster.node.cancels).toEqual([start.id]);
    expect(cluster.node.of("watch.start")).toHaveLength(1);
    const seen: number[] = [];
    for (let n = 0; n < 4097; n += 1) seen.push((await watch.next()).value.revision);
    await cluster.settle();
    const again = cluster.node.last("watch.start");
    expect(again.params.from).toBe(4099);
    for (let revision = 4099; revision <= 5000; revision += 1) tell(again, revision, "a");
    await cluster.settle();
    for (let n = 0; n < 902; n += 1) seen.push((await watch.next()).value.revision);
    expect(seen).toEqual(Array.from({ length: 4999 }, (_, n) => n + 2));
  });

  test("is paused sooner when its values are large", async () => {
    cluster = new Cluster();
    cluster.scripts["watch.start"] = request => request.ok({ revision: 10 });
    const watch = cluster.connect().kv.watch({ key: "a", from: 1 })[Symbol.asyncIterator]();
    await cluster.settle();
    const start = cluster.node.last("watch.start");
    const value = "x".repeat(8 * 1024 * 1024);
    for (let revision = 1; revision <= 40; revision += 1)
      start.event("watch", { revision, changes: [{ ...change("a", revision), value }] });
    await cluster.settle();
    expect(cluster.node.cancels).toEqual([start.id]);
    for (let n = 1; n <= 29; n += 1) expect((await watch.next()).value.revision).toBe(n);
    expect(cluster.node.of("watch.start")).toHaveLength(1);
    await watch.next();
    await cluster.settle();
    expect(cluster.node.last("watch.start").params.from).toBe(34);
  });

  test("ends when the client is closed", async () => {
    const { client, fate } = read({ key: "a" });
    await cluster.settle();
    void client.close();
    await cluster.settle();
    expect(fate.error).toMatchObject({ code: "UNAVAILABLE", retryable: false });
  });

  test("needs exactly one of key and prefix", () => {
    cluster = new Cluster();
    const { kv } = cluster.connect();
    expect(() => kv.watch({})).toThrow(/a key or a prefix/);
    expect(() => kv.watch({ key: "a", prefix: "b" })).toThrow(/a key or a prefix/);
  });

  test("as a map needs a prefix, and a registry a name", async () => {
    cluster = new Cluster();
    const client = cluster.connect();
    await expect(client.kv.live(undefined as never)).rejects.toThrow("prefix must be a string");
    expect(() => client.registry("")).toThrow("name must be a non-empty string");
  });

  test("begins at a revision, or is refused", () => {
    cluster = new Cluster();
    const client = cluster.connect();
    for (const from of [-5, Number.NaN, 1.5, 2 ** 53, "x" as unknown as number]) {
      const named = expect.objectContaining({
        code: "INVALID_PARAMETER",
        details: { parameter: "from" },
      });
      expect(() => client.kv.watch({ key: "a", from })).toThrow(named);
      expect(() => client.election("e").observe({ from })).toThrow(named);
    }
  });

  test("on a quiet connection that is dead is noticed, since the node is checked from time to time", async () => {
    const { seen } = read({ key: "a", from: 5 }, 2);
    await cluster.settle();
    cluster.node.isDeaf = true;
    await cluster.advance(20_000);
    const second = cluster.nodes[1]?.last("watch.start") as FakeRequest;
    tell(second, 5, "a");
    await cluster.settle();
    expect(brief(seen)).toEqual([["a", 5]]);
  });
});

test("a watch reports writes made after the call, before it is first read", async () => {
  cluster = new Cluster();
  cluster.scripts["watch.start"] = request => request.ok({ revision: 10 });
  cluster.scripts["kv.put"] = request => request.ok({ revision: 11, created: true });
  const client = cluster.connect();
  const changes = client.kv.watch({ key: "a" });
  await Promise.all([client.kv.put("a", "1"), cluster.settle()]);
  const ops = cluster.node.connection.frames.flatMap(frame => frame.map(({ op }) => op));
  expect(ops).toEqual([undefined, "watch.start", "kv.put"]);
  expect(cluster.node.connection.frames).toHaveLength(3);
  tell(cluster.node.last("watch.start"), 11, "a");
  const first = watchFate(changes[Symbol.asyncIterator]().next());
  await cluster.settle();
  expect(first.value?.value).toMatchObject({ key: "a", revision: 11 });
});

describe("observing an election", () => {
  test("continues after a quiet time in which the history was lost", async () => {
    cluster = new Cluster();
    const leader = { name: "e", key: "e/8", token: 8, lease: "b1", value: "one", sinceMs: 3 };
    let leads: object = leader;
    cluster.scripts["election.observe"] = request => {
      if (request.params.from !== undefined) {
        request.fail("HISTORY_GONE");
        return;
      }
      request.ok({ revision: 500 });
      request.event("observe", { revision: 500, leader: leads });
    };
    const seen: unknown[] = [];
    const fate = watchFate(
      (async () => {
        for await (const one of cluster.connect().election("e").observe()) seen.push(one?.value);
      })(),
    );
    await cluster.settle();
    cluster.node.connection.cut();
    await cluster.advance(1000);
    expect(seen).toEqual(["one"]);
    leads = { ...leader, key: "e/700", token: 700, value: "two" };
    cluster.node.connection.cut();
    await cluster.advance(1000);
    expect([seen, fate]).toEqual([["one", "two"], {}]);
  });

  test("returns leaders and their absence in order, and resumes after the last", async () => {
    cluster = new Cluster();
    cluster.scripts["election.observe"] = request => request.ok({ revision: 10 });
    const seen: unknown[] = [];
    void (async () => {
      for await (const leader of cluster.connect().election("e").observe())
        seen.push(leader?.value ?? null);
    })().catch(() => {});
    await cluster.settle();
    const start = cluster.node.last("election.observe");
    expect(start.params).toEqual({ name: "e" });
    const leader = { name: "e", key: "e/8", token: 8, lease: "b1", value: "one", sinceMs: 3 };
    start.event("observe", { revision: 8, leader });
    start.event("observe", { revision: 12 });
    start.event("observe", { revision: 13, leader: { ...leader, value: "two" } });
    await cluster.settle();
    cluster.node.connection.cut();
    await cluster.advance(100);
    expect(cluster.node.last("election.observe").params).toEqual({ name: "e", from: 14 });
    expect(seen).toEqual(["one", null, "two"]);
  });
});
