/**
 * `npm run bench -- queue-groups`: the cost of listing the groups of a million items in
 * 100,000 groups. A node runs steps for 10 ms at a time, so a slice lasts at most one step longer.
 */
import { listGroupItems, listGroups } from "#src/state/index.js";
import { QUEUE, StandingQueue } from "./standing-queue.js";

const ROUNDS = 3;
const { state } = new StandingQueue(1_000_000);

/** The CPU time includes that of the garbage collector's threads. */
function measure(read: string, steps: Iterator<void>): object {
  const cpuMs: number[] = [];
  for (let isDone = false; !isDone; ) {
    const before = process.cpuUsage();
    isDone = steps.next().done === true;
    const { user, system } = process.cpuUsage(before);
    cpuMs.push((user + system) / 1_000);
  }
  const totalMs = Math.round(cpuMs.reduce((sum, ms) => sum + ms));
  return { read, steps: cpuMs.length, cpuMs: totalMs, longestStepMs: Math.max(...cpuMs) };
}

const lastGroup = { name: QUEUE, group: "g99999", only: undefined, afterId: 0, limit: 1_000 };
console.table(
  Array.from({ length: ROUNDS }).flatMap(() => [
    measure("100 groups", listGroups(state, QUEUE, 100)),
    measure("10,000 groups", listGroups(state, QUEUE, 10_000)),
    measure("items of a group", listGroupItems(state, lastGroup)),
  ]),
);
