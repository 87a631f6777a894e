/** The calls with which an operator controls a job, against a whole cluster on a virtual clock. */
import { type JobRun, RunStoppedError, type ScheduleOptions } from "holdfast-client";
import { expect, test } from "vitest";
import { begin } from "./begin.js";

/** A schedule that is not due during a test, so that only `runNow` starts a run. */
const RARELY = { cron: "0 3 29 2 *" };

async function working(options: ScheduleOptions, fn: (run: JobRun) => unknown) {
  const t = await begin();
  const job = t.connect({ owner: "ops" }).schedule("report", options);
  const errors: unknown[] = [];
  void job.work(fn, { onError: error => void errors.push(error) });
  await t.advance(100);
  return { t, job, errors };
}

test("a backfill repeats the failed times in order, and a dry run only lists them", async () => {
  const done: number[] = [];
  let isBroken = true;
  const { t, job } = await working({ every: "2s" }, run => {
    if (isBroken) throw new Error("no report", { cause: new Error("the disk is full") });
    done.push(run.scheduledAt.getTime());
  });
  await t.advance(6_000);
  await job.pause({ for: "1h", reason: "repair" });
  isBroken = false;
  const [attempt] = (await job.logs({ failed: true })).run?.attempts ?? [];
  expect(attempt?.output).toMatch(/^Error: no report\n +at .*Caused by: Error: the disk is full/s);

  const { times, added } = await job.backfill({ from: 0, dryRun: true });
  await t.advance(100);
  expect({ times: times.length, added, done }).toEqual({ times: 3, added: 0, done: [] });
  expect(await job.backfill({ from: new Date(0) })).toMatchObject({ times, added: 3 });
  await t.advance(1_000);
  expect(done).toEqual(times.map(({ slot }) => slot));
  await expect(job.repeat(done[0] ?? 0)).rejects.toMatchObject({ code: "SLOT_CLOSED" });
  expect(await job.cancelRequests()).toBe(0);
  expect((await job.inspect())?.paused).toMatchObject({
    why: "repair",
    untilMs: expect.any(Number),
  });
});

test("a stopped run fails at once with who stopped it, and is not retried", async () => {
  const { t, job, errors } = await working(
    { ...RARELY, retries: 3 },
    ({ signal }) =>
      new Promise((_, fail) => signal.addEventListener("abort", () => fail(signal.reason))),
  );
  const { slot } = await job.runNow();
  await t.advance(100);
  expect(await job.stop({ reason: "wrong data", grace: "1h" })).toMatchObject({ stopping: [slot] });
  await t.advance(5_000);
  expect(errors).toEqual([expect.any(RunStoppedError)]);
  expect((await job.logs({ at: slot })).run).toMatchObject({
    state: "failed",
    attempts: [{ note: "stopped by ops: wrong data", missing: "notStored" }],
  });
});

test("a worker stores its description and reports what it has declared", async () => {
  const { t, job } = await working({ ...RARELY, description: "€".repeat(100) }, () => {});
  // A new cluster stores neither until its members have agreed on a log entry format.
  await t.advance(2_000);
  expect(await job.inspect()).toMatchObject({
    description: "€".repeat(85),
    workers: [{ declared: expect.any(Object) }],
  });
});

test("an error whose causes form a cycle or cannot be read still fails its run", async () => {
  const cyclic = new Error("again");
  cyclic.cause = cyclic;
  const unreadable = Object.defineProperty(new Error("hidden"), "cause", {
    get: () => expect.unreachable(),
  });
  const thrown = [cyclic, unreadable];
  const { t, job } = await working({ ...RARELY, retries: 1 }, () => Promise.reject(thrown.shift()));
  await job.runNow();
  await t.advance(3_000);
  expect((await job.logs()).run?.attempts).toMatchObject([
    { state: "failed", output: cyclic.stack },
    { state: "failed", note: "hidden", missing: "notStored" },
  ]);
});

test("the option `lateMs` is rejected, and the error lists `late`", async () => {
  const client = (await begin()).connect();
  const options = { every: "1m", lateMs: 1_000 };
  expect(() => client.schedule("report", options)).toThrow(/^unknown option lateMs; .* late,/);
});

test("the option `why` is rejected, also beside `reason`", async () => {
  const client = (await begin()).connect();
  const [both, rejected] = [{ reason: "a", why: "b" }, { code: "UNKNOWN_FIELD" }];
  await expect(client.schedule("report").pause(both)).rejects.toMatchObject(rejected);
  await expect(client.queue("mails").purge("all", both)).rejects.toMatchObject(rejected);
});

test("a time in the place of the options is rejected instead of stopping every run", async () => {
  const { t, job } = await working(RARELY, () => {});
  const calls = [job.stop, job.pause, job.logs, job.cancelRequests];
  const codes = calls.map(call =>
    Reflect.apply(call, job, [new Date()]).catch((error: { code: string }) => error.code),
  );
  await t.advance(100);
  expect(await Promise.all(codes)).toEqual(calls.map(() => "INVALID_PARAMETER"));
});
