/** `schedule().work()` against a whole cluster on a virtual clock. */
import {
  type Client,
  type JobRun,
  type JobWorkOptions,
  LockLostError,
  type ScheduleOptions,
} from "holdfast-client";
import { describe, expect, test } from "vitest";
import type { TestCluster } from "../../src/testing/index.js";
import { begin, fateOf } from "./begin.js";

/** A schedule that is not due during a test, so that only `runNow` starts a run. */
const RARELY = { cron: "0 3 29 2 *" };
const OFTEN = { cron: "*/2 * * * * *" };
const TTL_MS = 6_000;

/** A worker of the job "report" on a client of its own. */
async function startWorker(
  t: TestCluster,
  schedule: ScheduleOptions,
  fn: (run: JobRun) => unknown = () => {},
  options: JobWorkOptions = {},
) {
  const client = t.connect({ ttlMs: TTL_MS });
  const job = client.schedule("report", schedule);
  const stop = new AbortController();
  const runs: JobRun[] = [];
  const errors: unknown[] = [];
  const perform = (run: JobRun): unknown => {
    runs.push(run);
    return fn(run);
  };
  const onError = (error: unknown): void => void errors.push(error);
  const fate = fateOf(job.work(perform, { signal: stop.signal, onError, ...options }));
  await t.advance(100);
  return { client, job, stop, runs, errors, fate };
}

/** Work that continues until the test calls `finish`, even if its signal fires. */
function slowWork() {
  let finish = (): void => {};
  const finished = new Promise<void>(resolve => {
    finish = resolve;
  });
  return { fn: () => finished, finish };
}

const untilAborted = ({ signal }: JobRun): Promise<unknown> =>
  new Promise(resolve => signal.addEventListener("abort", resolve));

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

/** Returns the states of the attempts at the latest run. */
async function attemptsOf(client: Client): Promise<string[] | undefined> {
  const [latest] = await all(client.schedule("report").runs());
  return latest?.attempts.map(({ state }) => state);
}

function expectEveryOtherSecond(runs: readonly JobRun[], atLeast: number): void {
  const times = runs.map(run => run.scheduledAt.getTime()).sort((a, b) => a - b);
  expect(times.length).toBeGreaterThanOrEqual(atLeast);
  const first = Math.floor((times[0] ?? 0) / 2_000) * 2_000;
  expect(times).toEqual(times.map((_, at) => first + at * 2_000));
}

