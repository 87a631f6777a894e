/** Programs must be able to tell a function's failure from a loss, and from a normal return. */
import { FunctionFailed, type Held, LockLostError } from "holdfast-client";
import { expect, test } from "vitest";
import { begin, fateOf } from "../testing/begin.js";
import { FUNCTIONS, type FunctionKind, RunningWork, rowsOf, TTL_MS } from "./running-work.js";

test.for(
  rowsOf<FunctionKind>({
    "lock function": "lock.release, rejected RangeError",
    leader: "election.resign, rejected RangeError",
    partition: "onError RangeError, told FunctionFailed, called",
    item: "onError RangeError, queue.nack, queue.claim",
    run: "onError RangeError, slot.finish failed",
    tick: "slot.finish failed, rejected RangeError",
  }),
)("%s: without abortOnFailure, a failure fires only a partition's signal", async row => {
  const [kind, trace] = row;
  const work = await RunningWork.start(kind, { abortOnFailure: false });
  work.fail();
  expect(await work.after(TTL_MS)).toBe(trace);
  expect(work.hold.remainingMs).toBe(0);
});

test.for(
  rowsOf<FunctionKind>({
    "lock function": "told FunctionFailed, lock.release | rejected RangeError",
    leader: "told FunctionFailed, election.resign | rejected RangeError",
    partition: "onError RangeError, told FunctionFailed | ",
    item: "onError RangeError, told FunctionFailed, queue.nack, queue.claim | ",
    run: "onError RangeError, told FunctionFailed, slot.finish failed | ",
    tick: "told FunctionFailed, slot.finish failed | rejected RangeError",
  }),
)("%s: after a failure, the signal fires before the work passes on", async ([kind, trace]) => {
  const work = await RunningWork.start(kind);
  const respond = work.withholdResponses();
  work.fail();
  const before = await work.after(100);
  respond();
  expect(`${before} | ${await work.after(0)}`).toBe(trace);
  expect(work.hold.lossSignal?.aborted).not.toBe(true);
});

test.for(FUNCTIONS)("%s: a task that looks only after the failure sees it too", async kind => {
  const work = await RunningWork.start(kind, { isUnaware: true });
  work.fail();
  await work.after(0);
  expect(work.hold.signal.reason).toMatchObject({ name: "FunctionFailed" });
  if (kind !== "item") expect(() => work.hold.assertHeld?.()).toThrow();
});

test.for(
  rowsOf<"item" | "run" | "tick">({
    item: "queue.nack",
    run: "slot.finish failed",
    tick: "slot.finish failed",
  }),
)("%s: a failure during an outage is recorded afterwards", async ([kind, outcome]) => {
  const work = await RunningWork.start(kind, { timeoutMs: 1000, isUnaware: true });
  const { node } = work.cluster;
  node.isDown = true;
  node.connection.cut();
  await work.after(0);
  work.fail();
  expect(await work.after(5000)).toBe(kind === "tick" ? "" : "onError RangeError");
  node.isDown = false;
  expect(await work.after(4000)).toContain(outcome);
});

test("a handle is released when its block throws, and its signal does not fire", async () => {
  const work = await RunningWork.start("hold");
  const block = async (): Promise<void> => {
    await using _held = work.hold as Held;
    throw new RangeError("boom");
  };
  await expect(work.cluster.outcome(block())).rejects.toThrow("boom");
  expect(await work.after(TTL_MS)).toBe("lock.release");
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
  const hf = t.connect();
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
