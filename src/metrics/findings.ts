/** How much needs a person, in Prometheus' text format. The labels have a fixed set of values. */
import type { FindingCount } from "../replica/coordinator/index.js";

const NAME = "holdfast_findings";

export function findingMetrics(counts: readonly FindingCount[]): string {
  const lines = [
    `# HELP ${NAME} What needs a person, as this node sees it: see holdfast why.`,
    `# TYPE ${NAME} gauge`,
    ...counts.map(
      ({ code, severity, count }) => `${NAME}{code="${code}",severity="${severity}"} ${count}`,
    ),
  ];
  return `${lines.join("\n")}\n`;
}
