/**
 * A process that was frozen, or whose machine was suspended, continues its work before any timer
 * fires. Every check of a hold must therefore read the clocks itself.
 */
import { describe, expect, test } from "vitest";
import { KINDS } from "../endings/table.js";
import {
  type FunctionKind,
  type Hold,
  MARGIN_MS,
  RunningWork,
  rowsOf,
  TRUSTED_MS,
  TTL_MS,
} from "./running-work.js";

/** Each check returns whether the hold is lost, or undefined if the hold does not offer it. */
const CHECKS: Readonly<Record<string, (hold: Hold) => boolean | undefined>> = {
  signal: hold => hold.signal.aborted,
  lossSignal: hold => hold.lossSignal?.aborted,
  remainingMs: hold => hold.remainingMs === 0,
  assertHeld: hold => {
    if (hold.assertHeld === undefined) return undefined;
    try {
      hold.assertHeld();
      return false;
    } catch {
      return true;
    }
  },
};

describe.for([
  { event: "freeze", pass: "stall", harmlessMs: TRUSTED_MS - 1 },
  { event: "suspension", pass: "sleep", harmlessMs: MARGIN_MS },
] as const)("after a $event", ({ pass, harmlessMs }) => {
  test.for(KINDS)("%s: every check reports the loss before any timer has fired", async kind => {
    for (const [name, isLost] of Object.entries(CHECKS)) {
      const work = await RunningWork.start(kind);
      if (kind === "item" && isLost(work.hold) === undefined) continue;
      // A handler that has blocked may use up its margin, and still finish its item.
      const isItemSignal = kind === "item" && name === "signal" && pass === "stall";
      work.cluster[pass](harmlessMs + (isItemSignal ? MARGIN_MS : 0));
      expect(isLost(work.hold), name).toBe(false);
      work.cluster[pass](1);
      expect(isLost(work.hold), name).toBe(true);
      expect(await work.after(0), name).toMatch(/^told unproven/);
    }
  });

  test.for(KINDS)(
    "%s: a holder that only listens is told, although renewals succeed",
    async kind => {
      const work = await RunningWork.start(kind);
      work.cluster[pass](TTL_MS);
      expect(await work.after(TTL_MS / 3)).toMatch(/^told unproven/);
    },
  );

  test.for(KINDS)("%s: a grant that has waited in the socket starts no work", async kind => {
    const work = await RunningWork.request(kind);
    work.ignoreKeepAlives();
    work.grant();
    work.cluster[pass](TTL_MS);
    const trace = await work.after(1000);
    expect(trace).not.toContain("called");
    if (kind === "item") expect(trace).toContain("queue.nack return");
  });

  test("the client's own signal reports the loss before any timer has fired", async () => {
    const { client, cluster } = await RunningWork.start("hold");
    expect(client.signal.aborted).toBe(false);
    cluster[pass](TTL_MS);
    expect(client.signal.aborted).toBe(true);
  });

  test.for(
    rowsOf<FunctionKind>({
      "lock function": "told unproven, rejected unproven, lock.release",
      leader: "told unproven, election.resign, election.campaign",
      partition: "told unproven, lock.release, partition.leave, lease.revoke",
      // These functions were never told to stop, and the cluster rejects a late outcome.
      item: "queue.ack, queue.claim",
      run: "slot.finish done",
      tick: "told unproven, rejected unproven",
    }),
  )("%s: a return before any timer counts only for a worker's handler", async ([kind, trace]) => {
    const work = await RunningWork.start(kind);
    work.cluster[pass](TTL_MS);
    work.finish();
    expect(await work.after(0)).toBe(trace);
  });
});

test.for(KINDS)("%s: a correction of the wall clock is no suspension", async kind => {
  const work = await RunningWork.start(kind, { limitMs: 60_000 });
  work.cluster.setClock(3_600_000);
  expect(work.hold.remainingMs).toBe(TRUSTED_MS);
  expect(await work.after(TTL_MS)).toBe("");
});
