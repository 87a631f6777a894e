/** What the caller of a worker learns about a function that was told to stop. */
import { LockLostError } from "holdfast-client";
import { expect, test } from "vitest";
import { begin } from "../testing/begin.js";

const aborted = (signal: AbortSignal): Promise<void> =>
  new Promise(resolve => signal.addEventListener("abort", () => resolve()));

test("a handler that returns after a missed deadline is reported, and its item is repeated", async () => {
  const t = await begin();
  const worker = t.connect();
  const stop = new AbortController();
  const attempts: number[] = [];
  const errors: unknown[] = [];
  await t.connect().queue("jobs").push(1);
  const work = worker.queue("jobs").work(
    async ({ attempt, signal }) => {
      if (attempts.push(attempt) > 1) return stop.abort();
      t.loseKeepAlives(worker, true);
      await aborted(signal);
      t.loseKeepAlives(worker, false);
    },
    { signal: stop.signal, ttlMs: 5_000, onError: error => errors.push(error) },
  );
  await t.until(work);
  expect(attempts).toEqual([1, 1]);
  expect(errors).toEqual([expect.any(LockLostError)]);
});

test("a run that is marked as done after a missed deadline is not reported as lost", async () => {
  const t = await begin();
  const worker = t.connect({ ttlMs: 5_000 });
  const stop = new AbortController();
  const errors: unknown[] = [];
  const states: string[] = [];
  const schedule = worker.schedule("report", { every: "10s" });
  const work = schedule.work(
    async run => {
      stop.abort();
      t.loseKeepAlives(worker, true);
      await aborted(run.signal);
      await run.done();
    },
    { signal: stop.signal, onError: error => errors.push(error) },
  );
  await t.until(work);
  expect(errors).toEqual([]);
  for await (const { state } of schedule.runs()) states.push(state);
  expect(states).toEqual(["done"]);
});
