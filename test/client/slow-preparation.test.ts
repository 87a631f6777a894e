/** A slow name lookup or token function delays a connection, but does not prevent it. */
import dns from "node:dns";
import { afterEach, expect, test, vi } from "vitest";
import { lookupFor } from "../../clients/typescript/node/lookup.js";
import { Cluster, watchFate } from "./cluster.js";

afterEach(() => vi.restoreAllMocks());

test("a client waits for a slow token, without piling up requests", async () => {
  const cluster = new Cluster(3);
  const token = vi.fn(
    () => new Promise<string>(done => cluster.platform.after(8000, () => done("t"))),
  );
  const held = watchFate(cluster.connect({ token }).lock("a").acquire());
  await cluster.advance(8100);
  expect(held.value?.name).toBe("a");
  expect(token.mock.calls.length).toBeLessThanOrEqual(4);
  await cluster.close();
});

test("a slow lookup does not count against the node", async () => {
  const cluster = new Cluster();
  const { dial } = cluster.platform;
  vi.spyOn(cluster.platform, "dial").mockImplementation((url, events) => {
    let wire: ReturnType<typeof dial> | undefined;
    events.onLookup?.();
    const cancel = cluster.platform.after(5000, () => {
      events.choose?.(["10.0.0.1"]);
      wire = dial(url, events);
    });
    const close = () => (wire === undefined ? cancel() : wire.close());
    return new Proxy({} as ReturnType<typeof dial>, {
      get: (_target, name) => (name === "close" ? close : wire && Reflect.get(wire, name)),
    });
  });
  const held = watchFate(cluster.connect().lock("a").acquire());
  await cluster.advance(5100);
  expect(held.value?.name).toBe("a");
  await cluster.close();
});

test("a request for a token that hangs is repeated", async () => {
  const cluster = new Cluster(3);
  const token = vi.fn(async () => "t").mockReturnValueOnce(new Promise(() => {}));
  const held = watchFate(cluster.connect({ token }).lock("a").acquire());
  await cluster.advance(4000);
  expect(held.value?.name).toBe("a");
  await cluster.close();
});

test("attempts share a pending lookup, but not its result", async () => {
  const lookup = vi.spyOn(dns, "lookup").mockImplementation((() => {}) as never);
  vi.spyOn(performance, "now").mockReturnValue(0);
  const start = () => new Promise(done => lookupFor({} as never)("db.example", {}, done));
  const answer = () => (lookup.mock.lastCall as unknown[]).at(-1) as (...all: unknown[]) => void;
  const both = [start(), start()];
  answer()(null, [{ address: "10.0.0.1", family: 4 }]);
  expect(await Promise.all(both)).toEqual([null, null]);
  const third = start();
  answer()(new Error("not found"));
  expect([await third, lookup.mock.calls.length]).toEqual([new Error("not found"), 2]);
});
