/** Maps that follow the cluster, registries and recipes, over a whole cluster in memory. */
import { barrier, type Client, counter, doubleBarrier, latch, type Round } from "holdfast-client";
import { describe, expect, test, vi } from "vitest";
import { begin, fateOf, realTurns } from "../testing/begin.js";

describe("a live map", () => {
  test("follows the keys below its prefix, and never shows half of a transaction", async () => {
    const t = await begin();
    const [writer, reader] = [t.connect(), t.connect()];
    const both = (value: string) =>
      writer.kv.txn({
        success: [{ put: { key: "config/a", value } }, { put: { key: "config/b", value } }],
      });
    await both("0");
    const map = await reader.kv.live({ prefix: "config/" });
    expect([map.get("a"), map.size]).toEqual(["0", 2]);
    const seen: (string | undefined)[][] = [];
    const stop = map.onChange(names => {
      expect(names).toEqual(["a", "b"]);
      seen.push([map.get("a"), map.get("b")]);
    });
    for (let i = 1; i <= 20; i++) await both(String(i));
    await t.advance(100);
    expect(seen).toEqual(Array.from({ length: 20 }, (_, i) => [`${i + 1}`, `${i + 1}`]));
    stop();
    await writer.kv.put("other", "");
    await writer.kv.delete("config/a");
    await t.until(map.until(({ size }) => size === 1));
    expect([...map].map(([name]) => name)).toEqual(["b"]);
    map.close();
    expect(map.signal.reason).toMatchObject({ code: "UNAVAILABLE", retryable: false });
    await expect(map.until(() => false)).rejects.toBe(map.signal.reason);
  });

  test("goes on after the history has left it behind", async () => {
    const t = await begin();
    const [writer, reader] = [t.connect(), t.connect()];
    await writer.kv.put("c/old", "1");
    await writer.kv.put("c/same", "1");
    // Until all nodes have agreed on the format that has compaction.
    await t.advance(2_000);
    const map = await reader.kv.live({ prefix: "c/" });
    const changed: string[] = [];
    map.onChange(names => changed.push(...names));
    t.pause(reader);
    await writer.kv.delete("c/old");
    const { revision } = await writer.kv.put("c/new", "2");
    await writer.kv.put("elsewhere", "");
    await writer.call("kv.compact", { revision });
    await t.dropLeader();
    t.resume(reader);
    await t.until(map.until(({ size }) => size === 2 && map.get("new") === "2"));
    expect(changed.sort()).toEqual(["new", "old"]);
  });

  test("is refused what it cannot have, and ends with the client", async () => {
    const t = await begin();
    const client = t.connect();
    await expect(client.kv.live({ prefix: 7 as never })).rejects.toMatchObject({
      code: "INVALID_PARAMETER",
    });
    const map = await client.kv.live({ prefix: "c/" });
    await t.until(client.close());
    await t.advance(0);
    expect(map.signal.aborted).toBe(true);
  });
});

describe("a registry", () => {
  const names = (client: { readonly list: readonly { readonly value: string }[] }) =>
    client.list.map(({ value }) => value);

  test("lists the instances that live, the longest registered first", async () => {
    const t = await begin();
    const [a, b, watcher] = [t.connect(), t.connect(), t.connect()];
    const members = await watcher.registry<string>("api").members();
    const first = await a.registry<string>("api").register("a:80");
    await b.registry<string>("api").register("b:80", { id: "b", ttlMs: 5_000 });
    await t.until(members.until(list => list.length === 2));
    expect(names(members)).toEqual(["a:80", "b:80"]);
    expect(members.list[1]).toMatchObject({ id: "b" });
    await first.update("a:81");
    await t.until(members.until(([one]) => one?.value === "a:81"));
    t.pause(b);
    await t.until(
      members.until(list => list.length === 1),
      10_000,
    );
    await first.end();
    await t.until(members.until(list => list.length === 0));
    t.resume(b);
    // Taken for dead, it is there again by itself.
    await t.until(
      members.until(([one]) => one?.value === "b:80"),
      10_000,
    );
    await t.until(b.close());
    await t.until(members.until(list => list.length === 0));
  });

  test("knows nothing of services further below, and refuses an id with a slash", async () => {
    const t = await begin();
    const client = t.connect();
    await client.registry<string>("api/v2").register("x");
    await client.kv.put("api/broken", "{");
    expect((await client.registry("api").members()).list).toEqual([]);
    await expect(client.registry("api").register("x", { id: "v2/3" })).rejects.toMatchObject({
      details: { parameter: "id" },
    });
  });
});

