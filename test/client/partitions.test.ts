/** What the conformance scenarios cannot see of a partition worker: its times, signals and logs. */
import { HandOverAsked, type Partition, partitionOf, StuckError } from "holdfast-client";
import { expect, test } from "vitest";
import { begin } from "../testing/begin.js";
import { read } from "../tidy/repository.js";

const untilTold = ({ signal }: Partition): Promise<void> =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

test("keys map to the partitions of the published vectors", () => {
  for (const { key, count, partition } of JSON.parse(read("clients/conformance/partitions.json"))) {
    expect(partitionOf(key, count), key).toBe(partition);
    expect(partitionOf(Buffer.from(key), count), key).toBe(partition);
  }
  expect(() => partitionOf(42 as never, 8)).toThrow("key must be");
  expect(() => partitionOf("a", 0)).toThrow("count must be");
});

test("the pause before a restart doubles up to 30 s, and each failure is reported", async () => {
  const t = await begin({ nodes: 1 });
  const errors: unknown[] = [];
  const set = t.connect().partitions("s", { count: 1 });
  void set.work(() => Promise.reject(new Error("boom")), { onError: error => errors.push(error) });
  await t.advance(500);
  for (const [at, seconds] of [1, 2, 4, 8, 16, 30, 30].entries()) {
    await t.advance(seconds * 1000);
    expect(errors).toHaveLength(at + 2);
  }
});

test("a stuck function can write, and keeps its partition until its client closes", async () => {
  const t = await begin({ nodes: 1 });
  const hf = t.connect({ quiet: true });
  const stop = new AbortController();
  const owners: Partition[] = [];
  const errors: unknown[] = [];
  const hang = (partition: Partition): Promise<void> => new Promise(() => owners.push(partition));
  const set = hf.partitions("s", { count: 1 });
  const options = { signal: stop.signal, onError: (error: unknown) => errors.push(error) };
  const failure = set.work(hang, options).catch(error => error);
  await t.advance(500);
  const next = t.connect().partitions("s", { count: 1 });
  void next.work(partition => owners.push(partition) && untilTold(partition));
  stop.abort();
  await t.advance(29_000);
  const [first] = owners as [Partition];
  expect(first.signal.reason).toBeInstanceOf(HandOverAsked);
  expect(errors).toEqual([]);
  await t.advance(1500);
  expect(errors).toEqual([expect.any(StuckError)]);
  expect(await t.until(failure)).toBeInstanceOf(StuckError);
  await t.advance(120_000);
  expect([owners.length, first.lossSignal.aborted]).toEqual([1, false]);
  await t.until(hf.kv.put("position", "1", { heldBy: first }));
  await t.until(hf.close());
  await t.advance(500);
  expect([owners.length, first.lossSignal.aborted]).toEqual([2, true]);
});

test("a worker that fails has released the partitions whose functions have returned", async () => {
  const t = await begin({ nodes: 1 });
  const hf = t.connect({ quiet: true, ttlMs: 15_000 });
  const hangIfMoved = async (partition: Partition): Promise<void> => {
    await untilTold(partition).catch(() => {});
    if (partition.signal.reason.reason === "moved") await new Promise(() => {});
  };
  const failure = hf
    .partitions("s", { count: 2, settleMs: 0 })
    .work(hangIfMoved, { onError: () => {} })
    .catch(error => {
      t.pause(hf); // The process exits.
      return error;
    });
  await t.advance(500);
  const started: number[] = [];
  const next = t.connect().partitions("s", { count: 2 });
  void next.work(partition => started.push(partition.index) && untilTold(partition));
  await t.advance(59_000);
  expect(started).toEqual([]);
  await t.advance(3000);
  expect(await t.until(failure)).toBeInstanceOf(StuckError);
  expect(started).toHaveLength(1);
  t.resume(hf);
});

test("even without a grace period, a function gets its margin to return", async () => {
  const t = await begin({ nodes: 1 });
  const stop = new AbortController();
  let finish = (): void => {};
  const work = t
    .connect({ ttlMs: 15_000 })
    .partitions("s", { count: 1 })
    .work(
      () =>
        new Promise<void>(resolve => {
          finish = resolve;
        }),
      { signal: stop.signal, graceMs: 0 },
    );
  await t.advance(500);
  stop.abort();
  await t.advance(2900);
  finish();
  await t.until(work);
});

