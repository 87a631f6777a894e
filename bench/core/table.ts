/** The result of `bench core`, and its table on the terminal. */
import { rate } from "../load/figures.js";
import { ratioByRound, ratioText } from "../load/ratio.js";
import { median } from "../load/report.js";
import type { Measured } from "../result-file.js";
import type { Round } from "./measure.js";
import { type Row, unitsPerOperation } from "./rows.js";

export interface Line extends Row {
  readonly holdfast: readonly Round[];
  /** The rounds of etcd, or of the empty Node program. Empty if etcd was left out. */
  readonly rival: readonly Round[];
}

export interface Core extends Measured {
  readonly measureMs: number;
  readonly lines: readonly Line[];
  /** The interfaces and systems that could not be installed, each with the reason. */
  readonly leftOut: readonly string[];
  /** The rows that have no line because an operation failed, each with the reason. */
  readonly failures: readonly string[];
}

export const HEAD = [
  "| Interface | Operation | Variant | Holdfast | etcd | Speed ratio | Nodes' CPU µs | CPU ratio |",
  `|${"---|".repeat(8)}`,
].join("\n");

const counted = (count: number, noun: string): string[] =>
  count > 1 ? [`${rate(count)} ${noun}`] : [];

function names(row: Row, operation: string): string[] {
  const sizes = [...counted(row.callers, "callers"), ...counted(row.watchers, "watchers")];
  return [row.interface, [operation, ...sizes].join(", "), row.variant];
}

const micros = (us: number): string => (us < 10 ? us.toFixed(2) : rate(us));

function shown(values: readonly number[], text: (value: number) => string): string {
  return values.length > 0 && values.every(Number.isFinite) ? text(median(values)) : "–";
}

/** Returns the time of an operation if the row has one caller, or else a rate. */
export function speedText(row: Row, perSecond: number): string {
  if (unitsPerOperation(row) > 1) return `${rate(perSecond)} events/s`;
  return row.callers > 1 ? `${rate(perSecond)}/s` : `${micros(1e6 / perSecond)} µs`;
}

/** Returns a Markdown row, and a second row for the reader's figures if there are any. */
export function lineText(line: Line): string {
  const both = (field: keyof Round): [number[], number[]] => [
    line.holdfast.map(round => round[field] ?? Number.NaN),
    line.rival.map(round => round[field] ?? Number.NaN),
  ];
  const compared = (field: keyof Round, text: (value: number) => string): string[] => [
    ...both(field).map(values => shown(values, text)),
    ratioText(ratioByRound(...both(field))),
  ];
  const [ours, theirs, ratio] = compared("perSecond", perSecond => speedText(line, perSecond));
  const [ourCpu, theirCpu, cpuRatio] = compared("nodesCpuUs", micros);
  const figures =
    line.variant === "empty-node"
      ? [ours, `Node: ${theirs}`, `${timesAsLong(...both("perSecond"))} times as long`, "–", "–"]
      : [ours, theirs, ratio, `${ourCpu} / ${theirCpu}`, cpuRatio];
  const rows = [[...names(line, line.operation), ...figures]];
  if (line.holdfast[0]?.readsPerSecond !== undefined) {
    const reads = compared("readsPerSecond", perSecond => `${rate(perSecond)}/s`);
    rows.push([...names(line, `reads during ${line.operation}`), ...reads, "–", "–"]);
  }
  return rows.map(cells => `| ${cells.join(" | ")} |`).join("\n");
}

const timesAsLong = (rates: readonly number[], rivals: readonly number[]): string =>
  ratioText(ratioByRound(rivals, rates));
