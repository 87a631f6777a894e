/** When each kind of work is told of a loss, and what it sends once its function has stopped. */
import { describe, expect, test } from "vitest";
import { HoldfastError } from "../../clients/typescript/core/index.js";
import { KINDS, type Kind } from "../endings/table.js";
import { keepAll } from "./cluster.js";
import {
  FUNCTIONS,
  type FunctionKind,
  MARGIN_MS,
  RunningWork,
  rowsOf,
  stuck,
  TRUSTED_MS,
} from "./running-work.js";

/** A partition's worker leaves its set as soon as its lease is lost. */
const told = (kind: Kind, reason: string): string =>
  kind === "partition" ? `told ${reason}, partition.leave` : `told ${reason}`;

describe("after the cluster has taken the work away", () => {
  test.for(
    rowsOf({
      hold: "lock.release, heldToTheEnd false",
      "lock function": "rejected broken, lock.release",
      leader: "election.resign, election.campaign",
      partition: "lock.release, lock.acquire",
      item: "queue.nack return, queue.claim, onError broken",
      run: "onError broken, lock.release, job.claim",
      tick: "rejected broken",
    }),
  )("%s: the holder is told at once, and its return is no success", async ([kind, trace]) => {
    const work = await RunningWork.start(kind);
    const { lossSignal = work.hold.signal } = work.hold;
    work.takeAway();
    expect(await work.after(0)).toBe("told broken");
    expect(lossSignal.aborted).toBe(true);
    expect(work.hold.remainingMs).toBe(0);
    expect(await work.after(MARGIN_MS - 1)).toBe("");
    work.finish();
    expect(await work.after(0)).toBe(trace);
  });

  test.for(
    rowsOf<FunctionKind>({
      "lock function": "rejected RangeError, lock.release",
      leader: "election.resign, election.campaign",
      partition: "onError RangeError, lock.release, lock.acquire",
      item: "onError RangeError, queue.claim",
      run: "onError broken, lock.release, job.claim",
      tick: "rejected RangeError",
    }),
  )("%s: an unrelated error records no failure, and stops no worker", async ([kind, trace]) => {
    const work = await RunningWork.start(kind);
    work.takeAway();
    await work.after(0);
    work.fail();
    expect(await work.after(1000)).toBe(trace);
  });

  test.for(
    rowsOf<FunctionKind>({
      "lock function": "rejected broken, lock.release",
      leader: "election.resign, election.campaign",
      partition: "lock.release, lock.acquire",
      item: "onError AbortError, queue.claim",
      run: "onError broken, lock.release, job.claim",
      tick: "rejected broken",
    }),
  )("%s: the AbortError of an aborted operation counts as the loss", async ([kind, trace]) => {
    const work = await RunningWork.start(kind);
    work.takeAway();
    await work.after(0);
    work.fail(new DOMException("the operation was aborted", "AbortError"));
    expect(await work.after(0)).toBe(trace);
  });

  test.for(
    rowsOf<"leader" | "run" | "tick">({
      leader: "told FunctionFailed, election.resign, election.campaign",
      run: "onError HoldfastError, told FunctionFailed, lock.release",
      tick: "told FunctionFailed, lock.release, rejected HoldfastError",
    }),
  )("%s: a fenced write that is rejected before the event is no failure", async ([kind, trace]) => {
    const work = await RunningWork.start(kind);
    work.fail(new HoldfastError({ code: "NOT_HELD", message: "", details: { grant: work.id } }));
    expect(await work.after(0)).toBe(trace);
  });

  test.for(FUNCTIONS)("%s: a function that continues is reported, and not repeated", async kind => {
    const work = await RunningWork.start(kind);
    work.takeAway();
    await work.after(MARGIN_MS - 1);
    const isPartition = kind === "partition";
    expect(await work.after(1)).toBe(stuck(kind));
    expect(await work.after(29_999)).toBe("");
    const gaveUp = "partition.leave, rejected StuckError";
    expect(await work.after(1)).toBe(isPartition ? gaveUp : "");
  });

  test.for(KINDS)("%s: a holder that missed the event is told after it reconnects", async kind => {
    const work = await RunningWork.start(kind);
    const { scripts, node } = work.cluster;
    scripts["lock.check"] = request => request.fail("NOT_HELD", { reason: "expired" });
    scripts["kv.txn"] = request => request.fail("NOT_CLAIMED");
    node.connection.cut();
    expect(await work.after(100)).toContain("told expired");
    expect(work.hold.remainingMs).toBe(0);
  });
});

