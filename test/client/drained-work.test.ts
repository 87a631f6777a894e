/** What each kind of work does when the signal that was passed to its call fires. */
import { describe, expect, test } from "vitest";
import { DRAIN_MS, type FunctionKind, MARGIN_MS, RunningWork, rowsOf } from "./running-work.js";

type Worker = "partition" | "item" | "run";

test.for(
  rowsOf({
    hold: " | lock.release, heldToTheEnd true",
    "lock function": " | lock.release, resolved",
    leader: " | election.resign, resolved",
    partition: "told HandOverAsked, partition.leave | lock.release, lease.revoke, resolved",
    item: " | queue.ack, lease.revoke, resolved",
    run: " | slot.finish done, lease.revoke, resolved",
    tick: " | slot.finish done, resolved",
  }),
)("%s: work that returns within the drain time has finished", async ([kind, trace]) => {
  const work = await RunningWork.start(kind);
  work.stop.abort();
  const before = await work.after(DRAIN_MS - 1);
  expect(work.hold.remainingMs).toBeGreaterThan(0);
  work.finish();
  expect(`${before} | ${await work.after(DRAIN_MS)}`).toBe(trace);
});

test.for(
  rowsOf<FunctionKind>({
    "lock function": "told FunctionFailed, lock.release, rejected RangeError",
    leader: "told FunctionFailed, election.resign, rejected RangeError",
    partition: "onError RangeError, lock.release, lease.revoke, resolved",
    item: "onError RangeError, told FunctionFailed, queue.nack, lease.revoke, resolved",
    run: "onError RangeError, told FunctionFailed, slot.finish failed, lease.revoke, resolved",
    // The function may have obeyed the caller's signal, so the run is abandoned.
    tick: "told FunctionFailed, lock.release, rejected RangeError",
  }),
)("%s: work that throws within the drain time has failed", async ([kind, trace]) => {
  const work = await RunningWork.start(kind);
  work.stop.abort();
  await work.after(0);
  work.fail();
  expect(await work.after(DRAIN_MS)).toBe(trace);
});

test.for(
  rowsOf<Exclude<Worker, "partition">>({
    item: "queue.ack | lease.revoke, resolved",
    run: "slot.finish done | lease.revoke, resolved",
  }),
)("%s: a draining worker keeps its lease until the outcome is recorded", async ([kind, trace]) => {
  const work = await RunningWork.start(kind);
  work.stop.abort();
  const respond = work.withholdResponses();
  work.finish();
  const before = await work.after(DRAIN_MS - 1);
  respond();
  expect(`${before} | ${await work.after(0)}`).toBe(trace);
});

test.for(
  rowsOf<Worker>({
    partition: "partition.leave, lease.revoke, resolved",
    item: "queue.nack return, lease.revoke, resolved",
    run: "slot.finish unused, lease.revoke, resolved",
  }),
)("%s: work that arrives as its worker stops is given back unused", async ([kind, trace]) => {
  const work = await RunningWork.request(kind);
  work.grant();
  work.stop.abort();
  expect((await work.after(0)).split(", ").sort()).toEqual(trace.split(", ").sort());
});

test.for(rowsOf<Exclude<Worker, "partition">>({ item: "queue.nack return", run: "lock.release" }))(
  "%s: without a drain time, a return at the worker's signal is no success",
  async row => {
    const [kind, outcome] = row;
    const work = await RunningWork.start(kind, { drainMs: 0, isUnaware: true });
    work.finish();
    work.stop.abort();
    expect(await work.after(0)).toContain(outcome);
  },
);

describe("after the drain time", () => {
  test.for(
    rowsOf<Worker>({
      partition: "lock.release, lease.revoke",
      item: "queue.nack return, onError AbortError, lease.revoke, resolved",
      run: "lock.release, lease.revoke, resolved",
    }),
  )("%s: even an unaware function that returns has not finished", async ([kind, trace]) => {
    for (const isUnaware of [false, true]) {
      const work = await RunningWork.start(kind, { isUnaware });
      work.stop.abort();
      await work.after(DRAIN_MS);
      work.finish();
      expect(await work.after(0)).toBe(trace);
    }
  });

  test.for(
    rowsOf<Worker>({
      partition: "stuck, onError StuckError, rejected StuckError |  | lock.release, lease.revoke",
      item:
        "told AbortError | stuck, onError StuckError, resolved | " +
        "queue.nack return, onError AbortError, lease.revoke",
      run: "told AbortError | stuck, onError StuckError, resolved | lock.release, lease.revoke",
    }),
  )("%s: a function that continues keeps its work", async row => {
    const [kind, trace] = row;
    const work = await RunningWork.start(kind);
    work.stop.abort();
    await work.after(DRAIN_MS - 1);
    const steps = [await work.after(1), await work.after(20 * MARGIN_MS)];
    expect(work.hold.lossSignal?.aborted ?? false).toBe(false);
    work.finish();
    expect([...steps, await work.after(0)].join(" | ")).toBe(trace);
  });
});
