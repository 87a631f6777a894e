/**
 * `npm run bench -- docs` writes the figures of docs/PERFORMANCE.md and README.md between their
 * markers, from the files in `results/`. A test checks that the pages match those files.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import type { Failover } from "../failover.js";
import { headRow, type Load, peersOf, rate, row, title } from "../load/figures.js";
import type { Report } from "../load/report.js";
import type { Rates } from "../queues/rates.js";
import { type Measured, REPOSITORY } from "../result-file.js";
import { isBalancer } from "../silent-faults/cases.js";
import { MEASURED_KINDS, seconds } from "../silent-faults/figures.js";
import type { SilentFaults } from "../silent-faults/main.js";
import { PARTS, type PartName } from "./parts.js";
import { longest, queueCells, SECTIONS } from "./sections.js";
import { table } from "./table.js";

export const BEGIN = "<!-- figures: npm run bench -- docs writes them -->";
export const END = "<!-- end of the figures -->";
export const RESULTS = join(REPOSITORY, "bench/results");

export interface Published extends Measured {
  readonly durationS?: number;
}

/** The results with larger values, which are measured separately from the parts. */
export const DOCUMENT_RESULTS = [
  "documents-puts",
  "documents-other",
  "documents-queue-2kb",
  "documents-queue-20kb",
] as const;
type ResultName = PartName | (typeof DOCUMENT_RESULTS)[number] | "distant";

/** The result of the silent faults lists every client of every trial, so it is compressed. */
export const resultFile = (name: string): string =>
  name === "silent-faults" ? `${name}.json.gz` : `${name}.json`;

export function readResult(results: string, name: ResultName): Published | null {
  const file = join(results, resultFile(name));
  if (!existsSync(file)) return null;
  const bytes = readFileSync(file);
  return JSON.parse((file.endsWith(".gz") ? gunzipSync(bytes) : bytes).toString()) as Published;
}

function hardware({ machine: { cpu, cores, memoryGib, node } }: Measured): string {
  return `${cores} cores (${cpu}) with ${memoryGib} GiB of memory and Node ${node.slice(1)}`;
}

/** States when, at which commit and on which hardware the results were measured. */
function origin(runs: readonly Measured[], subject = "These figures"): string {
  const distinct = (read: (run: Measured) => string) => [...new Set(runs.map(read))].sort();
  const [dates, commits] = [distinct(({ at }) => at.slice(0, 10)), distinct(run => run.commit)];
  const machines = distinct(hardware);
  const [when, what, where] = [dates, commits, machines].map(list => list.join(" and "));
  return commits.length === 1 && machines.length === 1
    ? `${subject} were measured on ${when} at commit ${what}, on one machine: ${where}.`
    : `${subject} come from **different commits or machines**. They were measured on ${when} ` +
        `at commit ${what}, on ${where}.`;
}

function runRow(name: ResultName, run: Published): readonly string[] {
  const versions = Object.entries(run.peers ?? {}).map(([peer, version]) => `${peer} ${version}`);
  return [
    `[${name}](../bench/results/${resultFile(name)})`,
    run.at.slice(0, 10),
    run.commit,
    run.machine.load.toFixed(1),
    run.durationS === undefined ? "–" : `${run.durationS} s`,
    versions.join(", ") || "–",
    `\`${run.command}\``,
  ];
}

/** `runs` are in the order of `DOCUMENT_RESULTS`. */
function documentsSection(runs: readonly Measured[]): string[] {
  if (runs.length < DOCUMENT_RESULTS.length) return [];
  const [puts, other, small, large] = runs as [Load, Load, Rates, Rates];
  const lines = [...puts.lines, ...other.lines];
  return [
    "## Values of 2 KB and 20 KB",
    `${origin(runs)} Do not compare their rates with the rates of another machine.`,
    "The values are [JSON documents](../bench/README.md#larger-values) with non-ASCII text. " +
      "`locked-put` acquires a lock, writes under it and releases it, and `etcd-put` uses etcd's " +
      `Go client for both systems. Each ratio is the median and range of ${puts.rounds} rounds, or ` +
      `${small.rounds} for queues.`,
    [...headRow(["etcd"]), ...lines.map(line => row(line, ["etcd"]))].join("\n"),
    table(
      [
        `${small.concurrency} concurrent calls`,
        "Holdfast, three nodes",
        "BullMQ, one Redis",
        "Ratio",
      ],
      Object.entries({ "2 KB": small, "20 KB": large }).flatMap(([size, rates]) => [
        [`push, ${size}`, ...queueCells(rates, "push")],
        [`claim and acknowledge, ${size}`, ...queueCells(rates, "work")],
      ]),
    ),
  ];
}

function distantSection(run: Load): string[] {
  return [
    "## Nodes 40 ms apart",
    origin([run]),
    "A [relay](../bench/README.md#distant-nodes) adds a round trip of 40 ms between all nodes. Holdfast's " +
      "clients move to the leader, and etcd's stay on all three nodes, except in the `etcd-` rows, which " +
      `use etcd's Go client for both systems. Each ratio is the median and range of ${run.rounds} rounds.`,
    [...headRow(["etcd"]), ...run.lines.map(line => row(line, ["etcd"]))].join("\n"),
  ];
}

