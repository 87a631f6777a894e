/** Measures the heap of a case in each of its stages, before and after a snapshot is loaded. */
import { setImmediate } from "node:timers/promises";
import { expect } from "vitest";
import type { StateMachine } from "../../../src/state/index.js";
import { restored } from "../driver.js";
import type { Case } from "./cases.js";
import { liveHeapBytes, World } from "./world.js";

/** The heap per counted byte that the first estimate of the limit assumes (`fitting-state.ts`). */
const ESTIMATED = 1.3;
/** Above the estimate, the leader lowers the limit while such objects are still being admitted. */
const MEASURED = 1.5;
/** Just above a power of two, where hash tables are half empty. */
const COUNT = 4_200;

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

export async function stagesOutsideMargin(one: Case) {
  const measurements = measure(one);
  // The heap is compared with its size afterwards, which includes what the compiler has allocated.
  await setImmediate();
  const emptyBytes = liveHeapBytes();
  const ratios = measurements.map(({ stage, countedBytes, heapBytes, loadedBytes }) => ({
    stage,
    ratio: Math.max(heapBytes - emptyBytes, loadedBytes) / countedBytes,
  }));
  const margin = one.grows === true ? ESTIMATED : MEASURED;
  return ratios.filter(({ ratio }) => !(ratio > 0.1 && ratio <= margin));
}
