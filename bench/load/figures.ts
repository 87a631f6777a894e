/** The result of `npm run bench`, and its table: on the terminal and in docs/PERFORMANCE.md. */
import type { Measured } from "../result-file.js";
import { ratioByRound, ratioText } from "./ratio.js";
import type { Report } from "./report.js";

export interface Line {
  readonly shape: {
    readonly workload: string;
    readonly workers: number;
    readonly connections: number;
  };
  /** By the name of the system. One is missing that does not do this, or failed. */
  readonly reports: Readonly<Record<string, Report>>;
  /** The operations per second in each round, by the name of the system. */
  readonly rates: Readonly<Record<string, readonly number[]>>;
}

export interface Load extends Measured {
  readonly singleWorkerRounds: number;
  readonly measureMs: number;
  readonly lines: readonly Line[];
}

const TITLES: Readonly<Record<string, string>> = {
  etcd: "etcd",
  zookeeper: "ZooKeeper",
  redlock: "redlock, three Redis",
};

export const title = (peer: string): string => TITLES[peer] ?? peer;

/** Those that have a report. */
export const peersOf = (lines: readonly Line[]): readonly string[] =>
  Object.keys(TITLES).filter(peer => lines.some(({ reports }) => reports[peer] !== undefined));

export const rate = (perSecond: number): string => Math.round(perSecond).toLocaleString("en-US");

function figures(report: Report | undefined): string {
  if (report === undefined) return "–";
  const { perSecond, p50Ms, p99Ms, errors } = report;
  const wrong = errors === 0 ? "" : `, ${errors} errors`;
  return `${rate(perSecond)}/s, ${p50Ms.toFixed(2)} / ${p99Ms.toFixed(2)} ms${wrong}`;
}

/** Returns Holdfast's rate divided by the rate of the other system. */
const times = (
  ours: readonly number[] | undefined,
  theirs: readonly number[] | undefined,
): string =>
  ours === undefined || theirs === undefined ? "–" : ratioText(ratioByRound(ours, theirs));

export function headRow(peers: readonly string[]): readonly string[] {
  const columns = peers.flatMap(peer => [title(peer), "ratio"]);
  const cells = ["Workload", "Workers", "Connections", "Holdfast: rate, p50 / p99", ...columns];
  return [`| ${cells.join(" | ")} |`, `|${"---|".repeat(cells.length)}`];
}

export function row({ shape, reports, rates }: Line, peers: readonly string[]): string {
  const { workload, workers, connections } = shape;
  const { holdfast } = reports;
  const columns = peers.flatMap(peer => [
    figures(reports[peer]),
    times(rates.holdfast, rates[peer]),
  ]);
  const cells = [`\`${workload}\``, workers, connections, figures(holdfast), ...columns];
  return `| ${cells.join(" | ")} |`;
}
