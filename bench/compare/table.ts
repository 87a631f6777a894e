/** What two builds did, side by side. */
import { median } from "../load/report.js";
import type { Workload } from "../workloads.js";

/** Of one turn. Times of the processor are µs for one operation, NaN where they are unknown. */
export interface Figures {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly errors: number;
  readonly leader: number;
  /** The mean of the two. */
  readonly follower: number;
  readonly client: number;
  readonly all: number;
}

const ROWS: readonly (readonly [keyof Figures, string])[] = [
  ["perSecond", "operations a second"],
  ["p50Ms", "p50, ms"],
  ["p99Ms", "p99, ms"],
  ["leader", "CPU time, µs: leader"],
  ["follower", "each follower"],
  ["client", "client"],
  ["all", "all four"],
];

const figure = (value: number): string =>
  value >= 1_000 ? Math.round(value).toLocaleString("en-US") : value.toFixed(1);

/** `found`: the rounds of A and of B. The ratio is the median over the pairs, with its range. */
export function table(
  { workload, workers, connections }: Workload,
  names: readonly string[],
  found: readonly (readonly Figures[])[],
): string {
  const [a = [], b = []] = found;
  const rows = ROWS.filter(([key]) => !Number.isNaN(a[0]?.[key])).map(([key, what]) => {
    const ratios = a.map((each, at) => (b[at]?.[key] ?? 0) / each[key]).sort((x, y) => x - y);
    const [least = 0, most = 0] = [ratios[0], ratios.at(-1)];
    const medians = found.map(rounds => figure(median(rounds.map(each => each[key]))).padStart(10));
    const range = `(${least.toFixed(2)} to ${most.toFixed(2)})`;
    return `${what.padStart(27)}${medians.join("")}   × ${median(ratios).toFixed(2)} ${range}`;
  });
  const errors = found.map(rounds => rounds.reduce((sum, each) => sum + each.errors, 0));
  const head = `${workload}/${connections}, ${workers} workers`;
  return [
    `\n${head.padEnd(27)}${names.map(name => name.padStart(10)).join("")}`,
    ...rows,
    ...(errors.some(count => count > 0) ? [`errors: ${errors.join(" and ")}`] : []),
  ].join("\n");
}
