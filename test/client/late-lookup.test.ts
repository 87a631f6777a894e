/** A lookup that waits in Node's thread pool does not prevent a reconnect. */
import dns from "node:dns";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { WebSocketServer } from "ws";
import type { WireEvents } from "../../clients/typescript/core/index.js";
import { encodeFrame } from "../../clients/typescript/core/protocol/codec.js";
import { connect } from "../../clients/typescript/node/index.js";
import { lookupFor } from "../../clients/typescript/node/lookup.js";
import { nodePlatform } from "../../clients/typescript/node/platform.js";
import { Cluster, watchFate } from "./cluster.js";

afterEach(() => vi.restoreAllMocks());

describe("Node's platform", () => {
  function heldLookups() {
    const lookup = vi.spyOn(dns, "lookup").mockImplementation((() => {}) as never);
    const answer = (address: string | { code: string }) => {
      const done = (lookup.mock.lastCall as unknown[]).at(-1) as (...all: unknown[]) => void;
      if (typeof address === "string") done(null, [{ address, family: 4 }]);
      else done(address);
      return new Promise(resolve => setImmediate(resolve));
    };
    return { answer, names: () => lookup.mock.calls.map(([name]) => name) };
  }

  const addressOf = (name: string, onLateLookup: WireEvents["onLateLookup"] = known => known) =>
    new Promise(resolve =>
      lookupFor({ onLateLookup, lookupLateAfterMs: 1 } as WireEvents)(name, {}, (_error, address) =>
        resolve(address),
      ),
    );

  test("replaces a late lookup with the newest result, if the client agrees", async () => {
    const { answer } = heldLookups();
    for (const address of ["127.0.0.1", "127.0.0.2"]) {
      const timely = addressOf("a.test");
      await answer(address);
      expect(await timely).toBe(address);
    }
    expect(await addressOf("a.test")).toBe("127.0.0.2");
    const decline = () => {
      setImmediate(answer, "127.0.0.4");
      return [];
    };
    expect(await addressOf("a.test", decline)).toBe("127.0.0.4");
  });

  test("offers the earlier addresses again until the client needs them", async () => {
    const { answer } = heldLookups();
    await Promise.all([addressOf("d.test"), answer("127.0.0.1")]);
    const over = vi.fn(() => null);
    void addressOf("d.test", over);
    let offers = 0;
    expect(await addressOf("d.test", known => (++offers < 3 ? [] : known))).toBe("127.0.0.1");
    expect(over).toHaveBeenCalledOnce();
  });

  test("uses a `warn` that a test has replaced after `connect`", async () => {
    vi.spyOn(nodePlatform, "dial").mockReturnValue({ send: () => {}, close: () => {} });
    const client = connect("e.test:1");
    const warn = vi.spyOn(nodePlatform, "warn").mockImplementation(() => {});
    watchFate(client.queue("q").push(1, { group: "" }));
    await client.close();
    expect(warn.mock.calls[0]?.[0]).toContain("empty group");
  });

  let moves = 0;
  test.each([
    { result: "127.0.0.1", next: "an echo", redial: "127.0.0.1", lookups: 3 },
    { result: { code: "EAI_AGAIN" }, next: "an echo", redial: "127.0.0.1", lookups: 3 },
    { result: "127.0.0.2", next: "no longer resolves", redial: "127.0.0.2", lookups: 2 },
    { result: { code: "ENOTFOUND" }, next: "an echo", redial: "127.0.0.1", lookups: 3 },
    {
      result: { code: "ENOTFOUND" },
      sendsToken: true,
      next: "no longer resolves",
      redial: "127.0.0.1",
      lookups: 3,
    },
  ])(
    "checks a connection against the late result $result (token: $sendsToken)",
    async ({ result, next, sendsToken = false, ...expected }) => {
      const name = `moved${moves++}.test`;
      const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
      server.on("connection", socket => socket.on("message", data => socket.send(data)));
      await once(server, "listening");
      onTestFinished(() => server.close());
      const { answer, names } = heldLookups();
      await Promise.all([addressOf(name), answer("127.0.0.1")]);
      const seen: string[] = [];
      const wire = nodePlatform.dial(`ws://${name}:${(server.address() as AddressInfo).port}`, {
        sendsToken,
        lookupLateAfterMs: 1,
        onLateLookup: earlier => earlier,
        onOpen: () => void answer(result).then(() => wire.send(Uint8Array.of(1))),
        onFrame: () => seen.push("an echo"),
        onClose: reason => seen.push(reason),
      });
      onTestFinished(() => wire.close());
      await expect.poll(() => seen[0] ?? "", { timeout: 30_000 }).toContain(next);

      const redial = await addressOf(name);
      expect({ redial, lookups: names().length }).toEqual(expected);
    },
  );

  test("stops an attempt at a silent earlier address that the late result lacks", async () => {
    const silent = createServer(socket => socket.resume()).listen(0, "127.0.0.1");
    onTestFinished(() => void silent.close());
    await once(silent, "listening");
    const { answer, names } = heldLookups();
    await Promise.all([addressOf("silent.test"), answer("127.0.0.1")]);
    await new Promise(onClose =>
      nodePlatform.dial(`ws://silent.test:${(silent.address() as AddressInfo).port}`, {
        lookupLateAfterMs: 1,
        onLateLookup: earlier => earlier,
        onReached: () => void answer("127.0.0.2"),
        onOpen: () => {},
        onFrame: () => {},
        onClose,
      }),
    );
    expect([await addressOf("silent.test"), names().length]).toEqual(["127.0.0.2", 2]);
  });

  test("resolves a missing name in advance again", async () => {
    const { answer, names } = heldLookups();
    await Promise.all([addressOf("f.test"), answer("127.0.0.1")]);
    await Promise.all([addressOf("f.test"), answer({ code: "ENOTFOUND" })]);
    await Promise.all([nodePlatform.prepareDial?.("ws://f.test:1/v1/ws"), answer("127.0.0.2")]);
    expect(names()).toHaveLength(3);
  });

  test("resolves only unknown names in advance", async () => {
    const { answer, names } = heldLookups();
    const prepare = (host: string) => nodePlatform.prepareDial?.(`ws://${host}:1/v1/ws`);
    await Promise.all([prepare("b.test"), answer("127.0.0.2")]);
    await Promise.all([prepare("c.test"), answer({ code: "EAI_AGAIN" })]);
    await Promise.all(["127.0.0.1", "[::1]", "b.test"].map(prepare));
    expect(names()).toEqual(["b.test", "c.test"]);
    expect(await addressOf("b.test")).toBe("127.0.0.2");
  });
});

