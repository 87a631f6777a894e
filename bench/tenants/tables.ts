/** The tables of the `tenants` benchmark. */
import { rate } from "../load/figures.js";
import { ratioByRound, ratioText } from "../load/ratio.js";
import { median } from "../load/report.js";
import { table } from "../publish/table.js";
import type { Fairness } from "./fairness.js";
import type { TenantRates } from "./main.js";
import type { Throttled } from "./throttled.js";

export function fairnessTable(cases: readonly Fairness[]): string {
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
  return table(
    [
      ...["Case", "Small tenants' wait, median / longest", "Rejected calls"],
      ...["Burst done in", "Most at once for a tenant"],
    ],
    cases.map(({ name, medianWaitMs, longestWaitMs, rejectedCalls, burstMs, mostAtOnce }) => [
      ...[name, `${seconds(medianWaitMs)} / ${seconds(longestWaitMs)}`],
      ...[rate(rejectedCalls), seconds(burstMs), mostAtOnce],
    ]),
  );
}

export function tenantRatesTable({ tenants, concurrency, rates }: TenantRates): string {
  const cells = (step: "push" | "work"): string[] => [
    `${rate(median(rates.tenants[step]))}/s`,
    ...[rates.labels[step], rates.bullmq[step]].flatMap(others => [
      `${rate(median(others))}/s`,
      ratioText(ratioByRound(rates.tenants[step], others)),
    ]),
  ];
  return table(
    [
      ...[`${concurrency} concurrent calls`, `${rate(tenants)} tenants`],
      ...["The same labels, no tenants", "ratio", "BullMQ, plain queue", "ratio"],
    ],
    [
      ["push", ...cells("push")],
      ["claim and acknowledge", ...cells("work")],
    ],
  );
}

export function throttledTables({ claims: [few, many], sweeps }: Throttled): string[] {
  const operations = {
    "Raising the default rate, which releases every tenant": sweeps.changeMs,
    "The longest step of that change": sweeps.changeStepMs,
    "Summarising the tenants for the diagnosis": sweeps.summaryMs,
    "The longest step of listing the tenants": sweeps.listStepMs,
  };
  return [
    table(
      ["99% throttled", ...[few, many].map(({ tenants }) => `${rate(tenants)} tenants`), "ratio"],
      [
        [
          "CPU time for a claim",
          ...[few, many].map(({ us }) => `${median(us).toFixed(1)} µs`),
          ratioText(ratioByRound(many.us, few.us)),
        ],
      ],
    ),
    table(
      [`Operation on ${rate(many.tenants)} tenants`, "Time"],
      Object.entries(operations).map(([what, ms]) => [what, `${ms.toFixed(1)} ms`]),
    ),
  ];
}