describe("the workers of a job", () => {
  test("perform each scheduled run exactly once", async () => {
    const t = await begin();
    const a = await startWorker(t, OFTEN);
    const b = await startWorker(t, OFTEN);
    await t.advance(10_000);
    expectEveryOtherSecond([...a.runs, ...b.runs], 5);
    expect((await a.job.inspect())?.workers).toHaveLength(2);
    expect((await all(a.job.runs())).at(-1)).toMatchObject({ state: "done" });
    expect([...a.errors, ...b.errors]).toEqual([]);
  });

  test("take over the run of a frozen worker, which is then fenced", async () => {
    const t = await begin();
    const a = await startWorker(t, RARELY, untilAborted);
    const { slot } = await a.job.runNow();
    await t.advance(100);
    const b = await startWorker(t, RARELY);
    t.pause(a.client);
    await t.advance(TTL_MS / 2);
    expect(b.runs).toEqual([]);
    await t.advance(TTL_MS);
    expect(b.runs).toMatchObject([{ job: "report", scheduledAt: new Date(slot), attempt: 2 }]);
    expect(b.runs[0]?.token).toBeGreaterThan(a.runs[0]?.token ?? Number.NaN);
    t.resume(a.client);
    await t.advance(2_000);
    expect(a.errors).toEqual([expect.any(LockLostError)]);
    expect(await attemptsOf(b.client)).toEqual(["abandoned", "done"]);
  });

  test("keep a run in progress and their waiting claims across a leader change", async () => {
    const t = await begin();
    const work = slowWork();
    const a = await startWorker(t, RARELY, work.fn);
    await a.job.runNow();
    await t.advance(100);
    await t.dropLeader();
    work.finish();
    await t.advance(100);
    expect(await attemptsOf(a.client)).toEqual(["done"]);
    await a.job.runNow();
    await t.advance(100);
    expect(a.runs.map(run => run.attempt)).toEqual([1, 1]);
    expect(a.errors).toEqual([]);
  });

  test("continue with a new lease after an absence that is longer than the TTL", async () => {
    const t = await begin({ nodes: 1 });
    const a = await startWorker(t, OFTEN);
    const before = (await a.job.inspect())?.workers[0]?.lease;
    t.pause(a.client);
    await t.advance(10 * TTL_MS);
    t.resume(a.client);
    await t.advance(3_000);
    a.runs.length = 0;
    await t.advance(6_000);
    expectEveryOtherSecond(a.runs, 3);
    const workers = (await a.job.inspect())?.workers;
    expect(workers).toHaveLength(1);
    expect(workers?.[0]?.lease).not.toBe(before);
    expect((await all(a.job.runs())).map(run => run.state)).toContain("missed");
    expect(a.fate).toEqual({});
  });

  test("do not take over their own lost run while its work continues", async () => {
    const t = await begin({ nodes: 1 });
    const work = slowWork();
    const a = await startWorker(t, RARELY, work.fn);
    await a.job.runNow();
    t.loseKeepAlives(a.client, true);
    await t.advance(2 * TTL_MS);
    t.loseKeepAlives(a.client, false);
    await t.advance(TTL_MS);
    expect(a.runs.map(run => run.signal.aborted)).toEqual([true]);
    work.finish();
    await t.advance(2_000);
    expect(await attemptsOf(a.client)).toEqual(["abandoned", "done"]);
  });

  test("follow the definition of the worker that started last", async () => {
    const t = await begin({ nodes: 1 });
    const older = await startWorker(t, RARELY);
    (await startWorker(t, OFTEN)).stop.abort();
    await t.dropLeader();
    older.runs.length = 0;
    await t.advance(6_000);
    expect(older.runs.length).toBeGreaterThanOrEqual(3);
    expect((await older.job.inspect())?.definition).toMatchObject(OFTEN);
  });

  test("declare a job again after it was forgotten", async () => {
    const t = await begin({ nodes: 1 });
    const a = await startWorker(t, RARELY);
    await a.job.runNow();
    await t.advance(100);
    expect(await a.job.forget()).toBe(1);
    await t.advance(100);
    expect(await a.job.inspect()).toMatchObject({ definition: RARELY, lastRuns: [] });
    await a.job.runNow();
    await t.advance(100);
    expect(a.runs).toHaveLength(2);
  });

  test("get no runs while the job is paused", async () => {
    const t = await begin({ nodes: 1 });
    const a = await startWorker(t, OFTEN);
    expect(await a.job.pause({ reason: "maintenance" })).toBe(true);
    a.runs.length = 0;
    await t.advance(6_000);
    expect(a.runs).toEqual([]);
    expect((await a.job.inspect())?.paused).toMatchObject({ why: "maintenance" });
    expect(await a.job.resume()).toBe(true);
    await t.advance(2_100);
    expectEveryOtherSecond(a.runs, 1);
  });

  test("share one lease, even for 1,000 jobs", async () => {
    const t = await begin({ nodes: 1 });
    const client = t.connect();
    const ran = new Set<string>();
    const stop = new AbortController();
    const working = Array.from({ length: 1_000 }, (_, at) =>
      client
        .schedule(`job-${at}`, { every: "20s" })
        .work(run => ran.add(run.job), { signal: stop.signal }),
    );
    await t.advance(22_000);
    expect(ran.size).toBe(1_000);
    const jobs = await all(client.jobs({ prefix: "job-", runs: 0 }));
    expect(jobs).toHaveLength(1_000);
    expect(new Set(jobs.map(({ workers }) => workers[0]?.lease)).size).toBe(1);
    stop.abort();
    await t.until(Promise.all(working));
  }, 120_000);
});

