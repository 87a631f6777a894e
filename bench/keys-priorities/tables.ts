/** The tables of the `keys-priorities` benchmark. */
import { rate } from "../load/figures.js";
import { ratioByRound, ratioText } from "../load/ratio.js";
import { median } from "../load/report.js";
import { table } from "../publish/table.js";
import type { KeyCosts, MemorySample } from "./keys.js";
import type { PriorityRates } from "./main.js";
import type { UrgentWaits } from "./urgent.js";

export function urgentTable(cases: readonly UrgentWaits[]): string {
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
  return table(
    ["Queue", "Urgent items' wait, median / longest", "Backlog done in"],
    cases.map(({ hasPriorities, medianWaitMs, longestWaitMs, backlogMs }) => [
      hasPriorities ? "with priorities" : "without priorities",
      `${seconds(medianWaitMs)} / ${seconds(longestWaitMs)}`,
      seconds(backlogMs),
    ]),
  );
}

export function priorityRatesTable({ concurrency, rates }: PriorityRates): string {
  const { holdfast, bullmq } = rates;
  const cells = (step: "push" | "work"): string[] => [
    ...[holdfast, bullmq].map(system => `${rate(median(system[step]))}/s`),
    ratioText(ratioByRound(holdfast[step], bullmq[step])),
  ];
  return table(
    [`${concurrency} concurrent calls`, "Holdfast, three nodes", "BullMQ, one Redis", "ratio"],
    [
      ["push", ...cells("push")],
      ["claim and acknowledge", ...cells("work")],
    ],
  );
}

export function keyCostsTable([few, many]: readonly [KeyCosts, KeyCosts]): string {
  return table(
    ["CPU time, by key", ...[few, many].map(({ items }) => `${rate(items)} items`), "ratio"],
    (["find", "cancel", "replace"] as const).map(operation => [
      operation,
      ...[few, many].map(({ us }) => `${median(us[operation]).toFixed(1)} µs`),
      ratioText(ratioByRound(many.us[operation], few.us[operation])),
    ]),
  );
}

export function memoryTable(samples: readonly MemorySample[]): string {
  return table(
    ["Replacements of 100 keys", ...samples.map(({ replacements }) => rate(replacements))],
    [
      ["Counted state, in bytes", ...samples.map(({ stateBytes }) => rate(stateBytes))],
      ["Heap, in MiB", ...samples.map(({ heapBytes }) => (heapBytes / 2 ** 20).toFixed(1))],
    ],
  );
}
