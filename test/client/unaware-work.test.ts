/** Which members let a function notice an order to stop, so that its return no longer means done. */
import type { Item, JobRun } from "holdfast-client";
import { expect, test } from "vitest";
import { begin } from "../testing/begin.js";

/** A second function on the same lease, which shows when both have been told to stop. */
function witness() {
  let tell = (): void => {};
  const told = new Promise<void>(resolve => {
    tell = resolve;
  });
  const work = ({ signal }: { signal: AbortSignal }): Promise<void> => {
    signal.addEventListener("abort", tell);
    return told;
  };
  return { told, work };
}

test.for<[string, string, (run: JobRun) => unknown]>([
  ["nothing", "done", () => {}],
  ["remainingMs", "abandoned", run => run.remainingMs],
  ["assertHeld", "abandoned", run => run.assertHeld()],
  ["yieldSignal", "abandoned", run => run.yieldSignal],
  ["onYieldAsked", "abandoned", run => run.onYieldAsked(() => {})],
])("a run that uses %s and returns after a missed deadline is %s", async ([, state, use]) => {
  const t = await begin({ nodes: 1 });
  const worker = t.connect({ ttlMs: 5_000, quiet: true });
  const other = witness();
  const definition = { cron: "0 0 1 1 *", onAbandon: "close" } as const;
  const options = { onError() {} };
  const work = (run: JobRun): Promise<void> => {
    use(run);
    return other.told;
  };
  void worker.schedule("report", definition).work(work, options);
  void worker.schedule("witness", definition).work(other.work, options);
  await t.advance(500);
  const operator = t.connect();
  for (const job of ["report", "witness"]) await operator.call("job.run", { job });
  await t.advance(500);
  t.loseKeepAlives(worker, true);
  await t.until(other.told);
  await t.advance(5_000);
  const states: string[] = [];
  for await (const run of operator.schedule("report").runs()) states.push(run.state);
  expect(states).toEqual([state]);
});

test.for<[string, string, (item: Item<string>) => unknown]>([
  ["nothing", "done", () => {}],
  ["remainingMs", "repeated", item => item.remainingMs],
])("a handler that uses %s and returns after a missed deadline is %s", async ([, fate, use]) => {
  const t = await begin({ nodes: 1 });
  const worker = t.connect({ quiet: true });
  const other = witness();
  let calls = 0;
  await t
    .connect()
    .queue("jobs")
    .pushAll([{ value: "work" }, { value: "witness" }]);
  const handle = (item: Item<string>): Promise<void> => {
    if (item.value === "witness") return other.work(item);
    calls += 1;
    use(item);
    return other.told;
  };
  void worker.queue<string>("jobs").work(handle, { concurrency: 2, ttlMs: 5_000, onError() {} });
  await t.advance(500);
  t.loseKeepAlives(worker, true);
  await t.until(other.told);
  t.loseKeepAlives(worker, false);
  await t.advance(20_000);
  expect(calls).toBe(fate === "done" ? 1 : 2);
});