test("a lost lease is logged once, and the worker gets its partitions back", async () => {
  const t = await begin({ nodes: 1 });
  const warnings: string[] = [];
  const hf = t.connect({ ttlMs: 5000, logger: { warn: line => warnings.push(line) } });
  const set = hf.partitions("s", { count: 8 });
  const work = set.work(untilTold);
  await t.advance(500);
  t.loseKeepAlives(hf, true);
  await t.advance(4000);
  t.loseKeepAlives(hf, false);
  await t.advance(5000);
  expect(await t.until(set.inspect())).toMatchObject({ workers: [{ joined: true }], unowned: [] });
  await t.until(Promise.all([hf.close(), work]));
  expect(warnings).toEqual([expect.stringContaining("partitions of s: joining again")]);
});

test("a failure is logged if an async onError rejects", async () => {
  const t = await begin({ nodes: 1 });
  const warnings: string[] = [];
  const hf = t.connect({ logger: { warn: line => warnings.push(line) } });
  const fail = (): Promise<void> => Promise.reject(new Error("boom"));
  void hf.partitions("s", { count: 1 }).work(fail, { onError: fail });
  await t.advance(500);
  expect(warnings).toEqual([
    expect.stringContaining("an onError callback has failed: boom"),
    expect.stringMatching(/s\/0 .* failed.*boom/s),
  ]);
});

test("a frozen owner sees on its signal that it is deposed, before any timer", async () => {
  const t = await begin({ nodes: 1 });
  const owners: Partition[] = [];
  const own = (partition: Partition) => owners.push(partition) && untilTold(partition);
  const frozen = t.connect({ quiet: true });
  void frozen.partitions("s", { count: 1 }).work(own);
  await t.advance(500);
  void t.connect().partitions("s", { count: 1 }).work(own);
  t.pause(frozen);
  await t.advance(25_000);
  expect(owners.map(({ signal }) => signal.aborted)).toEqual([true, false]);
});

/** A call lasts for `ms` and fails, unless it `returns`. It sets a note at `noteMs`. */
type Call = { readonly ms: number; readonly noteMs?: number; readonly returns?: true };
const fails: Call = { ms: 0 };

// biome-ignore format: one case per line.
test.each<[string, Call[], string[]]>([
  ["calls that time out are a series", [{ ms: 127_000 }, { ms: 127_000 }], ["failing"]],
  ["a call that outlasts all timeouts is no failure", [{ ms: 160_000 }, fails], []],
  ["progress ends a series", [fails, fails, { ms: 9000, noteMs: 2000 }, fails], ["failing", "row 7"]],
  ["a series can follow progress", [{ ms: 9000, noteMs: 2000 }, fails, fails], ["row 7", "failing"]],
  ["an early note hides no failure", [fails, fails, { ms: 9000, noteMs: 0 }, { ms: 0, returns: true }], ["failing", ""]],
  ["an early note follows the series", [fails, fails, { ms: 9000, noteMs: 0, returns: true }], ["failing", "row 7"]],
])("%s", async (_, calls, expected) => {
  const t = await begin({ nodes: 1 });
  const hf = t.connect();
  const running: [Partition, (error?: Error) => void][] = [];
  const fn = (partition: Partition): Promise<void> =>
    new Promise((resolve, reject) => running.push([partition, e => (e ? reject(e) : resolve())]));
  void hf.partitions("s", { count: 1 }).work(fn, { onError() {} });
  const shown = [""];
  const pass = async (ms: number): Promise<void> => {
    await t.advance(ms);
    await t.advance(100);
    const { holders } = await t.until(hf.call("lock.inspect", { name: "s/0" }));
    const progress = (holders[0]?.progress ?? "").replace(/ for \d+ s: boom$/, "");
    if (progress !== shown.at(-1)) shown.push(progress);
  };
  for (const { ms, noteMs, returns } of calls) {
    while (running.length === 0) await pass(100);
    const [partition, end] = running.pop()!;
    if (noteMs !== undefined) {
      await pass(noteMs);
      partition.annotate("row 7");
    }
    await pass(ms);
    end(returns ? undefined : new Error("boom"));
    await pass(0);
  }
  expect(shown.slice(1)).toEqual(expected);
});

test("a note of onError is not progress", async () => {
  const t = await begin({ nodes: 1 });
  const hf = t.connect();
  let fail = (): void => {};
  const fn = (): Promise<void> => new Promise((_, reject) => (fail = () => reject(new Error("x"))));
  const onError = (_: unknown, partition: Partition): void => partition.annotate("waiting");
  void hf.partitions("s", { count: 1 }).work(fn, { onError });
  for (let call = 0; call < 2; call++) await t.advance(70_000).then(() => fail());
  await t.advance(500);
  const { findings } = await t.until(hf.call("diagnosis.list", {}));
  expect(findings).toMatchObject([{ code: "partitions-failing" }]);
});
