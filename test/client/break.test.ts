/** How long breaking a grant may take if nobody answers, or if the holder needs time. */
import { afterEach, describe, expect, test } from "vitest";
import { UnavailableError } from "../../clients/typescript/core/index.js";
import { Cluster, watchFate } from "./cluster.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

function connect() {
  cluster = new Cluster();
  cluster.scripts["lock.inspect"] = request => request.ok({ name: "x", holders: [] });
  return cluster.connect({ timeoutMs: 2000 });
}

const which = { token: 7, reason: "stuck" };

describe("a break without a reachable node", () => {
  test.each([
    ["that asks first", {}],
    ["by force", { force: true }],
  ])("%s ends at the client's timeout, like any call", async (_title, how) => {
    const client = connect();
    cluster.node.isDown = true;
    const fate = watchFate(client.lock("x").break({ ...which, ...how }));
    await cluster.advance(1999);
    expect(fate).toEqual({});
    await cluster.advance(1);
    expect(fate.error).toBeInstanceOf(UnavailableError);
    expect(fate.error).toMatchObject({ outcome: "not-applied" });
  });

  test("ends with that error if a node answers that there is no quorum", async () => {
    const client = connect();
    cluster.scripts["lock.inspect"] = request => request.fail("NO_QUORUM");
    const fate = watchFate(client.lock("x").break(which));
    await cluster.advance(2000);
    expect(fate.error).toMatchObject({ code: "NO_QUORUM", outcome: "not-applied" });
    expect(cluster.node.of("lock.break")).toEqual([]);
  });
});

describe("a break that asks first", () => {
  // It takes as long as the holder's lease. Only the caller's own timeout ends it earlier.
  test("waits for the end of the grant without limit, also through an outage", async () => {
    const client = connect();
    const fate = watchFate(client.lock("x").break(which));
    await cluster.advance(3_600_000);
    cluster.node.isDown = true;
    cluster.node.connection.cut();
    await cluster.advance(60_000);
    cluster.node.isDown = false;
    await cluster.advance(5_000);
    expect(fate).toEqual({});
    const asked = cluster.node.of("lock.break");
    expect(asked.map(({ id, params }) => [id, params])).toEqual(
      Array(2).fill([asked[0]?.id, { name: "x", token: 7, why: "stuck" }]),
    );
    cluster.node.last("lock.break").ok({ broken: true });
    await cluster.settle();
    expect(fate).toStrictEqual({ value: undefined });
  });

  // Otherwise, without a reachable node, the call would never settle.
  test("waits no longer than the caller's timeout", async () => {
    const client = connect();
    const fate = watchFate(client.lock("x").break({ ...which, timeoutMs: 30_000 }));
    await cluster.advance(29_999);
    expect(fate).toEqual({});
    await cluster.advance(1);
    expect(fate.error).toMatchObject({ code: "OUTCOME_UNKNOWN" });
  });

  test("ends with its signal", async () => {
    const client = connect();
    const controller = new AbortController();
    const fate = watchFate(client.lock("x").break({ ...which, signal: controller.signal }));
    await cluster.advance(60_000);
    controller.abort("enough");
    await cluster.settle();
    expect(fate.error).toBe("enough");
  });
});

test("a break identifies the grant by its key, if given", async () => {
  const client = connect();
  watchFate(client.lock("x").break({ key: "x/7", reason: "stuck", force: true }));
  await cluster.settle();
  expect(cluster.node.last("lock.break").params).toEqual({ key: "x/7", why: "stuck", force: true });
});