describe("the client", () => {
  const SLOW_MS = 2000;
  type Stranger = (events: WireEvents, cluster: Cluster) => void;

  /** `stranger` is a server that has taken over the earlier address. */
  function slowLookups(cluster: Cluster, lookupMs: number, stranger?: Stranger): void {
    const { dial, after } = cluster.platform;
    vi.spyOn(cluster.platform, "dial").mockImplementation((url, events) => {
      let wire: ReturnType<typeof dial> | undefined;
      const reach = (address: string): void => {
        events.choose?.([address]);
        if (address === "earlier" && stranger) stranger(events, cluster);
        else wire = dial(url, events);
      };
      events.onLookup?.();
      const wait = (leftMs: number) =>
        after(100, () => {
          if (leftMs <= 100) reach("current");
          else if (events.onLateLookup?.(["earlier"])?.length) reach("earlier");
          else cancel = wait(leftMs - 100);
        });
      let cancel: () => void = wait(lookupMs);
      return { send: frame => wire?.send(frame), close: () => (wire ? wire.close() : cancel()) };
    });
  }

  /** The client's lease is so short that any late lookup endangers it. */
  function connectWithShortLease(cluster: Cluster) {
    const ttlMs = 5_000;
    cluster.scripts["lease.keepalive"] = one =>
      one.ok({ leases: [{ lease: "a1", ttlMs, remainingMs: ttlMs }], stamp: one.params.stamp });
    return cluster.connect({ ttlMs, marginMs: 100, preferredEndpoints: "node0:2379" });
  }

  async function holderWithSlowLookups(stranger?: Stranger) {
    const cluster = new Cluster();
    slowLookups(cluster, SLOW_MS, stranger);
    const client = connectWithShortLease(cluster);
    const held = watchFate(client.lock("a").acquire());
    await cluster.advance(SLOW_MS - 1);
    expect(cluster.node.hellos, "a first connection waits for its lookup").toHaveLength(0);
    await cluster.advance(2000);
    cluster.node.connection.cut();
    return { cluster, client, held };
  }

  test.each([
    [60_000, 1_000, 1_000],
    [5_000, 200, 500],
    [1_000, 100, 100],
  ])(
    "with a TTL of %i ms regards a lookup as late after %i to %i ms",
    async (ttlMs, least, most) => {
      const cluster = new Cluster();
      watchFate(cluster.connect({ ttlMs }).lock("a").acquire());
      await cluster.advance(10);
      const dial = vi.spyOn(cluster.platform, "dial");
      cluster.node.connection.cut();
      await cluster.advance(300);
      const waitMs = dial.mock.lastCall?.[1].lookupLateAfterMs;
      expect(waitMs).toBeGreaterThanOrEqual(least);
      expect(waitMs).toBeLessThanOrEqual(most);
      await cluster.close();
    },
  );

  test("waits for the lookup if it has no lease", async () => {
    const cluster = new Cluster();
    const client = cluster.connect();
    watchFate(client.call("cluster.status", {}));
    await cluster.advance(2000);
    const earlier = vi.fn();
    slowLookups(cluster, 5000, earlier);
    cluster.node.connection.cut();
    const status = watchFate(client.call("cluster.status", {}));
    await cluster.advance(5500);
    expect(status.value).toBeDefined();
    expect(earlier).not.toHaveBeenCalled();
    await cluster.close();
  });

  test.each([
    { ttlMs: 15_000, marginMs: 3_000, untilMs: 6_850 },
    { ttlMs: 12_000, marginMs: 1_000, untilMs: 5_880 },
    // This wait outlasts several attempts.
    { ttlMs: 300_000, marginMs: 3_000, untilMs: 194_000 },
  ])("waits until a lease of $ttlMs ms is in danger", async ({ untilMs, ...options }) => {
    const cluster = new Cluster();
    const held = watchFate(cluster.connect(options).lock("a").acquire());
    await cluster.advance(2000);
    slowLookups(cluster, Number.POSITIVE_INFINITY);
    cluster.node.connection.cut();
    await cluster.advance(untilMs - 2200);
    expect(cluster.node.hellos).toHaveLength(1);
    await cluster.advance(400);
    expect(cluster.node.hellos.length).toBeGreaterThan(1);
    await cluster.advance(options.ttlMs);
    expect(held.value?.signal.aborted).toBe(false);
    await cluster.close();
  });

  test("does not leave a healthy connection for an earlier address", async () => {
    const cluster = new Cluster(2);
    cluster.node.isDown = true;
    watchFate(connectWithShortLease(cluster).lock("a").acquire());
    await cluster.advance(1000);
    const earlier = vi.fn();
    slowLookups(cluster, SLOW_MS, earlier);
    cluster.node.isDown = false;
    await cluster.advance(60_000);
    expect(earlier).not.toHaveBeenCalled();
    expect(cluster.node.connection.isOpen).toBe(true);
    await cluster.close();
  });

  test("reconnects to an earlier address", async () => {
    const { cluster, client } = await holderWithSlowLookups();
    const next = watchFate(client.lock("b").acquire());
    await cluster.advance(SLOW_MS / 2);
    expect(next.value?.name).toBe("b");
    await cluster.close();
  });

  test.each<[string, Stranger]>([
    ["rejects it", events => events.onClose("404", { code: "UNAVAILABLE", message: "404" })],
    [
      "belongs to another cluster",
      (events, { node }) => {
        events.onOpen();
        // The response to the hello's keep-alive shares the welcome's frame, whichever id it has.
        const { lease } = node.last("lock.acquire").params;
        const ok = { leases: [{ lease, ended: { reason: "expired" } }] };
        const responses = Array.from({ length: 50 }, (_, n) => ({ id: n + 1, ok }));
        const welcome = { clusterId: "other", nodeId: "1", serving: true, paceMs: 500, leases: [] };
        events.onFrame(encodeFrame([{ welcome }, ...responses]));
      },
    ],
  ])("waits for the lookup if the earlier address %s", async (_, behaviour) => {
    const stranger = vi.fn(behaviour);
    const { cluster, client, held } = await holderWithSlowLookups(stranger);
    const next = watchFate(client.lock("b").acquire());
    await cluster.advance(SLOW_MS + 1000);
    expect([next.value?.name, held.value?.signal.aborted]).toEqual(["b", false]);
    expect(stranger).toHaveBeenCalledOnce();
    cluster.node.connection.cut();
    await cluster.advance(SLOW_MS + 1000);
    expect(stranger).toHaveBeenCalledTimes(2);
    await cluster.close();
  });
});

