import { afterEach, describe, expect, test } from "vitest";
import type { Leadership } from "../../clients/typescript/core/index.js";
import { Cluster, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

function ready(nodes = 1) {
  cluster = new Cluster(nodes);
  return cluster.connectWithLease();
}

const outcome = <T>(promise: Promise<T>): Promise<T> => cluster.outcome(promise);

describe("an election", () => {
  test("uses the grant's key to campaign, proclaim and resign", async () => {
    const client = await ready();
    cluster.scripts["election.proclaim"] = request => request.ok({ revision: 9 });
    const leadership = await outcome(client.election("e").campaign("me"));
    expect(cluster.node.last("election.campaign").params).toEqual({
      name: "e",
      value: "me",
      lease: "a1",
      waitMs: -1,
    });
    await outcome(leadership.proclaim("me again"));
    expect(cluster.node.last("election.proclaim").params).toEqual({
      key: leadership.key,
      value: "me again",
    });
    await outcome(leadership.release());
    expect(cluster.node.last("election.resign").params).toEqual({ key: leadership.key });
  });

  test("is campaigned in again after the leadership was lost, and ends when the work is done", async () => {
    const client = await ready();
    const terms: number[] = [];
    const fate = watchFate(
      client.election("e").runWhileLeading("me", async leadership => {
        terms.push(leadership.token);
        if (terms.length === 2) return;
        await new Promise((_, reject) =>
          leadership.signal.addEventListener("abort", () => reject(leadership.signal.reason)),
        );
      }),
    );
    await cluster.settle();
    const { lease } = cluster.node.last("election.campaign").params;
    cluster.node.connection.send({ event: "leaseEnded", lease, reason: "expired" });
    await cluster.advance(100);
    expect(terms).toHaveLength(2);
    expect(fate).toStrictEqual({ value: undefined });
    expect(cluster.node.of("election.resign")).toHaveLength(1);
  });

  test("is campaigned in again if a guarded write is the first sign of the loss", async () => {
    const client = await ready();
    cluster.scripts["kv.put"] = request => request.fail("NOT_HELD", { reason: "broken" });
    cluster.scripts["election.resign"] = request =>
      request.ok(terms.length === 2 ? { released: true } : { released: false, ended: {} });
    const terms: number[] = [];
    const fate = watchFate(
      client.election("e").runWhileLeading("me", async leadership => {
        terms.push(leadership.token);
        if (terms.length === 2) return;
        const write = client.kv.put("state", "x", { heldBy: leadership });
        await write.catch(cause => {
          throw new Error("the state could not be written", { cause });
        });
      }),
    );
    await cluster.advance(100);
    expect(terms).toHaveLength(2);
    expect(fate).toStrictEqual({ value: undefined });
  });

  test("passes on the error that another grant is not held", async () => {
    const client = await ready();
    cluster.scripts["kv.put"] = request => request.fail("NOT_HELD", { reason: "expired" });
    const heldBy = { name: "other", token: 1 };
    const fate = watchFate(
      client.election("e").runWhileLeading("me", async () => {
        await client.kv.put("state", "x", { heldBy });
      }),
    );
    await cluster.advance(100);
    expect(fate.error).toMatchObject({ code: "NOT_HELD", details: { grant: heldBy } });
  });

  describe("of a client that has led once, in an outage", () => {
    /** Loses its lease, and the nodes for a minute. */
    async function leading(controller?: AbortController) {
      const client = await ready();
      const terms: number[] = [];
      const work = async ({ token, signal }: Leadership): Promise<void> => {
        terms.push(token);
        await new Promise(resolve => signal.addEventListener("abort", resolve));
      };
      const options = controller === undefined ? {} : { signal: controller.signal };
      const fate = watchFate(client.election("e").runWhileLeading("me", work, options));
      await cluster.settle();
      cluster.node.isDown = true;
      cluster.node.connection.cut();
      await cluster.advance(60_000);
      expect(fate).toEqual({});
      expect(terms).toHaveLength(1);
      return { client, terms, fate };
    }

    test("campaigns again at its end, however long it was", async () => {
      const { terms, fate } = await leading();
      cluster.node.isDown = false;
      await cluster.advance(5_000);
      expect(terms).toHaveLength(2);
      expect(fate).toEqual({});
    });

    test("ends when its signal fires, or when the client is closed", async () => {
      const controller = new AbortController();
      const told = await leading(controller);
      controller.abort("stop");
      await cluster.settle();
      expect(told.fate.error).toBe("stop");
      await cluster.close();
      const { client, fate } = await leading();
      void client.close();
      await cluster.advance(2000);
      expect(fate).toStrictEqual({ value: undefined });
      expect(cluster.loop.turn(Number.MAX_SAFE_INTEGER)).toBe(false);
    });
  });

  test("passes on an error of the work, and stops campaigning when its signal fires", async () => {
    const client = await ready();
    const error = new Error("mine");
    const failed = watchFate(
      client.election("e").runWhileLeading("me", () => Promise.reject(error)),
    );
    await cluster.settle();
    expect(failed.error).toBe(error);
    const controller = new AbortController();
    cluster.scripts["election.campaign"] = () => {};
    const { signal } = controller;
    const stopped = watchFate(
      client.election("e").runWhileLeading("me", () => Promise.resolve(), { signal }),
    );
    await cluster.settle();
    controller.abort("stop");
    await cluster.settle();
    expect(stopped.error).toBe("stop");
  });

  test("has a leader, or none", async () => {
    const client = await ready();
    const leader = { name: "e", key: "e/1", token: 1, lease: "b1", value: "me", sinceMs: 3 };
    cluster.scripts["election.leader"] = request => request.ok({ leader, revision: 4 });
    const known = await outcome(client.election("e").leader());
    expect(known).toMatchObject({ value: "me", token: 1 });
    expect([...(known?.bytes ?? [])]).toEqual([109, 101]);
    cluster.scripts["election.leader"] = request => request.ok({ revision: 4 });
    expect(await outcome(client.election("e").leader())).toBeNull();
  });
});
