/** The counter recipe, over a whole cluster in memory. */
import { readFileSync } from "node:fs";
import { type Client, counter } from "holdfast-client";
import { describe, expect, test, vi } from "vitest";
import { CLIENT_CONTEXT, type ClientContext } from "../../clients/typescript/core/context.js";
import { begin, fateOf } from "../testing/begin.js";

const INVALID = { code: "INVALID_PARAMETER" };

describe("a counter rejects, and leaves the key unchanged,", () => {
  test.each(["2", Number.NaN, Number.POSITIVE_INFINITY, {}, 2n])("the delta %o", async delta => {
    const hf = (await begin()).connect();
    await hf.kv.put("n", "500");
    await expect(counter(hf, "n").add(delta as number)).rejects.toMatchObject(INVALID);
    expect((await hf.kv.get("n"))?.value).toBe("500");
  });

  test.each(["1,000", '{"visits":7}', "NaN", "Infinity"])("the value %j", async value => {
    const hf = (await begin()).connect();
    await hf.kv.put("n", value);
    await expect(counter(hf, "n").add()).rejects.toMatchObject(INVALID);
    await expect(counter(hf, "n").get()).rejects.toThrow(`contains ${JSON.stringify(value)}`);
    expect((await hf.kv.get("n"))?.value).toBe(value);
  });

  test("a sum that overflows", async () => {
    const n = counter((await begin()).connect(), "n");
    await n.add(Number.MAX_SAFE_INTEGER);
    await expect(n.add(Number.MAX_SAFE_INTEGER)).rejects.toMatchObject(INVALID);
    expect(await n.get()).toBe(Number.MAX_SAFE_INTEGER);
  });
});

test("a counter accepts the texts that all clients accept, and stores exact sums", async () => {
  const hf = (await begin()).connect();
  const vectors = new URL("../../clients/conformance/counters.json", import.meta.url);
  for (const { stored, delta, sum } of JSON.parse(readFileSync(vectors, "utf8"))) {
    await hf.kv.put("n", stored);
    const result = await counter(hf, "n")
      .add(delta)
      .catch(({ code }) => code);
    expect(result, stored).toBe(sum === null ? INVALID.code : Number(sum));
    expect((await hf.kv.get("n"))?.value).toBe(sum ?? stored);
  }
});

test("a counter reads a number that a shell script has written with a line ending", async () => {
  const hf = (await begin()).connect();
  await hf.kv.put("n", "41\r\n");
  expect(await counter(hf, "n").add()).toBe(42);
});

test.each([
  ["", 1, 1],
  ["\n", 1, 1],
  ["5", null, 5],
  ["5", true, 6],
])("a counter with the value %j adds %o", async (value, delta, sum) => {
  const hf = (await begin()).connect();
  await hf.kv.put("n", value);
  expect(await counter(hf, "n").add(delta as number)).toBe(sum);
});

test("a counter works on a proxy that also wraps the client's parts", async () => {
  const traced = <T extends object>(object: T): T =>
    new Proxy(object, {
      get(target, name) {
        const value: unknown = Reflect.get(target, name);
        if (typeof value === "function") return value.bind(target);
        return typeof value === "object" && value !== null ? traced(value) : value;
      },
    });
  const n = counter(traced((await begin()).connect()), "n");
  expect(await Promise.all([n.add(), n.add()])).toEqual([1, 2]);
});

test("a counter works on a program's wrapper of the client", async () => {
  const hf = (await begin()).connect();
  await counter(new Proxy(hf, {}), "n").add();
  await counter(Object.create(hf), "n").add();
  expect(await counter({ kv: hf.kv } as Client, "n").add()).toBe(3);
});

