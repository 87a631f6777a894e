/** Compares the counted size of each kind of object, in each of its states, with its real heap. */
import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { STATE_LIMITS, type StateMachine } from "../../../src/state/index.js";
import { ReplicatedState } from "../../../src/state/replicated-state.js";
import { restored } from "../driver.js";
import { CASES, type Case } from "./cases.js";
import { liveHeapBytes, World } from "./world.js";

/** The heap per counted byte that the first estimate of the limit assumes (`fitting-state.ts`). */
const ESTIMATED = 1.3;
/** Above the estimate, the leader lowers the limit while such objects are still being admitted. */
const MEASURED = 1.5;
/** Just above a power of two, where hash tables are half empty. */
const COUNT = 4_200;

/** The tables that are not counted, and the limit that bounds each of them instead. */
const BOUNDED = {
  history: "historyBytes",
  endedLeases: "endedLeasesKept",
  endedRequests: "endedEntriesKept, and less in a tight state",
  durations: "MAX_DURATIONS_BYTES, and less in a tight state",
  outputs: "its share of the jobs' budget",
  mutes: "MAX_MUTES",
  skipped: "MAX_SKIPPED",
  postponed: "the leases of one skipped command",
};
const NOT_TABLES = ["limits", "quietTime", "applying", "keys"];

test("every table of the state is measured, or has a limit of its own", () => {
  const tables = Object.entries(new ReplicatedState(nodeBytes, STATE_LIMITS))
    .filter(([name, value]) => value instanceof Object && !NOT_TABLES.includes(name))
    .map(([name]) => name);
  const measured = Object.values(CASES).flatMap(one => one.tables);
  expect(new Set([...measured, ...Object.keys(BOUNDED)])).toEqual(new Set(tables));
});

interface Measurement {
  readonly stage: string;
  readonly countedBytes: number;
  readonly heapBytes: number;
  /** The heap of the same state if it is loaded from a snapshot, which shares fewer strings. */
  readonly loadedBytes: number;
}

function heapWithCopy(machine: StateMachine): number {
  const copy = restored(machine, 1 << 20);
  const bytes = liveHeapBytes();
  expect(copy.counters()).toEqual(machine.counters());
  return bytes;
}

function measure({ count = COUNT, limits, prepare, stages }: Case): Measurement[] {
  const uncounted = { historyRevisions: 1, endedEntriesKept: 1, endedLeasesKept: 1 };
  const world = new World(count, { ...uncounted, ...limits });
  prepare?.(world);
  const { machine } = world.driver;
  return Object.entries(stages).map(([stage, run]) => {
    run(world);
    // The history always keeps the last write, which may be large.
    world.do({ kind: "kv.put", key: "last", value: "" });
    const withCopy = heapWithCopy(machine);
    const heapBytes = liveHeapBytes();
    const countedBytes = machine.counters().stateBytes;
    return { stage, countedBytes, heapBytes, loadedBytes: withCopy - heapBytes };
  });
}

test.each(Object.entries(CASES))("%s need no more heap than the margin allows", async (_, one) => {
  const measurements = measure(one);
  // The heap is compared with its size afterwards, which includes what the compiler has allocated.
  await setImmediate();
  const emptyBytes = liveHeapBytes();
  const ratios = measurements.map(({ stage, countedBytes, heapBytes, loadedBytes }) => ({
    stage,
    ratio: Math.max(heapBytes - emptyBytes, loadedBytes) / countedBytes,
  }));
  const margin = one.grows === true ? ESTIMATED : MEASURED;
  expect(ratios.filter(({ ratio }) => !(ratio > 0.1 && ratio <= margin))).toEqual([]);
});
