/** A lookup that waits in Node's thread pool does not prevent a reconnect. */
import dns from "node:dns";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { WebSocketServer } from "ws";
import type { WireEvents } from "../../clients/typescript/core/index.js";
import { encodeFrame } from "../../clients/typescript/core/protocol/codec.js";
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

  let moves = 0;
  test.each([
    { result: "127.0.0.1", next: "an echo", redial: "127.0.0.1", lookups: 3 },
    { result: { code: "EAI_AGAIN" }, next: "an echo", redial: "127.0.0.1", lookups: 3 },
    { result: "127.0.0.2", next: "no longer resolves", redial: "127.0.0.2", lookups: 2 },
    { result: { code: "ENOTFOUND" }, next: "no longer resolves", redial: "127.0.0.3", lookups: 3 },
  ])(
    "checks a connection against the late result $result",
    async ({ result, next, ...expected }) => {
      const name = `moved${moves++}.test`;
      const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
      server.on("connection", socket => socket.on("message", data => socket.send(data)));
      await once(server, "listening");
      onTestFinished(() => server.close());
      const { answer, names } = heldLookups();
      await Promise.all([addressOf(name), answer("127.0.0.1")]);
      const seen: string[] = [];
      const wire = nodePlatform.dial(`ws://${name}:${(server.address() as AddressInfo).port}`, {
        lookupLateAfterMs: 1,
        onLateLookup: earlier => earlier,
        onOpen: () => void answer(result).then(() => wire.send(Uint8Array.of(1))),
        onFrame: () => seen.push("an echo"),
        onClose: reason => seen.push(reason),
      });
      onTestFinished(() => wire.close());
      await expect.poll(() => seen[0] ?? "", { timeout: 30_000 }).toContain(next);

      const redial = await addressOf(name, known => {
        if (known.length === 0) void answer("127.0.0.3");
        return known;
      });
      expect({ redial, lookups: names().length }).toEqual(expected);
    },
  );

  test("resolves the names of other endpoints in advance, one at a time", async () => {
    const { answer, names } = heldLookups();
    const hosts = ["127.0.0.1", "[::1]", "b.test", "c.test"];
    nodePlatform.expectDials?.(hosts.map(host => `ws://${host}:1/v1/ws`));
    expect(names()).toEqual([]);
    await expect.poll(names, { timeout: 30_000 }).toEqual(["b.test"]);
    await answer("127.0.0.2");
    await expect.poll(names, { timeout: 30_000 }).toEqual(["b.test", "c.test"]);
    expect(await addressOf("b.test")).toBe("127.0.0.2");
  });
});

describe("the client", () => {
  const SLOW_MS = 2000;
  type Stranger = (events: WireEvents, cluster: Cluster) => void;

  /** Each lookup takes `SLOW_MS`. `stranger` is a server that has taken over the earlier address. */
  async function holderWithSlowLookups(stranger?: Stranger) {
    const cluster = new Cluster();
    const { dial, after } = cluster.platform;
    vi.spyOn(cluster.platform, "dial").mockImplementation((url, events) => {
      let wire: ReturnType<typeof dial> | undefined;
      const reach = (address: string): void => {
        events.choose?.([address]);
        if (address === "earlier" && stranger) stranger(events, cluster);
        else wire = dial(url, events);
      };
      events.onLookup?.();
      let cancel = after(100, () => {
        if (events.onLateLookup?.(["earlier"]).length) reach("earlier");
        else cancel = after(SLOW_MS - 100, () => reach("current"));
      });
      return { send: frame => wire?.send(frame), close: () => (wire ? wire.close() : cancel()) };
    });
    const client = cluster.connect();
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
  ])("with a TTL of %i ms waits %i to %i ms for a lookup", async (ttlMs, least, most) => {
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
        // The response to the hello's keep-alive precedes the welcome, whichever id it has.
        const { lease } = node.last("lock.acquire").params;
        const ok = { leases: [{ lease, ended: { reason: "expired" } }] };
        events.onFrame(encodeFrame(Array.from({ length: 50 }, (_, n) => ({ id: n + 1, ok }))));
        events.onFrame(encodeFrame([{ welcome: { clusterId: "other", nodeId: "1", leases: [] } }]));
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

  test.each([false, true])("announces its addresses (discover: %s)", async discover => {
    const cluster = new Cluster(2);
    const expectDials = vi.fn();
    cluster.platform.expectDials = expectDials;
    const members = [{ name: "new", role: "voter", clientUrls: ["http://new.test:1"] }];
    cluster.scripts["cluster.status"] = one => one.ok({ clusterId: "1", state: "ready", members });
    watchFate(cluster.connect({ discover }).lock("a").acquire());
    await cluster.advance(10);
    expect(expectDials.mock.lastCall?.[0]).toHaveLength(discover ? 3 : 2);
    await cluster.close();
  });
});