test.for(KINDS)("%s: the holder is told at once that its lease has ended", async kind => {
  const work = await RunningWork.start(kind);
  work.cluster.node.connection.send({ event: "leaseEnded", lease: work.lease, reason: "revoked" });
  expect(await work.after(0)).toBe(told(kind, "revoked"));
  expect(work.hold.remainingMs).toBe(0);
});

test("a partition's worker gives up a lease that may hold an unknown grant", async () => {
  const work = await RunningWork.request("partition");
  const { node } = work.cluster;
  node.connection.cut();
  await work.after(100);
  node.last("lock.acquire").fail("REQUEST_EXPIRED");
  expect(await work.after(1000)).toBe("partition.leave, lease.revoke, lock.acquire");
});

test.for(FUNCTIONS)("%s: a function has at least 2 s to stop, whatever its margin", async kind => {
  const work = await RunningWork.start(kind, { ttlMs: 5000 });
  work.takeAway();
  expect(await work.after(1999)).toBe("told broken");
  expect(await work.after(1)).toMatch(/^stuck/);
});

describe("without answers to keep-alives", () => {
  test.for(KINDS)("%s: a late answer does not bring the work back", async kind => {
    const work = await RunningWork.start(kind);
    work.ignoreKeepAlives();
    await work.after(TRUSTED_MS);
    keepAll(work.cluster.node.last("lease.keepalive"));
    await work.after(0);
    expect([work.hold.remainingMs, work.hold.signal.aborted]).toEqual([0, true]);
  });

  test("an item that arrives after the loss is given back, and the loss is reported", async () => {
    const work = await RunningWork.request("item");
    work.ignoreKeepAlives();
    await work.after(TRUSTED_MS);
    work.grant();
    expect(await work.after(0)).toMatch(/^onError unproven, queue.nack return/);
  });

  test.for(KINDS)("%s: the holder is told a margin before its lease is given up", async kind => {
    const work = await RunningWork.start(kind);
    work.ignoreKeepAlives();
    expect(await work.after(TRUSTED_MS - 1)).toBe("");
    expect(work.hold.remainingMs).toBe(1);
    expect(await work.after(1)).toBe(told(kind, "unproven"));
    expect(await work.after(MARGIN_MS - 1)).toBe("");
    expect(await work.after(1)).toMatch(/lease.revoke$/);
  });

  test.for(
    rowsOf<FunctionKind>({
      "lock function": "rejected unproven, lock.release",
      leader: "election.resign, election.campaign",
      partition: "lock.release, lease.revoke",
      item: "onError unproven, queue.nack retry, queue.claim",
      run: "onError unproven, lock.release, job.claim",
      tick: "rejected unproven",
    }),
  )("%s: a function that obeys its signal gives the work up", async ([kind, trace]) => {
    const work = await RunningWork.start(kind);
    work.ignoreKeepAlives();
    await work.after(TRUSTED_MS);
    work.abort();
    expect(await work.after(0)).toBe(trace);
  });

  test.for(
    rowsOf<FunctionKind>({
      "lock function": "rejected unproven, lock.release",
      leader: "election.resign, election.campaign",
      partition: "lock.release, lease.revoke",
      item: "queue.ack, queue.claim",
      run: "slot.finish done, job.claim",
      tick: "rejected unproven",
    }),
  )("%s: only a worker records the return of an unaware function", async ([kind, trace]) => {
    const work = await RunningWork.start(kind, { isUnaware: true });
    work.ignoreKeepAlives();
    await work.after(TRUSTED_MS);
    work.finish();
    expect(await work.after(0)).toBe(trace);
  });
});