describe("a run", () => {
  test("that throws is retried as often as `retries` allows", async () => {
    const t = await begin({ nodes: 1 });
    const a = await startWorker(t, { ...RARELY, retries: 2 }, () => {
      throw new Error("the disk is full");
    });
    await a.job.runNow();
    await t.advance(120_000);
    expect(a.runs.map(run => run.attempt)).toEqual([1, 2, 3]);
    expect(a.errors).toHaveLength(3);
    expect(await all(a.job.runs())).toMatchObject([{ state: "failed", note: "the disk is full" }]);
  });

  test("that exceeds `maxRun` is aborted, and fails once its work has stopped", async () => {
    const t = await begin({ nodes: 1 });
    const work = slowWork();
    const a = await startWorker(t, { ...RARELY, maxRun: "2s" }, work.fn);
    await a.job.runNow();
    await t.advance(3_000);
    expect(a.runs[0]?.signal.reason).toMatchObject({ name: "TimeoutError" });
    expect(await attemptsOf(a.client)).toEqual(["running"]);
    work.finish();
    await t.advance(100);
    expect(await attemptsOf(a.client)).toEqual(["failed"]);
  });

  test("keeps the outcome that its work has recorded", async () => {
    const t = await begin({ nodes: 1 });
    const a = await startWorker(t, RARELY, run => run.fail("no input"));
    await a.job.runNow();
    await t.advance(100);
    expect(await all(a.job.runs())).toMatchObject([{ state: "failed", note: "no input" }]);
    expect(a.errors).toEqual([]);
  });
});

describe("a worker that is told to stop", () => {
  test("lets its run finish and then leaves the list of workers", async () => {
    const t = await begin({ nodes: 1 });
    const work = slowWork();
    const a = await startWorker(t, RARELY, work.fn);
    await a.job.runNow();
    await t.advance(100);
    a.stop.abort();
    await t.advance(3 * TTL_MS);
    expect([a.fate, a.runs[0]?.signal.aborted]).toEqual([{}, false]);
    work.finish();
    await t.advance(100);
    expect(a.fate).toHaveProperty("value");
    expect(await a.job.inspect()).toMatchObject({ workers: [], lastRuns: [{ state: "done" }] });
  });

  test("hands its run to another worker after `drain`", async () => {
    const t = await begin({ nodes: 1 });
    const a = await startWorker(t, RARELY, untilAborted, { drain: "2s" });
    await a.job.runNow();
    await t.advance(100);
    const b = await startWorker(t, RARELY);
    a.stop.abort();
    await t.advance(1_900);
    expect(b.runs).toEqual([]);
    await t.advance(1_000);
    expect(a.fate).toHaveProperty("value");
    expect(await attemptsOf(b.client)).toEqual(["abandoned", "done"]);
  });

  test("because its client closes aborts its run", async () => {
    const t = await begin({ nodes: 1 });
    const a = await startWorker(t, RARELY, untilAborted);
    await a.job.runNow();
    await t.advance(100);
    await t.until(a.client.close());
    await t.advance(100);
    expect(a.fate).toHaveProperty("value");
    expect(await attemptsOf(t.connect())).toEqual(["abandoned"]);
  });
});

test.for<[string, ScheduleOptions]>([
  ["an hour that does not exist", { cron: "0 25 * * *" }],
  ["an unknown time zone", { cron: "0 3 * * *", tz: "Europe/Atlantis" }],
  ["an interval that is not whole seconds", { every: 1_500 }],
  ["no schedule", {}],
])("work() rejects a definition with %s", async ([, schedule]) => {
  const t = await begin({ nodes: 1 });
  const a = await startWorker(t, schedule);
  expect(a.fate.error).toMatchObject({ code: "INVALID_PARAMETER" });
  expect(await a.job.inspect()).toBeNull();
});

test("a worker that was frozen for longer than its lease is listed again", async () => {
  const t = await begin({ nodes: 1 });
  const a = await startWorker(t, RARELY);
  t.pause(a.client);
  await t.advance(2 * TTL_MS);
  t.resume(a.client);
  await t.advance(2 * TTL_MS);
  expect((await t.connect().schedule("report").inspect())?.workers).toHaveLength(1);
});
