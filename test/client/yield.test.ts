/** Requests to release a lock: each is reported, and only once. */
import { afterEach, describe, expect, test } from "vitest";
import { type Held, YieldAsked } from "../../clients/typescript/core/index.js";
import { Cluster, watchFate } from "./cluster.js";
import { uncaughtErrors } from "./uncaught.js";

let cluster = new Cluster();
afterEach(() => cluster.close());

type Told = [by: string | undefined, why: string | undefined, graceMs: number];

/** A holder, and the requests that its listener has received. */
async function holding() {
  cluster = new Cluster();
  const client = cluster.connect();
  const fate = watchFate(client.lock("x").acquire());
  await cluster.settle();
  const held = fate.value as Held;
  const told: Told[] = [];
  const off = listen(held, told);
  return { client, held, told, off };
}

const listen = (held: Held, told: Told[]): (() => void) =>
  held.onYieldAsked(asked => {
    expect(asked).toBeInstanceOf(YieldAsked);
    told.push([asked.by, asked.why, asked.graceMs]);
  });

/** The node pushes a request to release. */
async function ask(held: Held, by: string, why: string, graceMs: number): Promise<void> {
  const { key, name } = held;
  cluster.node.connection.send({ event: "yield", lease: "a1", key, name, graceMs, by, why });
  await cluster.settle();
}

describe("a holder that is asked to release", () => {
  test("receives each request, while its signal fires once, with the first", async () => {
    const { held, told } = await holding();
    const { yieldSignal } = held;
    await ask(held, "ops", "deploy", 30_000);
    await ask(held, "ops", "deploy", 30_000);
    await ask(held, "eve", "now", 0);
    expect(told).toEqual([
      ["ops", "deploy", 30_000],
      ["ops", "deploy", 30_000],
      ["eve", "now", 0],
    ]);
    expect(yieldSignal.reason).toMatchObject({ by: "ops" });
    held.assertHeld();
  });

  test("learns when it will be told to stop, but only for a break", async () => {
    const { held } = await holding();
    const { key, name, marginMs } = held;
    const stops: (number | undefined)[] = [];
    held.onYieldAsked(({ stopInMs }) => stops.push(stopInMs));
    const event = { event: "yield", lease: "a1", key, name, graceMs: 30_000 };
    cluster.node.connection.send(event);
    cluster.node.connection.send({ ...event, breaks: true });
    cluster.node.connection.send({ ...event, breaks: true, graceMs: 1 });
    await cluster.settle();
    expect(stops).toEqual([undefined, 29_700 - marginMs, 0]);
  });

  test("receives the newest of the earlier requests after it adds a listener, and not within that call", async () => {
    const { held } = await holding();
    await ask(held, "ops", "deploy", 30_000);
    await ask(held, "eve", "now", 0);
    const told: Told[] = [];
    listen(held, told);
    expect(told).toEqual([]);
    await cluster.settle();
    expect(told).toEqual([["eve", "now", 0]]);
  });

  test("receives no older request after a newer one", async () => {
    const { held } = await holding();
    const told: Told[] = [];
    const off = held.onYieldAsked(() => {
      off();
      listen(held, told);
    });
    const { key, name } = held;
    const event = { event: "yield", lease: "a1", key, name, graceMs: 0 };
    cluster.node.connection.send({ ...event, by: "ops" }, { ...event, by: "eve" });
    await cluster.settle();
    expect(told.map(([by]) => by)).toEqual(["eve"]);
  });

  test("receives nothing after its listener is removed, or after a release", async () => {
    const { held, told, off } = await holding();
    off();
    await ask(held, "ops", "deploy", 0);
    const late: Told[] = [];
    listen(held, late)();
    await cluster.settle();
    expect([told, late]).toEqual([[], []]);
    listen(held, late);
    void held.release();
    await ask(held, "ops", "deploy", 0);
    expect(late).toEqual([]);
  });

  test("receives on a new connection only requests that it missed", async () => {
    const { held, told } = await holding();
    await ask(held, "ops", "deploy", 30_000);
    const reconnectedWith = async (asked: object): Promise<void> => {
      cluster.scripts["lock.check"] = request => request.ok({ held: true, asked });
      cluster.node.connection.cut();
      await cluster.advance(1_000);
    };
    await reconnectedWith({ by: "ops", why: "deploy", graceMs: 29_500 });
    expect(told).toHaveLength(1);
    await reconnectedWith({ by: "eve", why: "deploy", graceMs: 20_000 });
    await reconnectedWith({ by: "eve", why: "deploy", graceMs: 25_000 });
    expect(told.slice(1)).toEqual([
      ["eve", "deploy", 20_000],
      ["eve", "deploy", 25_000],
    ]);
  });

  test("by the grant of a leader or a run as well", async () => {
    const { client } = await holding();
    cluster.scripts["slot.claim"] = request => {
      const { lease, job } = request.params;
      request.ok({ name: job, key: `${String(job)}/7`, token: 7, lease, revision: 7 });
    };
    const leading = watchFate(client.election("e").campaign("me"));
    const claim = watchFate(client.schedule("j").claim(1));
    await cluster.settle();
    for (const fate of [leading, claim]) {
      const told: Told[] = [];
      const held = fate.value as Held;
      listen(held, told);
      await ask(held, "ops", "deploy", 5);
      expect(told).toEqual([["ops", "deploy", 5]]);
    }
  });

  test("and throws in its listener causes an uncaught error, and other listeners run all the same", async () => {
    const { held, told } = await holding();
    const uncaught = uncaughtErrors();
    const own = new Error("the listener's own");
    held.onYieldAsked(() => {
      throw own;
    });
    listen(held, told);
    await ask(held, "ops", "deploy", 0);
    expect(told).toHaveLength(2);
    expect(uncaught).toEqual([own]);
    expect(cluster.node.connections).toHaveLength(1);
  });
});
