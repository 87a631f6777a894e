/** What each kind of work sends and reports when its function returns. */
import { expect, test } from "vitest";
import { RunningWork, rowsOf, TTL_MS } from "./running-work.js";

test.for(
  rowsOf({
    hold: "lock.release | heldToTheEnd true",
    "lock function": "lock.release | resolved",
    leader: "election.resign | resolved",
    partition: " | called",
    item: "queue.ack, queue.claim | ",
    run: "slot.finish done | ",
    tick: "slot.finish done | resolved",
  }),
)("%s: a return is recorded before the caller learns of it", async ([kind, trace]) => {
  const work = await RunningWork.start(kind, { abortOnFailure: true });
  expect(await work.after(4 * TTL_MS)).toBe("");
  const respond = work.withholdResponses();
  work.finish();
  const before = await work.after(999);
  respond();
  expect(`${before} | ${await work.after(1)}`).toBe(trace);
  expect(await work.after(4 * TTL_MS)).toBe("");
  expect(work.hold.signal.aborted).toBe(false);
  expect(work.hold.remainingMs > 0).toBe(kind === "partition");
});

test.for(
  rowsOf({
    hold: " | lock.release, heldToTheEnd true",
    "lock function": "resolved | lock.release",
    leader: "resolved | election.resign",
    partition: "called | ",
    item: " | queue.ack, queue.claim",
    run: " | job.claim, slot.finish done",
    tick: " | slot.finish done, resolved",
  }),
)("%s: a return during an outage is recorded afterwards", async ([kind, trace]) => {
  // The outage outlasts the timeout of ordinary calls, but not the lease.
  const work = await RunningWork.start(kind, { timeoutMs: kind === "hold" ? 10_000 : 1000 });
  const { node } = work.cluster;
  node.isDown = true;
  node.connection.cut();
  await work.after(0);
  work.finish();
  const during = await work.after(5000);
  node.isDown = false;
  expect(`${during} | ${await work.after(4000)}`).toBe(trace);
});
