/** Programs must be able to tell a function's failure from a loss, and from a normal return. */
import { FunctionFailed, LockLostError } from "holdfast-client";
import { expect, test } from "vitest";
import { begin, fateOf } from "../testing/begin.js";

test("onError sees the signal of a failed handler before it fires", async () => {
  const t = await begin({ nodes: 1 });
  const queue = t.connect({ abortOnFailure: true }).queue("q");
  await queue.push(1);
  const seen: [AbortSignal, boolean][] = [];
  await queue.work(() => Promise.reject(new Error("boom")), {
    untilEmpty: true,
    onError: (_error, { signal }) => seen.push([signal, signal.aborted]),
  });
  expect(seen.map(([signal, was]) => [was, signal.reason.details.failed])).toEqual([[false, true]]);
});

test("without the option, a failure fires no signal, whose abort could end the process", async () => {
  const t = await begin({ nodes: 1 });
  const hf = t.connect();
  const signals: AbortSignal[] = [];
  const fail = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
    signals.push(signal);
    throw new Error("boom");
  };
  const onError = (): void => {};
  await expect(hf.lock("l").run(fail)).rejects.toThrow("boom");
  await hf.queue("q").push(1);
  await hf.queue("q").work(fail, { untilEmpty: true, onError });
  fateOf(hf.schedule("j", { every: "1m" }).work(fail, { onError }));
  await t.advance(61_000);
  expect(signals.slice(0, 3).map(({ aborted }) => aborted)).toEqual([false, false, false]);
});

test("the tasks of a partition's function outlast its return, but not its failure", async () => {
  const t = await begin({ nodes: 1 });
  const signals: AbortSignal[] = [];
  const before: boolean[][] = [];
  const follow = ({ signal }: { signal: AbortSignal }): void => {
    signals.push(signal);
    before.push(signals.map(({ aborted }) => aborted));
    if (signals.length === 2) throw new Error("boom");
  };
  fateOf(
    t
      .connect()
      .partitions("p", { count: 1 })
      .work(follow, { onError: () => {} }),
  );
  await t.advance(5000);
  expect(before).toEqual([[false], [false, false], [true, true, false]]);
});

// Programs exit when a signal's reason is a LockLostError.
test("no signal reports a failure as a lost lock", async () => {
  const t = await begin({ nodes: 1 });
  const hf = t.connect({ abortOnFailure: true });
  const boom = new Error("boom");
  const signals = new Map<string, AbortSignal>();
  const failAs = (kind: string) => async (hold: { signal: AbortSignal }) => {
    if (!signals.has(kind)) signals.set(kind, hold.signal);
    throw boom;
  };
  const onError = (): void => {};
  await hf.queue("q").push(1);
  fateOf(hf.lock("l").run(failAs("lock")));
  fateOf(hf.election("e").runWhileLeading("v", failAs("leader")));
  fateOf(hf.queue("q").work(failAs("item"), { onError }));
  fateOf(hf.schedule("once", { every: "1m" }).run(failAs("claimed run")));
  fateOf(hf.schedule("j", { every: "1m" }).work(failAs("job"), { onError }));
  fateOf(hf.partitions("p", { count: 1 }).work(failAs("partition"), { onError }));
  await t.advance(61_000);
  expect(signals.size).toBe(6);
  for (const [kind, { reason }] of signals) {
    expect(reason, kind).toBeInstanceOf(FunctionFailed);
    expect(reason, kind).not.toBeInstanceOf(LockLostError);
    expect(reason, kind).toMatchObject({ cause: boom, details: { failed: true } });
  }
});
