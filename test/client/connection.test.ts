import { afterEach, describe, expect, test } from "vitest";
import {
  HoldfastError,
  OutcomeUnknownError,
  UnavailableError,
} from "../../clients/typescript/core/index.js";
import { Cluster, type FakeNode, keepAll, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

const putOk = { key: "a", revision: 2, created: true };

async function connected(nodes = 1) {
  cluster = new Cluster(nodes);
  cluster.scripts["kv.put"] = request => request.ok(putOk);
  cluster.scripts["kv.get"] = request => request.fail("NO_SUCH_KEY");
  const client = cluster.connect();
  const fate = watchFate(client.kv.put("warm", "up"));
  await cluster.settle();
  expect(fate.value).toBeDefined();
  return client;
}

describe("a client", () => {
  test("connects at its first call", async () => {
    cluster = new Cluster();
    const client = cluster.connect();
    await cluster.advance(10_000);
    expect(cluster.node.connections).toHaveLength(0);
    expect(client.state).toBe("connecting");
  });

  test("says hello with its id and its token", async () => {
    cluster = new Cluster();
    const client = cluster.connect({ token: () => Promise.resolve("s3cret") });
    void client.cluster.status();
    await cluster.settle();
    expect(cluster.node.hellos).toEqual([{ v: 1, client: "0000000000000000", token: "s3cret" }]);
  });

  test("whose token has ended gets a new one, and repeats what was refused", async () => {
    cluster = new Cluster();
    let asked = 0;
    const client = cluster.connect({ token: async () => `t${++asked}` });
    cluster.scripts["kv.put"] = request => {
      if (cluster.node.hellos.at(-1)?.["token"] === "t1") request.fail("NOT_AUTHENTICATED");
      else request.ok(putOk);
    };
    const fates = ["a", "b"].map(key => watchFate(client.kv.put(key, "1")));
    await cluster.advance(1000);
    expect(fates.map(({ value }) => value?.revision)).toEqual([2, 2]);
    expect(asked).toBe(2);
    cluster.scripts["kv.put"] = request => request.fail("NOT_AUTHENTICATED");
    const refused = watchFate(client.kv.put("a", "1"));
    await cluster.advance(10_000);
    expect(refused.error).toMatchObject({ code: "NOT_AUTHENTICATED" });
  });

  test("whose token is not accepted for a while releases its lock after that", async () => {
    cluster = new Cluster();
    const client = cluster.connect({ token: "t" });
    const fate = watchFate(client.lock("x").acquire());
    await cluster.settle();
    cluster.scripts["lock.release"] = request => request.fail("NOT_AUTHENTICATED");
    const released = watchFate(fate.value?.release() ?? Promise.reject(new Error("not held")));
    await cluster.advance(2000);
    expect(released).toEqual({});
    cluster.scripts["lock.release"] = request => request.ok({ released: true });
    await cluster.advance(10_000);
    expect(released).toEqual({ value: { heldToTheEnd: true } });
    const ids = cluster.node.of("lock.release").map(({ id }) => id);
    expect(new Set(ids).size).toBe(ids.length);
  });

  test("whose source of tokens fails reports that, and asks it again for the next node", async () => {
    cluster = new Cluster(2);
    let asked = 0;
    const token = (): Promise<string> => {
      asked += 1;
      if (asked === 1) throw new Error("the vault is sealed");
      if (asked === 2) return Promise.reject(new Error("the vault is closed"));
      return Promise.resolve("t1");
    };
    const client = cluster.connect({ token });
    const fate = watchFate(client.lock("x").acquire());
    await cluster.advance(5000);
    expect(fate.value?.name).toBe("x");
    expect(asked).toBe(3);
  });

  test("that never gets a token reports that at its timeout", async () => {
    cluster = new Cluster();
    const token = (): Promise<string> => {
      throw new Error("the vault is sealed");
    };
    const fate = watchFate(cluster.connect({ token }).kv.get("a"));
    await cluster.advance(10_000);
    expect(fate.error).toMatchObject({
      code: "UNAVAILABLE",
      message: expect.stringContaining("the vault is sealed"),
    });
  });

  test("sends all requests of one event-loop iteration in one frame, numbered in order", async () => {
    const client = await connected();
    const before = cluster.node.connection.frames.length;
    const puts = ["a", "b", "c"].map(key => watchFate(client.kv.put(key, key)));
    const get = watchFate(client.kv.get("a"));
    await cluster.settle();
    const frames = cluster.node.connection.frames.slice(before);
    expect(frames).toHaveLength(1);
    expect(frames[0]?.map(({ id, op }) => [id, op])).toEqual([
      [2, "kv.put"],
      [3, "kv.put"],
      [4, "kv.put"],
      [5, "kv.get"],
    ]);
    expect(puts.map(({ value }) => value?.created)).toEqual([true, true, true]);
    expect(get.value).toBeNull();
  });

  test("sends the lowest number without a response", async () => {
    const client = await connected();
    cluster.scripts["kv.put"] = () => {};
    void client.kv.put("slow", "").catch(() => {});
    await cluster.settle();
    cluster.scripts["kv.put"] = request => request.ok(putOk);
    for (let n = 0; n < 3; n += 1) {
      void client.kv.put("quick", "");
      await cluster.settle();
    }
    expect(cluster.node.last("kv.put")).toMatchObject({ id: 5, low: 2 });
  });

  test("tries the next endpoint if one is down, without a pause", async () => {
    cluster = new Cluster(3);
    cluster.scripts["kv.put"] = request => request.ok(putOk);
    (cluster.nodes[0] as FakeNode).isDown = true;
    (cluster.nodes[1] as FakeNode).isDown = true;
    const fate = watchFate(cluster.connect().kv.put("a", "b"));
    await cluster.settle();
    expect(fate.value).toEqual({ revision: 2, created: true });
  });

  test("tries all endpoints with growing pauses while none is up", async () => {
    cluster = new Cluster(2);
    let dials = 0;
    const { dial } = cluster.platform;
    cluster.platform.dial = (url, events) => {
      dials += 1;
      return dial(url, events);
    };
    for (const node of cluster.nodes) node.isDown = true;
    const fate = watchFate(cluster.connect().kv.put("a", "b"));
    await cluster.advance(9999);
    expect(dials).toBeGreaterThan(10);
    expect(dials).toBeLessThan(50);
    expect(fate).toStrictEqual({});
    await cluster.advance(1);
    expect(fate.error).toBeInstanceOf(UnavailableError);
    expect(fate.error).toMatchObject({
      code: "UNAVAILABLE",
      outcome: "not-applied",
      retryable: true,
    });
    expect(String(fate.error)).toContain("refused");
  });

  test("leaves a node that accepts the connection but sends no welcome", async () => {
    cluster = new Cluster(2);
    cluster.scripts["kv.put"] = request => request.ok(putOk);
    cluster.node.isDeaf = true;
    const fate = watchFate(cluster.connect().kv.put("a", "b"));
    await cluster.advance(299);
    expect(fate).toStrictEqual({});
    await cluster.advance(1);
    expect(fate.value).toBeDefined();
  });

  test("with a password asks one node at a time, and stays at the first that serves", async () => {
    cluster = new Cluster(3);
    cluster.scripts["kv.put"] = request => request.ok(putOk);
    cluster.node.isDeaf = true;
    const fate = watchFate(cluster.connect({ user: "ana", password: "x" }).kv.put("a", "b"));
    await cluster.advance(2_900);
    expect(cluster.nodes.map(({ connections }) => connections.length)).toEqual([1, 0, 0]);
    await cluster.advance(200);
    expect(fate.value).toBeDefined();
    expect(cluster.nodes.map(({ connections }) => connections.length)).toEqual([1, 1, 0]);
  });

  test("finds the only live node among dead hosts within a second", async () => {
    cluster = new Cluster(4);
    cluster.scripts["kv.put"] = request => request.ok(putOk);
    for (const node of cluster.nodes.slice(0, 3)) node.isDeaf = true;
    const fate = watchFate(cluster.connect().kv.put("a", "b"));
    await cluster.advance(1000);
    expect(fate.value).toBeDefined();
    expect(cluster.nodes.map(({ connection }) => connection.isOpen)).toEqual([
      false,
      false,
      false,
      true,
    ]);
  });

  test("gives a node time to hash a password", async () => {
    cluster = new Cluster();
    const client = cluster.connect({ timeoutMs: 60_000 });
    cluster.scripts["user.add"] = request =>
      void cluster.loop.after(20_000, () => request.ok({ changed: true }));
    const fate = watchFate(client.call("user.add", { user: "ana", password: "p" }));
    await cluster.advance(20_001);
    expect(fate.value).toEqual({ changed: true });
    expect(cluster.node.hellos).toHaveLength(1);
  });

  test("leaves a node that stops responding, and repeats the request at the next one", async () => {
    const client = await connected(2);
    cluster.node.isDeaf = true;
    const fate = watchFate(client.kv.put("a", "b"));
    await cluster.advance(4001);
    expect(fate.value).toBeDefined();
    expect(cluster.nodes[1]?.last("kv.put").id).toBe(2);
  });

  test("drops a connection with invalid data, and repeats the request on a new one", async () => {
    const client = await connected();
    cluster.scripts["kv.put"] = request =>
      request.connection.sendBytes(Uint8Array.of(0xd4, 0x72, 0x40));
    const fate = watchFate(client.kv.put("a", "b"));
    await cluster.settle();
    expect(cluster.node.connections).toHaveLength(1);
    await cluster.advance(2000);
    expect(cluster.node.connections.length).toBeLessThan(12);
    cluster.scripts["kv.put"] = request => request.ok(putOk);
    await cluster.advance(2000);
    expect(fate.value).toBeDefined();
  });

  test("does not reconnect if it has nothing to do", async () => {
    await connected();
    cluster.node.connection.cut();
    await cluster.advance(60_000);
    expect(cluster.node.connections).toHaveLength(1);
  });
});

describe("a node that sends invalid messages", () => {
  const nonsense: readonly (readonly [string, object])[] = [
    ["an answer that is no object", { id: 2, ok: 5 }],
    ["an error that is none", { id: 2, error: [] }],
    ["a message that is none", [] as object],
    ["changes that are none", { event: "watch", id: 2, revision: 3, changes: [5] }],
  ];

  test.each(nonsense)(
    "%s costs it the connection, and the next node serves",
    async (_what, message) => {
      const client = await connected(2);
      const [first, second] = cluster.nodes as [FakeNode, FakeNode];
      const changes = client.kv.watch({ key: "a" })[Symbol.asyncIterator]();
      const change = watchFate(changes.next());
      await cluster.settle();
      first.connection.send({ id: 2, ok: { revision: 2 } }, message as Record<string, unknown>);
      await cluster.advance(1_000);
      expect(second.connections).toHaveLength(1);
      const { id, params } = second.last("watch.start");
      expect(params).toEqual({ key: "a", from: 3 });
      const told = { event: "watch", id, revision: 3, changes: [{ key: "a", kind: "put" }] };
      second.connection.send({ id, ok: { revision: 2 } }, told);
      await cluster.settle();
      expect(change.value).toMatchObject({ done: false, value: { key: "a", kind: "put" } });
    },
  );

  // A response of the wrong shape must not cause an exception that nobody can catch.
  test("a response that lacks a needed field fails its call by name, and no other", async () => {
    const client = await connected();
    cluster.scripts["kv.range"] = request => request.ok({ records: [null] });
    const list = watchFate(client.kv.list({ prefix: "" })[Symbol.asyncIterator]().next());
    const get = watchFate(client.kv.get("a"));
    await cluster.settle();
    expect(list.error).toBeInstanceOf(HoldfastError);
    expect(list.error).toMatchObject({
      code: "INTERNAL",
      message: expect.stringMatching(/kv\.range: invalid response/),
    });
    expect(get.value).toBeNull();
    expect(cluster.node.connections).toHaveLength(1);
  });

  test("a lease with an impossible TTL is not accepted", async () => {
    const client = await connected();
    cluster.scripts["lease.grant"] = request => request.ok({ lease: "a1", ttlMs: Number.NaN });
    const held = watchFate(client.lock("n").acquire());
    await cluster.settle();
    expect(held.error).toMatchObject({ code: "INTERNAL" });
  });
});

describe("a write whose connection is lost", () => {
  test("is repeated under its number, in the old order, before anything new", async () => {
    const client = await connected(2);
    const second = cluster.nodes[1] as FakeNode;
    cluster.scripts["kv.put"] = () => {};
    const fates = ["a", "b", "c"].map(key => watchFate(client.kv.put(key, key)));
    await cluster.settle();
    cluster.scripts["kv.put"] = request => request.ok({ ...putOk, revision: request.id });
    cluster.node.connection.cut();
    fates.push(watchFate(client.kv.put("d", "d")));
    await cluster.settle();
    expect(second.of("kv.put").map(({ id, params }) => [id, params.key])).toEqual([
      [2, "a"],
      [3, "b"],
      [4, "c"],
      [5, "d"],
    ]);
    expect(fates.map(({ value }) => value?.revision)).toEqual([2, 3, 4, 5]);
    expect(second.hellos[0]?.client).toBe(cluster.node.hellos[0]?.client);
  });

  test("and cannot be repeated in time has an unknown outcome", async () => {
    const client = await connected();
    cluster.scripts["kv.put"] = () => {};
    const sent = watchFate(client.kv.put("a", "b", { timeoutMs: 2000 }));
    await cluster.settle();
    cluster.node.isDown = true;
    cluster.node.connection.cut();
    await cluster.settle();
    const unsent = watchFate(client.kv.put("a", "b", { timeoutMs: 1000 }));
    const read = watchFate(client.kv.get("a", { timeoutMs: 1000 }));
    await cluster.advance(2000);
    expect(sent.error).toBeInstanceOf(OutcomeUnknownError);
    expect(unsent.error).toBeInstanceOf(UnavailableError);
    expect(read.error).toBeInstanceOf(UnavailableError);
  });

  test("has an unknown outcome in another cluster, also if it waits without a lease", async () => {
    const client = await connected(2);
    cluster.scripts["kv.put"] = () => {};
    const put = watchFate(client.kv.put("a", "b"));
    const broken = watchFate(client.lock("l").break({ token: 1, reason: "r", timeoutMs: 5000 }));
    await cluster.settle();
    (cluster.nodes[1] as FakeNode).welcome = { clusterId: "c2" };
    cluster.node.connection.cut();
    await cluster.settle();
    for (const { error } of [put, broken]) expect(error).toBeInstanceOf(OutcomeUnknownError);
    expect(cluster.nodes[1]?.requests).toEqual([]);
  });
});

describe("a request that a node could not serve", () => {
  test("is repeated under its number, with growing pauses, until its timeout", async () => {
    const client = await connected();
    cluster.scripts["kv.put"] = request => request.fail("NO_QUORUM");
    const fate = watchFate(client.kv.put("a", "b", { timeoutMs: 1400 }));
    await cluster.advance(1400);
    const tries = cluster.node.of("kv.put").slice(1);
    expect(new Set(tries.map(({ id }) => id))).toEqual(new Set([2]));
    expect(tries.length).toBeGreaterThan(4);
    expect(tries.length).toBeLessThan(20);
    expect(fate.error).toBeInstanceOf(UnavailableError);
    expect(fate.error).toMatchObject({ code: "NO_QUORUM", outcome: "not-applied" });
  });

  test("certainly had no effect if each copy of it met full tables, and otherwise may have", async () => {
    const client = await connected();
    cluster.scripts["kv.put"] = request => request.fail("REQUESTS_FULL");
    const sure = watchFate(client.kv.put("a", "b", { timeoutMs: 500 }));
    await cluster.advance(500);
    expect(sure.error).toBeInstanceOf(UnavailableError);
    expect(sure.error).toMatchObject({ code: "REQUESTS_FULL", outcome: "not-applied" });
    cluster.scripts["kv.put"] = () => {};
    const unsure = watchFate(client.kv.put("a", "b", { timeoutMs: 500 }));
    await cluster.settle();
    cluster.scripts["kv.put"] = request => request.fail("REQUESTS_FULL");
    cluster.node.connection.cut();
    await cluster.advance(500);
    expect(unsure.error).toBeInstanceOf(OutcomeUnknownError);
  });

  test("is repeated if the node does not know its outcome, and gets the first response", async () => {
    const client = await connected();
    let asked = 0;
    cluster.scripts["kv.put"] = request =>
      asked++ === 0 ? request.fail("OUTCOME_UNKNOWN") : request.ok({ ...putOk, revision: 7 });
    const fate = watchFate(client.kv.put("a", "b"));
    await cluster.advance(100);
    expect(fate.value?.revision).toBe(7);
    expect(cluster.node.last("kv.put").id).toBe(2);
  });

  test("gets a new number if the old one is too old, if it certainly had no effect", async () => {
    const client = await connected();
    let asked = 0;
    cluster.scripts["kv.put"] = request => {
      asked += 1;
      if (asked === 1) request.fail("OVERLOADED");
      else if (asked === 2) request.fail("REQUEST_EXPIRED", { low: 100 });
      else request.ok(putOk);
    };
    const fate = watchFate(client.kv.put("a", "b"));
    await cluster.advance(100);
    expect(fate.value).toBeDefined();
    expect(cluster.node.of("kv.put").map(({ id }) => id)).toEqual([1, 2, 2, 3]);
  });

  test("differs from one whose number is too old and that may have taken effect", async () => {
    const client = await connected();
    cluster.scripts["kv.put"] = () => {};
    const fate = watchFate(client.kv.put("a", "b"));
    await cluster.settle();
    cluster.scripts["kv.put"] = request => request.fail("REQUEST_EXPIRED", { low: 100 });
    cluster.node.connection.cut();
    await cluster.advance(100);
    expect(fate.error).toBeInstanceOf(OutcomeUnknownError);
    expect(fate.error).toMatchObject({ code: "REQUEST_EXPIRED" });
  });
});

describe("a call's limits", () => {
  test("an abort rejects at once with the signal's own reason", async () => {
    const client = await connected();
    cluster.scripts["kv.put"] = () => {};
    const controller = new AbortController();
    const reason = { mine: true };
    const fate = watchFate(client.kv.put("a", "b", { signal: controller.signal }));
    await cluster.settle();
    controller.abort(reason);
    await cluster.settle();
    expect(fate.error).toBe(reason);
    const late = watchFate(client.kv.get("a", { signal: controller.signal }));
    await cluster.settle();
    expect(late.error).toBe(reason);
    expect(cluster.node.of("kv.get")).toEqual([]);
  });

  test("a call that was aborted before it was sent is never sent", async () => {
    const client = await connected();
    const controller = new AbortController();
    const fate = watchFate(client.kv.put("never", "b", { signal: controller.signal }));
    controller.abort(new Error("no"));
    await cluster.settle();
    expect(fate.error).toMatchObject({ message: "no" });
    expect(cluster.node.of("kv.put").map(({ params }) => params.key)).toEqual(["warm"]);
  });

  test("requests beyond the limit in flight wait their turn, in order", async () => {
    const client = await connected();
    cluster.scripts["kv.put"] = () => {};
    for (let n = 0; n < 1500; n += 1) void client.kv.put(`k${n}`, "").catch(() => {});
    await cluster.settle();
    expect(cluster.node.of("kv.put")).toHaveLength(701);
    cluster.scripts["kv.put"] = request => request.ok(putOk);
    for (const request of cluster.node.of("kv.put").slice(1)) request.ok(putOk);
    await cluster.advance(10);
    const keys = cluster.node
      .of("kv.put")
      .slice(1)
      .map(({ params }) => params.key);
    expect(keys).toEqual(Array.from({ length: 1500 }, (_, n) => `k${n}`));
  });

  test("a frame that would be too large is split, and a single too large request fails", async () => {
    const client = await connected();
    const before = cluster.node.connection.frames.length;
    const value = new Uint8Array(900_000);
    const fates = Array.from({ length: 6 }, (_, n) => watchFate(client.kv.put(`k${n}`, value)));
    const huge = watchFate(client.kv.put("huge", new Uint8Array(5_000_000)));
    await cluster.settle();
    const frames = cluster.node.connection.frames.slice(before);
    expect(frames.length).toBeGreaterThan(1);
    expect(frames.flat()).toHaveLength(6);
    expect(fates.every(({ value: done }) => done !== undefined)).toBe(true);
    expect(huge.error).toMatchObject({ code: "FRAME_TOO_LARGE" });
  });
});

describe("the state of a client", () => {
  test("follows the connection, the quorum and the close", async () => {
    cluster = new Cluster();
    cluster.scripts["kv.put"] = request => request.ok(putOk);
    cluster.scripts["cluster.status"] = request => request.ok({ state: "no-quorum" });
    const client = cluster.connect();
    const states: string[] = [];
    const stop = client.onState(state => void states.push(state));
    void client.kv.put("a", "b");
    await cluster.settle();
    cluster.scripts["kv.put"] = request => request.fail("NO_QUORUM");
    const fate = watchFate(client.kv.put("a", "b"));
    await cluster.advance(10);
    cluster.scripts["kv.put"] = request => request.ok(putOk);
    await cluster.advance(500);
    expect(fate.value).toBeDefined();
    void client.kv.put("a", "b");
    cluster.node.connection.cut();
    await cluster.advance(100);
    void client.close();
    await cluster.settle();
    expect(states).toEqual(["ready", "no-quorum", "ready", "connecting", "ready", "closed"]);
    stop();
  });

  test.each([{ isHeld: true }, { quietForMs: 60_000 }])("stays ready after %o", async details => {
    cluster = new Cluster();
    cluster.scripts["sequence.next"] = request => request.fail("UNAVAILABLE", details);
    const client = cluster.connect();
    const states: string[] = [];
    client.onState(state => void states.push(state));
    const fate = watchFate(client.sequence("invoices").next({ timeoutMs: 1000 }));
    await cluster.advance(1000);
    expect(fate.error).toMatchObject({ code: "UNAVAILABLE" });
    expect(states).toEqual(["ready"]);
  });

  test("becomes ready when a node serves: the promise waits for it, within its timeout", async () => {
    cluster = new Cluster();
    cluster.node.welcome = { leader: undefined };
    cluster.scripts["election.leader"] = request => request.fail("UNAVAILABLE");
    cluster.scripts["cluster.status"] = request => request.ok({ state: "no-quorum" });
    const client = cluster.connect();
    const early = watchFate(client.ready({ timeoutMs: 1000 }));
    await cluster.advance(1000);
    expect(client.state).toBe("no-quorum");
    expect(early.error).toBeInstanceOf(UnavailableError);
    const late = watchFate(client.ready());
    cluster.scripts["election.leader"] = request => request.ok({ revision: 1 });
    await cluster.advance(1100);
    expect(late).toStrictEqual({ value: undefined });
    expect(client.state).toBe("ready");
  });

  test("without a quorum leads it to a node that has one", async () => {
    const client = await connected(2);
    cluster.scripts["kv.put"] = request =>
      request.connection.node === cluster.node ? request.fail("UNAVAILABLE") : request.ok(putOk);
    cluster.scripts["cluster.status"] = request => request.ok({ state: "no-quorum" });
    cluster.node.isServing = false;
    const fate = watchFate(client.kv.put("a", "b"));
    await cluster.advance(600);
    expect(fate.value).toBeDefined();
  });
});

describe("a short lease on a node without a quorum", () => {
  test("is renewed in time at another node, after a third of its TTL at most", async () => {
    cluster = new Cluster(2);
    const client = cluster.connect({ ttlMs: 1500 });
    const fate = watchFate(client.lock("x").acquire());
    await cluster.settle();
    const [left, other] = cluster.nodes as [FakeNode, FakeNode];
    cluster.scripts["lease.keepalive"] = request => {
      if (request.connection.node === left) request.fail("NO_QUORUM");
      else keepAll(request);
    };
    cluster.scripts["cluster.status"] = request => request.ok({ state: "no-quorum" });
    await cluster.advance(1300);
    expect(other.of("lease.keepalive").length).toBeGreaterThan(0);
    expect(fate.value?.signal.aborted).toBe(false);
  });
});

describe("closing a client", () => {
  test("ends its leases at once, and refuses later calls by name", async () => {
    const client = await connected();
    const held = watchFate(client.lock("x").acquire());
    const other = client.session();
    const second = watchFate(other.lock("y").acquire());
    await cluster.settle();
    const closed = watchFate(client.close());
    expect(held.value?.signal.aborted).toBe(true);
    expect(second.value?.signal.aborted).toBe(true);
    await cluster.settle();
    expect(
      cluster.node
        .of("lease.revoke")
        .map(({ params }) => params.lease)
        .sort(),
    ).toEqual(["a1", "a2"]);
    expect(closed).toStrictEqual({ value: undefined });
    const late = watchFate(client.kv.put("a", "b"));
    const lock = watchFate(client.lock("x").acquire());
    await cluster.settle();
    expect(late.error).toMatchObject({ code: "UNAVAILABLE", retryable: false });
    expect(lock.error).toBeInstanceOf(HoldfastError);
    expect(cluster.node.connection.isOpen).toBe(false);
  });

  test("fails streams that are first read afterwards, by name", async () => {
    const client = await connected();
    void client.close();
    await cluster.settle();
    const streams: AsyncIterable<unknown>[] = [
      client.kv.watch({ prefix: "a/" }),
      client.election("e").observe(),
    ];
    const fates = streams.map(stream => watchFate(stream[Symbol.asyncIterator]().next()));
    await cluster.settle();
    const failure = expect.objectContaining({ code: "UNAVAILABLE", retryable: false });
    expect(fates).toEqual([{ error: failure }, { error: failure }]);
  });

  test("takes a limited time if nobody answers", async () => {
    const client = await connected();
    const held = watchFate(client.lock("x").acquire());
    await cluster.settle();
    cluster.scripts["lock.acquire"] = () => {};
    const waiting = watchFate(client.lock("y").acquire());
    cluster.scripts["kv.put"] = () => {};
    const unanswered = watchFate(client.kv.put("a", "b"));
    await cluster.settle();
    expect(held.value).toBeDefined();
    cluster.node.isDeaf = true;
    const closed = watchFate(client.close());
    await cluster.advance(1999);
    expect(closed).toStrictEqual({});
    await cluster.advance(1);
    expect(closed).toStrictEqual({ value: undefined });
    expect(waiting.error).toBeInstanceOf(HoldfastError);
    expect(unanswered.error).toBeInstanceOf(OutcomeUnknownError);
    expect(client.state).toBe("closed");
  });

  test("leaves no timer behind", async () => {
    const client = await connected();
    void client.lock("x").acquire();
    await cluster.settle();
    void client.close();
    await cluster.settle();
    expect(cluster.loop.turn(Number.MAX_SAFE_INTEGER)).toBe(false);
  });
});

test("an answer to live.next that takes five seconds does not end the connection", async () => {
  cluster = new Cluster();
  cluster.scripts["live.next"] = request =>
    void cluster.platform.after(5_000, () => request.ok({ results: [] }));
  const reads = [{ operation: "diagnosis.list", params: {} }] as const;
  const next = watchFate(cluster.connect().call("live.next", { reads }));
  await cluster.advance(5_100);
  expect(next.value).toEqual({ results: [] });
  expect(cluster.node.connections).toHaveLength(1);
});
