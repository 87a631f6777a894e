/** What each kind of work sends and reports when its function returns. */
import { expect, test } from "vitest";
import type { Claim, Item } from "../../clients/typescript/core/index.js";
import type { Script } from "./cluster.js";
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
  // The limit passes after the return, and must then fire no signal. A partition is still held.
  const limitMs = (kind === "partition" ? 20 : 6) * TTL_MS;
  const work = await RunningWork.start(kind, { limitMs });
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

test.for(
  rowsOf<"hold" | "lock function" | "leader">({
    hold: "heldToTheEnd false",
    "lock function": "rejected broken",
    leader: "election.campaign",
  }),
)("%s: a release that finds the grant ended reports the loss", async ([kind, trace]) => {
  const work = await RunningWork.start(kind);
  for (const op of ["lock.release", "election.resign"] as const)
    work.cluster.scripts[op] = request =>
      request.ok({ released: false, ended: { reason: "broken" } });
  work.finish();
  expect(await work.after(0)).toBe(trace);
});

test("a run's result is sent again if the outcome of that request is unknown", async () => {
  const work = await RunningWork.start("run");
  const { scripts, node } = work.cluster;
  const finish = scripts["slot.finish"] as Script;
  scripts["slot.finish"] = () => {};
  work.finish();
  await work.after(0);
  scripts["slot.finish"] = request => {
    scripts["slot.finish"] = finish;
    request.fail("REQUEST_EXPIRED");
  };
  node.connection.cut();
  expect(await work.after(1000)).toBe("job.claim, slot.finish done");
});

test.for(["item", "run", "tick"] as const)("%s: an outcome is sent only once", async kind => {
  for (const end of ["finish", "fail"] as const) {
    const work = await RunningWork.start(kind);
    const hold = work.hold as Partial<Item<unknown> & Claim>;
    await work.cluster.outcome(Promise.all([hold.ack?.(), hold.done?.()]));
    await work.after(0);
    work[end]();
    expect(await work.after(0)).not.toMatch(/ack|finish|release/);
  }
});