describe("recipes", () => {
  /** The fifth watch throws, because a busy loop would stop the virtual clock forever. */
  function spyOnWatches({ kv }: Client) {
    const watch = kv.watch.bind(kv);
    let count = 0;
    return vi.spyOn(kv, "watch").mockImplementation(options => {
      if (++count === 5) throw new Error("a busy loop");
      return watch(options);
    });
  }

  test("a barrier stops all until it is opened, or until who closed it has gone", async () => {
    const t = await begin();
    const [a, b] = [t.connect(), t.connect()];
    await barrier(b, "gate").wait();
    await barrier(a, "gate").close();
    const first = fateOf(barrier(b, "gate").wait());
    await t.advance(1_000);
    expect(first).toEqual({});
    await barrier(a, "gate").open();
    await t.advance(100);
    expect(first).toEqual({ value: undefined });
    await barrier(a, "gate").close({ session: a });
    const second = fateOf(barrier(b, "gate").wait());
    await t.until(a.close());
    await t.advance(100);
    expect(second).toEqual({ value: undefined });
  });

  test("a barrier waits idly if it was closed before the history begins", async () => {
    const t = await begin();
    const [a, b] = [t.connect(), t.connect()];
    await barrier(a, "gate").close();
    await t.advance(2_000);
    await a.kv.put("other", "");
    await a.call("kv.compact", { revision: (await a.kv.put("other", "")).revision });
    const watch = spyOnWatches(b);
    const waiting = fateOf(barrier(b, "gate").wait());
    await t.advance(1_000);
    expect([waiting, watch.mock.calls.length]).toEqual([{}, 1]);
    await barrier(a, "gate").open();
    await t.advance(100);
    expect(waiting).toEqual({ value: undefined });
  });

  test("a barrier continues to wait after the history has left its watch behind", async () => {
    const t = await begin({ nodes: 1 });
    const [a, b] = [t.connect(), t.connect()];
    await barrier(a, "gate").close();
    const watch = spyOnWatches(b);
    const waiting = fateOf(barrier(b, "gate").wait());
    await t.advance(2_000);
    t.pause(b);
    // The restart closes the connection, so that the watch misses the following revisions.
    await t.dropLeader();
    await a.kv.put("other", "");
    await a.call("kv.compact", { revision: (await a.kv.put("other", "")).revision });
    t.resume(b);
    await t.advance(5_000);
    expect([waiting, watch.mock.calls.length]).toEqual([{}, 2]);
    await barrier(a, "gate").open();
    await t.advance(100);
    expect(waiting).toEqual({ value: undefined });
  });

  test.each(["start", "start/"])("the latch %s opens when all have counted once", async name => {
    const t = await begin();
    const client = t.connect();
    const start = latch(client, name, 3);
    const waiting = fateOf(start.wait());
    await start.countDown("a");
    await start.countDown("a");
    await start.countDown();
    await t.advance(100);
    expect(waiting).toEqual({});
    await start.countDown("b");
    await t.advance(100);
    expect(waiting).toEqual({ value: undefined });
    await start.wait();
    await start.reset();
    const again = fateOf(start.wait());
    await t.advance(100);
    expect(again).toEqual({});
  });

  test("a counter loses no addition", async () => {
    const t = await begin();
    const clients = [t.connect(), t.connect(), t.connect()];
    const adding = clients.map(async client => {
      const hits = counter(client, "hits");
      for (let i = 0; i < 10; i++) await hits.add();
    });
    await t.until(Promise.all(adding));
    expect(await counter(clients[0] as Client, "hits").add(-5)).toBe(25);
    expect(await counter(clients[1] as Client, "hits").get()).toBe(25);
  });

  test("a double barrier begins and ends rounds together, and survives who dies", async () => {
    const t = await begin();
    const clients = [t.connect(), t.connect(), t.connect(), t.connect()] as const;
    const [a, b, c, d] = clients;
    const enter = (client: Client) => fateOf(doubleBarrier(client, "step", 3).enter());
    const [one, two] = [enter(a), enter(b)];
    await t.advance(500);
    expect([one, two]).toEqual([{}, {}]);
    const three = enter(c);
    await t.advance(500);
    const [ra, rb, rc] = [one, two, three].map(({ value }) => value as Round);
    if (ra === undefined || rb === undefined || rc === undefined) throw new Error("none began");
    // Too late for this round.
    const late = enter(d);
    const left = fateOf(ra.leave());
    await t.advance(500);
    expect([left, late]).toEqual([{}, {}]);
    const leftToo = fateOf(rb.leave());
    await t.until(c.close());
    await t.advance(500);
    expect([left, leftToo]).toEqual([{ value: undefined }, { value: undefined }]);
    expect(late).toEqual({});
    const [four, five] = [enter(a), enter(b)];
    await t.advance(500);
    const rounds = [late, four, five].map(({ value }) => value as Round);
    await t.until(Promise.all(rounds.map(round => round.leave())));
    const keys = [];
    for await (const { key } of a.kv.list({ prefix: "step/" })) keys.push(key);
    expect(keys).toEqual([]);
  });

  test("a double barrier keeps no member whose call was aborted, at whatever moment", async () => {
    const t = await begin();
    const [a, b] = [t.connect(), t.connect()];
    await a.kv.put("x", "", { session: a });
    // One turn after the other, so that each request of `enter` is met on its way.
    for (let turns = 0; turns < 40; turns += 1) {
      const stop = new AbortController();
      const entering = fateOf(doubleBarrier(a, "step", 2).enter({ signal: stop.signal }));
      await realTurns(turns);
      stop.abort("enough");
      await t.advance(20);
      expect(entering).toEqual({ error: "enough" });
    }
    const rounds = [a, b].map(client => doubleBarrier(client, "step", 2).enter());
    const left = Promise.all(rounds).then(all => Promise.all(all.map(round => round.leave())));
    expect(await t.until(left)).toHaveLength(2);
  });

  test("a member that stops waiting for the others has left nevertheless", async () => {
    const t = await begin();
    const [a, b] = [t.connect(), t.connect()];
    const entering = [a, b].map(client => doubleBarrier(client, "step", 2).enter());
    const [one, two] = (await t.until(Promise.all(entering))) as [Round, Round];
    const signal = AbortSignal.abort("no time");
    await expect(t.until(one.leave({ signal }))).rejects.toBe("no time");
    await t.until(two.leave());
  });

  test("a barrier that was closed for good does not open with a session", async () => {
    const t = await begin();
    const [a, b] = [t.connect(), t.connect()];
    await barrier(a, "gate").close();
    await barrier(b, "gate").close({ session: b });
    await t.until(b.close());
    await t.advance(1000);
    expect(await a.kv.get("gate")).not.toBeNull();
  });
});