describe("concurrent additions of one client", () => {
  /** Delays each write until `wait` resolves, and counts the writes. */
  function slowWrites(hf: Client, wait: () => Promise<unknown>) {
    const put = hf.kv.put.bind(hf.kv);
    return vi.spyOn(hf.kv, "put").mockImplementation((...args) => wait().then(() => put(...args)));
  }
  const never = () => new Promise<never>(() => {});

  test("take one write each, and return their own sums in order", async () => {
    const t = await begin();
    const hf = t.connect();
    const put = vi.spyOn(hf.kv, "put");
    const sums = await t.until(
      Promise.all(Array.from({ length: 200 }, () => counter(hf, "n").add())),
    );
    expect(sums).toEqual(Array.from({ length: 200 }, (_, i) => i + 1));
    expect(put).toHaveBeenCalledTimes(200);
  });

  test("do not time out while the additions ahead of them succeed", async () => {
    const t = await begin();
    const hf = t.connect({ timeoutMs: 1_000 });
    const put = slowWrites(hf, () => t.advance(400));
    const sums = await Promise.all(Array.from({ length: 10 }, () => counter(hf, "n").add()));
    expect(sums.at(-1)).toBe(10);
    expect(put).toHaveBeenCalledTimes(10);
  });

  test("fail within their own timeouts if the cluster does not respond", async () => {
    const t = await begin();
    const hf = t.connect();
    const limits: (number | undefined)[] = [];
    vi.spyOn(hf.kv, "get").mockImplementation(async (_key, options) => {
      limits.push(options?.timeoutMs);
      if (limits.length === 1) await never();
      throw new Error("no response");
    });
    void counter(hf, "n").add(1, { timeoutMs: Number.POSITIVE_INFINITY });
    const [short, long] = [500, 2_000].map(timeoutMs =>
      fateOf(counter(hf, "n").add(1, { timeoutMs })),
    );
    await t.advance(449);
    expect([short, long]).toEqual([{}, {}]);
    await t.advance(2);
    expect([short, long]).toMatchObject([{ error: { message: "no response" } }, {}]);
    expect(long).toEqual({});
    await t.advance(1_500);
    expect(limits).toEqual([Number.POSITIVE_INFINITY, 50, 200]);
  });

  test.each([
    [90, 100],
    [5_000, 1_000],
  ])("give the cluster time to respond after a block of %i ms", async (blockMs, timeoutMs) => {
    const t = await begin();
    const hf = t.connect({ timeoutMs: 1_000 });
    const get = vi.spyOn(hf.kv, "get").mockImplementationOnce(never);
    void counter(hf, "n").add();
    const waiting = counter(hf, "n").add();
    await t.advance(899);
    const { platform } = (hf as never as { [CLIENT_CONTEXT]: ClientContext })[CLIENT_CONTEXT];
    const afterBlockMs = platform.monotonicMs() + blockMs;
    const clock = vi.spyOn(platform, "monotonicMs");
    clock.mockReturnValueOnce(afterBlockMs).mockReturnValueOnce(afterBlockMs);
    await t.advance(2);
    expect(await waiting).toBe(1);
    expect(get).toHaveBeenLastCalledWith("n", { timeoutMs });
  });

  test("stop at their own signal, and neither that nor a failure holds up the rest", async () => {
    const t = await begin();
    const hf = t.connect();
    const { promise: released, resolve: release } = deferred();
    slowWrites(hf, () => released).mockImplementationOnce(async () => {
      await released;
      throw new Error("the first write fails");
    });
    const n = counter(hf, "n");
    const stop = new AbortController();
    const [first, aborted, last] = [{}, { signal: stop.signal }, {}].map(how =>
      fateOf(n.add(1, how)),
    );
    await t.advance(100);
    stop.abort(new Error("stopped"));
    await t.advance(100);
    expect([first, aborted?.error, last]).toEqual([{}, new Error("stopped"), {}]);
    release();
    await t.advance(100);
    expect([first?.error, last?.value]).toEqual([new Error("the first write fails"), 1]);
  });

  test("do not wait for another counter", async () => {
    const t = await begin();
    const hf = t.connect();
    vi.spyOn(hf.kv, "put").mockImplementationOnce(never as never);
    void counter(hf, "stuck").add();
    await t.advance(10);
    expect(await t.until(counter(hf, "n").add(), 1_000)).toBe(1);
  });
});

function deferred() {
  let resolve = () => {};
  const promise = new Promise<void>(settle => {
    resolve = settle;
  });
  return { promise, resolve };
}
