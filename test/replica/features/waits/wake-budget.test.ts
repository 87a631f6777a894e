/** Waiting claims are woken in slices, and the work continues on an otherwise idle node. */
import { expect, it } from "vitest";
import { SHARES_MS } from "../../../../src/base/time-budget.js";
import { type ItemWaiter, ItemWaits } from "../../../../src/replica/features/waits/item-waits.js";
import { NodeTime } from "../../../../src/replica/kernel/clock/time.js";

/** Each call takes 1 ms. */
const SLICE = SHARES_MS.waitingClaims;
const CALLS = 2 * SLICE + 1;
const DUE_MS = 1_000;

function waiting(items: number, { givesWay = false } = {}) {
  const served: { queue: string; share: number }[] = [];
  const time = new NodeTime({ monotonicMs: () => served.length } as never);
  const core = { machine: {}, rechecks: new Set(), time } as never;
  const node = { items, isScheduled: false, waiters: 0 };
  const waits = new ItemWaits(
    core,
    () => node.items,
    () => {
      node.isScheduled = true;
    },
  );
  function enter(queue: string): void {
    const wake = (share = 0): void => {
      served.push({ queue, share });
      if (givesWay) waits.claimed(queue);
    };
    const waiter: Partial<ItemWaiter> = {
      waiterId: ++node.waiters,
      queue,
      lease: "l",
      request: "",
      wake,
      due: wake,
    };
    waits.enter(waiter as ItemWaiter, DUE_MS);
  }
  /** Returns the number of calls that each step has served. */
  function slices(hasWork = () => node.isScheduled, step = () => waits.flush()): number[] {
    const counts = [];
    while (hasWork() && counts.length < CALLS) {
      const before = served.length;
      node.isScheduled = false;
      step();
      counts.push(served.length - before);
    }
    return counts.filter(count => count > 0);
  }
  for (let call = 0; call < CALLS; call++) enter("q");
  return { node, waits, served, enter, slices };
}

it("one item that every call passes on wakes the calls in slices", () => {
  const { waits, slices } = waiting(1, { givesWay: true });
  waits.changed("q");
  expect(slices()).toEqual([SLICE, SLICE, 1]);
});

it("a backlog is shared equally across the slices, and the next backlog gets a new share", () => {
  const { node, waits, slices, served, enter } = waiting(5 * CALLS);
  waits.changed("q");
  expect(slices()).toEqual([SLICE, SLICE, 1]);
  node.items = CALLS + 50;
  enter("q");
  waits.changed("q");
  slices();
  expect(served.map(({ share }) => share)).toEqual([...Array(CALLS).fill(5), 50]);
});

it("a large fleet delays another queue by one slice", () => {
  const { waits, slices, served, enter } = waiting(CALLS);
  enter("other");
  for (const queue of ["q", "other"]) waits.changed(queue);
  slices();
  expect(served[SLICE]?.queue).toBe("other");
});

it("the calls of an ended lease are woken in slices", () => {
  const { waits, slices } = waiting(0);
  waits.leaseEnded("l");
  expect(slices()).toEqual([SLICE, SLICE, 1]);
});

it("calls with the same deadline are spread over several ticks", () => {
  const { waits, slices } = waiting(0);
  const isDue = () => waits.nextDueMs <= DUE_MS;
  expect(slices(isDue, () => waits.tick(DUE_MS))).toEqual([SLICE, SLICE, 1]);
});
