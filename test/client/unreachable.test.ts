/** A client that reaches no node: how long it tries, and its errors. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, describe, expect, test } from "vitest";
import { connectOver } from "../../clients/typescript/core/client.js";
import { HoldfastError, UnavailableError } from "../../clients/typescript/core/index.js";
import { encodeFrame } from "../../clients/typescript/core/protocol/codec.js";
import { nodePlatform } from "../../clients/typescript/node/platform.js";
import { Cluster, watchFate } from "./cluster.js";

let cluster = new Cluster();
const open: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  await cluster.close();
  await Promise.all(open.splice(0).map(close => close()));
});

describe("while no node runs", () => {
  /** A client without given endpoints, on a machine without a node. */
  function guessing() {
    cluster = new Cluster();
    cluster.platform.dial = (_url, events) => {
      cluster.loop.defer(() => events.onClose("connection refused"));
      return { send: () => {}, close: () => {} };
    };
    const client = connectOver(cluster.platform);
    open.push(() => client.close());
    return client;
  }

  test("a client without endpoints explains after a second what to start or set", async () => {
    const client = guessing();
    const fates = [watchFate(client.kv.get("a")), watchFate(client.lock("x").acquire())];
    await cluster.advance(1600);
    for (const { error } of fates) {
      expect(error).toBeInstanceOf(UnavailableError);
      expect(error).toMatchObject({ code: "UNAVAILABLE", outcome: "not-applied" });
      expect(String(error)).toContain('with "holdfast dev"');
      expect(String(error)).toContain("HOLDFAST_ENDPOINTS");
      expect(String(error)).toContain(
        "http://127.0.0.1:2379, http://127.0.0.1:22379, http://127.0.0.1:32379: connection refused",
      );
    }
  });

  test("a node that restarts is not taken for one that refuses the client", async () => {
    cluster = new Cluster();
    let welcomes = 1;
    // The leader refuses the client at first, and again when the other node has named it.
    const refusal = { code: "FORBIDDEN_HOST", message: "a is no name of this node" };
    const leader = { leader: "1", leaderUrls: ["http://a:1"], serving: true, paceMs: 1000 };
    cluster.platform.dial = (url, events) => {
      cluster.loop.defer(() => {
        if (url.includes("//a:")) events.onClose("403", refusal);
        else if (welcomes === 0) events.onClose("connection refused");
        else {
          welcomes -= 1;
          events.onFrame(encodeFrame([{ welcome: { clusterId: "c", nodeId: "2", ...leader } }]));
        }
      });
      return { send: () => {}, close: () => {} };
    };
    const client = connectOver({ ...cluster.platform, below: () => 0 }, ["a:1", "b:1"]);
    open.push(() => client.close());
    const fate = watchFate(client.kv.get("a"));
    await cluster.advance(40);
    expect([welcomes, fate]).toStrictEqual([0, {}]);
  });

  test("a longer timeout than usual is used in full", async () => {
    const fate = watchFate(guessing().lock("x").acquire({ waitMs: 30_000 }));
    await cluster.advance(29_000);
    expect(fate).toStrictEqual({});
  });

  test("a lock's waitMs also applies to the wait for the cluster", async () => {
    cluster = new Cluster();
    cluster.node.isDown = true;
    const fate = watchFate(cluster.connect().lock("x").acquire({ waitMs: 30_000 }));
    await cluster.advance(20_000);
    expect(fate).toStrictEqual({});
    cluster.node.isDown = false;
    await cluster.advance(2000);
    expect(fate.value?.name).toBe("x");
    expect(cluster.node.last("lock.acquire").params.waitMs).toBeGreaterThan(8000 - 2000);
    expect(cluster.node.last("lock.acquire").params.waitMs).toBeLessThanOrEqual(10_000);
  });
});

test("a wait that is over before there is a lease is still a wait", async () => {
  cluster = new Cluster();
  const grant = cluster.scripts["lease.grant"];
  cluster.scripts["lease.grant"] = request => void cluster.loop.after(200, () => grant?.(request));
  const fate = watchFate(cluster.connect().lock("x").acquire({ waitMs: 100 }));
  await cluster.advance(300);
  expect(fate.value?.name).toBe("x");
  // With 0 the node would answer that the lock is held, and not that the time is over.
  expect(cluster.node.last("lock.acquire").params.waitMs).toBe(1);
});

describe("another response instead of a WebSocket", () => {
  async function answering(status: number, body: string) {
    const server = createServer((_request, response) => {
      response.writeHead(status).end(body);
    });
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const client = connectOver(nodePlatform, `http://127.0.0.1:${port}`, { timeoutMs: 60_000 });
    open.push(async () => {
      await client.close();
      server.close();
    });
    return client;
  }

  const errorOf = (promise: Promise<unknown>): Promise<unknown> =>
    promise.then(
      () => null,
      error => error,
    );

  test("reaches the caller with the node's own message, and at once", async () => {
    const message =
      "this node is not known as svc; start it with --allowed-hosts to allow the name";
    const refusal = { code: "FORBIDDEN_HOST", message, details: { host: "svc" } };
    const client = await answering(403, JSON.stringify({ error: refusal }));
    for (const call of [
      client.kv.get("a"),
      client.lock("x").acquire(),
      client.kv.watch({ key: "a" })[Symbol.asyncIterator]().next(),
    ]) {
      const error = await errorOf(call);
      expect(error).toBeInstanceOf(HoldfastError);
      expect(error).toMatchObject({ code: "FORBIDDEN_HOST", retryable: false });
      expect(String(error)).toContain(message);
    }
  });

  test("of a proxy that drops the upgrade is explained by the headers", async () => {
    const refusal = { code: "INVALID_REQUEST", message: "/v1/ws speaks WebSocket" };
    const client = await answering(400, JSON.stringify({ error: refusal }));
    expect(String(await errorOf(client.kv.get("a")))).toMatch(/Upgrade and Connection/);
  });

  test("of another server is reported as such", async () => {
    const client = await answering(404, "<html>Not found</html>");
    const error = await errorOf(client.kv.get("a"));
    expect(error).toMatchObject({ code: "UNAVAILABLE", retryable: false });
    expect(String(error)).toMatch(/HTTP 404.*not a Holdfast node/);
  });

  test("that is temporary leads to a retry", async () => {
    const client = await answering(503, "starting");
    const error = await errorOf(client.kv.get("a", { timeoutMs: 200 }));
    expect(error).toMatchObject({ code: "UNAVAILABLE", retryable: true });
    expect(String(error)).toContain("HTTP 503");
  });
});

test("a slow login is not mistaken for a missing local node", async () => {
  cluster = new Cluster();
  cluster.platform.dial = (url, events) => {
    cluster.loop.defer(() => (url.includes(":2379") ? events.onOpen() : events.onClose("refused")));
    return { send: () => {}, close: () => {} };
  };
  const client = connectOver(cluster.platform, undefined, { user: "ana", password: "x" });
  open.push(() => client.close());
  const first = watchFate(client.kv.get("a"));
  await cluster.advance(9_000);
  const second = watchFate(client.kv.get("a"));
  await cluster.advance(10_000);
  for (const { error } of [first, second]) {
    expect(String(error)).toContain("has not verified the password");
    expect(String(error)).not.toContain("a node on this machine");
  }
});