describe("lookups in advance", () => {
  /** Each lookup takes 6 s. */
  function preparingCluster() {
    const cluster = new Cluster(2);
    const { after } = cluster.platform;
    const prepareDial = vi.fn(() => new Promise<void>(resolve => after(6000, resolve)));
    Object.assign(cluster.platform, { prepareDial });
    return { cluster, prepareDial };
  }

  test.each([false, true])(
    "start late, and run once and in turn (discover: %s)",
    async discover => {
      const { cluster, prepareDial } = preparingCluster();
      const members = [{ name: "new", role: "voter", clientUrls: ["http://new.test:1"] }];
      cluster.scripts["cluster.status"] = one =>
        one.ok({ clusterId: "1", state: "ready", members });
      watchFate(cluster.connect({ discover, ttlMs: 3000 }).lock("a").acquire());
      await cluster.advance(3900);
      expect(prepareDial).not.toHaveBeenCalled();
      await cluster.advance(7500);
      expect(prepareDial).toHaveBeenCalledOnce();
      await cluster.advance(30_000);
      expect(prepareDial).toHaveBeenCalledTimes(discover ? 3 : 2);
      await cluster.close();
    },
  );

  test("run only while the client has a lease", async () => {
    const { cluster, prepareDial } = preparingCluster();
    const client = cluster.connect();
    watchFate(client.call("cluster.status", {}));
    await cluster.advance(30_000);
    expect(prepareDial).not.toHaveBeenCalled();
    const session = client.session();
    watchFate(session.lock("a").acquire());
    await cluster.advance(100);
    // The lookup must precede the work, which may fill the thread pool.
    expect(prepareDial).toHaveBeenCalledOnce();
    watchFate(session.close());
    await cluster.advance(30_000);
    expect(prepareDial).toHaveBeenCalledOnce();
    await cluster.close();
  });

  test("do not start once `close` has been called", async () => {
    const { cluster, prepareDial } = preparingCluster();
    const client = cluster.connect();
    // The function keeps the lease alive during the close.
    watchFate(client.lock("a").run(() => new Promise(() => {})));
    await cluster.advance(4900);
    watchFate(client.close());
    await cluster.advance(30_000);
    expect(prepareDial).not.toHaveBeenCalled();
  });
});