/** Returns the generated part of docs/PERFORMANCE.md for the files in the folder `results`. */
export function figures(results: string): string {
  const parts = PARTS.map(({ name }) => ({ name, run: readResult(results, name) }));
  const runs = parts.flatMap(({ name, run }) => (run === null ? [] : [{ name, run }]));
  const sections = parts.flatMap(({ name, run }) => {
    const { heading, blocks } = SECTIONS[name];
    const missing = `This has not been measured yet. Run \`npm run bench -- all ${name}\`.`;
    return [`## ${heading}`, ...(run === null ? [missing] : blocks(run as never))];
  });
  const documents = DOCUMENT_RESULTS.flatMap(name => {
    const run = readResult(results, name);
    return run === null ? [] : [{ name, run }];
  });
  const distant = readResult(results, "distant");
  const subject = "Unless a section names its own machine, its figures";
  const head = ["Result", "Date", "Commit", "Load average before the run", "Duration"];
  const blocks = [
    ...(runs.length === 0
      ? []
      : [
          origin(
            runs.map(({ run }) => run),
            subject,
          ),
        ]),
    ...sections,
    ...documentsSection(documents.map(({ run }) => run)),
    ...(distant === null ? [] : distantSection(distant as Load)),
    "## Runs and versions",
    table(
      [...head, "Other software", "Command"],
      [
        ...[...runs, ...documents].map(({ name, run }) => runRow(name, run)),
        ...(distant === null ? [] : [runRow("distant", distant)]),
      ],
    ),
  ];
  return `${blocks.join("\n\n")}\n`;
}

const HEADLINES = {
  "lock-cycle": "acquire and release a lock",
  "etcd-mutex": "the same, with etcd's Go client on both systems",
  put: "write a key",
  get: "read a key, linearizable",
};

/** Summarises the rows of Holdfast's clients that reach the nodes without a balancer. */
function vanishedLeader(result: SilentFaults | null): string[] {
  const trials = (result?.trials ?? []).filter(
    ({ name, route, system }) =>
      name === "leader-vanishes" && system === "holdfast" && !isBalancer(route),
  );
  if (trials.length === 0) return [];
  const clients = trials.flatMap(trial => trial.clients);
  const worst = longest(clients.flatMap(client => MEASURED_KINDS.map(kind => client[kind])));
  return [
    "When its host vanishes without closing connections, 54 directly connected clients can write, " +
      `lock and watch again within ${seconds(worst)} (the worst of ${trials.length} trials).`,
  ];
}

/** Returns the generated part of README.md, which shows 256 workers over 8 connections. */
export function headline(results: string): string {
  const load = readResult(results, "load") as Load | null;
  const failover = readResult(results, "failover") as Failover | null;
  const silent = readResult(results, "silent-faults") as SilentFaults | null;
  if (load === null || failover === null) return "Nothing has been measured yet.\n";
  const figure = (report: Report | undefined): string =>
    report === undefined ? "–" : `${rate(report.perSecond)}/s, p99 ${Math.round(report.p99Ms)} ms`;
  const peers = peersOf(load.lines);
  const rows = Object.entries(HEADLINES).map(([workload, what]) => {
    const line = load.lines.find(
      ({ shape }) =>
        shape.workload === workload && shape.workers === 256 && shape.connections === 8,
    );
    return [what, ...["holdfast", ...peers].map(name => figure(line?.reports[name]))];
  });
  const { median, most } = failover.everyClientMs;
  const killed =
    "When the leader is killed, eight busy clients can all write again after a median of " +
    `${Math.round(median)} ms (${most} ms in the worst of ${failover.kills} kills).`;
  const blocks = [
    table(
      ["Three nodes, 256 workers, 8 connections, 32-byte values", "Holdfast", ...peers.map(title)],
      rows,
    ),
    [killed, ...vanishedLeader(silent)].join("\n"),
    `${origin([load, failover, ...(silent === null ? [] : [silent])])} The nodes and the clients shared those cores.`,
  ];
  return `${blocks.join("\n\n")}\n`;
}

/** Returns `page` with `text` between its markers. */
export function withFigures(page: string, text: string): string {
  const begin = page.indexOf(BEGIN);
  const end = page.indexOf(END);
  if (begin < 0 || end < begin) throw new Error("the page has lost its markers");
  return `${page.slice(0, begin + BEGIN.length)}\n\n${text}\n${page.slice(end)}`;
}

export function writePages(): void {
  const pages = { "docs/PERFORMANCE.md": figures, "README.md": headline };
  for (const [path, generate] of Object.entries(pages)) {
    const page = join(REPOSITORY, path);
    writeFileSync(page, withFigures(readFileSync(page, "utf8"), generate(RESULTS)));
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) writePages();
