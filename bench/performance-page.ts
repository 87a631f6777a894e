/**
 * `npm run bench -- docs`: writes the figures of docs/PERFORMANCE.md, and the few of README.md,
 * between their markers, from what the benches left in results/: the newest load-<date>.json,
 * failover.json, lines.json and those of queues. The benches call it when they have written there;
 * a test holds pages and results equal. It measures nothing, and no figure there is typed by hand.
 * The page has what a reader compares; the files have every figure.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { headRow, type Load, peersOf, rate, row, title } from "./load/figures.js";
import type { Report } from "./load/report.js";
import { DEPTH, depthSection, RATES, ratesSection } from "./queues/figures.js";
import { SECURITY, securitySection } from "./security/figures.js";

interface Machine {
  readonly cores: number;
  readonly cpu: string;
  readonly node?: string;
  /** The load average before the run: what else was at work. */
  readonly load?: number;
}

interface Spread {
  readonly median: number;
  readonly least: number;
  readonly most: number;
}

interface Failover {
  readonly kills: number;
  readonly withoutServiceMs: Spread;
  readonly everyClientMs: Spread;
  readonly gapAtReturnMs?: Spread;
}

interface Lines {
  readonly scale: {
    readonly lengths: readonly number[];
    readonly threads: readonly number[];
  };
  readonly rows: readonly {
    readonly what: string;
    readonly us: readonly number[];
    readonly ratio: number;
  }[];
  readonly threadUs: readonly number[];
  readonly bytesPerWaiter: { readonly session: number; readonly privateLease: number };
}

interface Latencies {
  readonly p50Ms: number;
  readonly p99Ms: number;
}

interface Mixed {
  readonly seconds: number;
  readonly phases: readonly {
    readonly beside: string;
    readonly steady: {
      readonly writes: Latencies;
      readonly newConnections: Latencies;
      readonly idle: Latencies;
      readonly lost: readonly string[];
    };
    readonly answered: Readonly<Record<string, number>>;
    readonly terms: number;
    readonly loadAverage: number;
  }[];
}

export const LINES_COMMAND = "npm run bench -- lock-queues";
export const BEGIN = "<!-- figures: npm run bench -- docs writes them -->";
export const END = "<!-- end of the figures -->";

const describe = ({ cpu, cores }: Machine): string => `${cpu.trim()}, ${cores} cores`;

function loadSection({ lines }: Load): readonly string[] {
  const peers = peersOf(lines);
  const byEtcdClient = lines.some(({ shape }) => shape.workload.startsWith("etcd-"));
  return [
    "## Compared with other systems",
    "",
    ...headRow(peers),
    ...lines.map(line => row(line, peers)),
    "",
    "Each `ratio` is Holdfast's rate divided by the rate of the system to its left.",
    ...(byEtcdClient
      ? ["In `etcd-put` and `etcd-mutex`, etcd's own Go client drives both systems."]
      : []),
    ...(lines.some(({ shape }) => shape.workload === "go-lock-cycle")
      ? ["In `go-lock-cycle`, Holdfast's Go client is compared with etcd's `concurrency.Mutex`."]
      : []),
    "",
  ];
}

function failoverSection(failover: Failover): readonly string[] {
  const { kills, withoutServiceMs, everyClientMs, gapAtReturnMs } = failover;
  const row = (what: string, { median, least, most }: Spread): string =>
    `| ${what} | ${Math.round(median)} ms | ${least} to ${most} ms |`;
  return [
    "## Failover",
    "",
    `The leader was killed ${kills} times with SIGKILL while 16 workers were writing.`,
    "",
    "| Measurement | Median | Range |",
    "|---|---|---|",
    row("Time without any acknowledged write", withoutServiceMs),
    row("Time until every client had a write acknowledged", everyClientMs),
    ...(gapAtReturnMs === undefined
      ? []
      : [row("Longest gap in writes while the killed node rejoined", gapAtReturnMs)]),
    "",
  ];
}

function linesSection({ scale, rows, threadUs, bytesPerWaiter }: Lines): readonly string[] {
  const us = (value = 0): string => value.toFixed(value < 100 ? 1 : 0);
  const [shortest = 0, longest = 0] = [scale.lengths[0], scale.lengths.at(-1)];
  // A request that is refused with DEADLOCK is the search below.
  const steps = rows.filter(row => !row.what.includes("DEADLOCK")).map(row => row.us.at(-1) ?? 0);
  const [few = 0, many = 0] = scale.threads;
  const [fewUs, manyUs] = threadUs;
  return [
    "## Long lock queues",
    "",
    `In a queue of ${rate(longest)} requests, the state machine needs ${us(Math.min(...steps))} to ` +
      `${us(Math.max(...steps))} µs to add or remove a request, pass the lock on, or look up a position. ` +
      `That is at most ${Math.max(...rows.map(row => row.ratio)).toFixed(1)} times as long as in a ` +
      `queue of ${rate(shortest)}. A deadlock search takes ${us(fewUs)} µs with ${rate(few)} actors ` +
      `that are each in two queues, and ${us(manyUs)} µs with ${rate(many)}, which is the maximum. ` +
      `A waiting request uses ${rate(bytesPerWaiter.session)} bytes of heap, or ` +
      `${rate(bytesPerWaiter.privateLease)} if it has its own lease.`,
    "",
  ];
}

function newestLoad(results: string): string | undefined {
  const names = existsSync(results) ? readdirSync(results) : [];
  const loads = names.filter(name => /^load-\d{4}-\d{2}-\d{2}\.json$/.test(name));
  return loads.sort().at(-1);
}

const parsed = (results: string, name: string): unknown =>
  JSON.parse(readFileSync(join(results, name), "utf8"));

function mixedSection({ seconds, phases }: Mixed): readonly string[] {
  const ms = ({ p50Ms, p99Ms }: Latencies): string => `${p50Ms.toFixed(1)} / ${p99Ms.toFixed(1)}`;
  const lost = phases.reduce((sum, { steady }) => sum + steady.lost.length, 0);
  const loads = phases.map(({ loadAverage }) => loadAverage);
  const elections = phases.reduce((sum, { terms }) => sum + terms, 0);
  return [
    "## Isolation from expensive clients",
    "",
    "Six well-behaved clients hold locks with a TTL of 5 s and make small writes, while other clients " +
      `put as much load on the cluster as they can. Each kind of load lasts ${seconds} s, and the load ` +
      `average was ${Math.min(...loads).toFixed(0)} to ${Math.max(...loads).toFixed(0)}. The well-behaved ` +
      `clients lost ${lost} locks, and there were ${elections} elections. The table shows their write ` +
      "latency in milliseconds (p50 / p99).",
    "",
    "| Other load | On open connections | On new connections |",
    "|---|---|---|",
    ...phases.map(
      ({ beside, steady }) => `| ${beside} | ${ms(steady.writes)} | ${ms(steady.newConnections)} |`,
    ),
    "",
  ];
}

interface Python {
  readonly rows: readonly {
    readonly client: string;
    readonly oneThread: number;
    readonly sixteenThreads: number;
    readonly cpuUs: number;
  }[];
}

function pythonSection({ rows }: Python): readonly string[] {
  return [
    "## Python clients",
    "",
    "Each thread repeatedly acquires and releases its own lock. The CPU time is that of the client " +
      "process, for one cycle with one thread.",
    "",
    "| Client and servers | 1 thread | 16 threads | CPU time |",
    "|---|---|---|---|",
    ...rows.map(
      ({ client, oneThread, sixteenThreads, cpuUs }) =>
        `| ${client} | ${rate(oneThread)}/s | ${rate(sixteenThreads)}/s | ${rate(cpuUs)} µs |`,
    ),
    "",
  ];
}

interface Part {
  readonly file: string;
  /** What it measures, for the table of runs. */
  readonly what: string;
  readonly command: string;
  /** The file's content becomes lines of the page. */
  readonly section: (result: never) => readonly string[];
}

const parts = (load: string): readonly Part[] => [
  { file: load, what: "load", command: "npm run bench", section: loadSection },
  {
    file: "failover.json",
    what: "failover",
    command: "npm run bench -- failover",
    section: failoverSection,
  },
  {
    file: "mixed.json",
    what: "expensive clients",
    command: "npm run bench -- mixed",
    section: mixedSection,
  },
  { file: "lines.json", what: "lock queues", command: LINES_COMMAND, section: linesSection },
  {
    file: RATES,
    what: "work queues",
    command: "npm run bench -- queue-rates",
    section: ratesSection,
  },
  {
    file: DEPTH,
    what: "long work queues",
    command: "npm run bench -- queue-depth",
    section: depthSection,
  },
  {
    file: SECURITY,
    what: "TLS and access control",
    command: "npm run bench -- security",
    section: securitySection,
  },
  {
    file: "python.json",
    what: "Python clients",
    command: "npm run bench -- python",
    section: pythonSection,
  },
];

interface Run {
  readonly at: string;
  readonly command: string;
  readonly machine: Machine;
  readonly peers?: Readonly<Record<string, string>>;
}

function environment({ machine, peers = {} }: Run): string {
  const { node, load } = machine;
  return [
    describe(machine),
    ...(node === undefined ? [] : [`Node ${node.slice(1)}`]),
    ...Object.entries(peers).map(([peer, version]) => `${peer} ${version}`.trim()),
    ...(load === undefined ? [] : [`load average ${load.toFixed(1)}`]),
  ].join(", ");
}

/** The text between the markers, from the files in the folder `results`. */
export function figures(results: string): string {
  const runs: string[] = [];
  const sections = parts(newestLoad(results) ?? "load.json").flatMap(part => {
    const { file, what, command, section } = part;
    if (!existsSync(join(results, file))) {
      runs.push(`| ${what} | not measured yet | | \`${command}\` |`);
      return [];
    }
    const run = parsed(results, file) as Run;
    runs.push(
      `| [${what}](../bench/results/${file}) | ${run.at.slice(0, 10)} | ${environment(run)} | ` +
        `\`${run.command}\` |`,
    );
    return section(run as never);
  });
  const head = [
    "## Hardware and commands",
    "",
    "| Figures | Date | Machine | Command |",
    "|---|---|---|---|",
  ];
  return [...sections, ...head, ...runs, ""].join("\n");
}

/** The load shown in the README: 256 workers over 8 connections. */
const HEADLINES = {
  "lock-cycle": "acquire and release a lock",
  put: "write a key",
  get: "read a key, linearizable",
};

/** The figures of README.md. */
export function headline(results: string): string {
  const newest = newestLoad(results);
  if (newest === undefined) return "Nothing has been measured yet.\n";
  const { machine, lines } = parsed(results, newest) as Load;
  const figure = (report: Report | undefined): string =>
    report === undefined ? "–" : `${rate(report.perSecond)}/s, p99 ${Math.round(report.p99Ms)} ms`;
  const peers = peersOf(lines);
  const titles = [
    `Three nodes and 256 clients on ${machine.cores} cores`,
    "Holdfast",
    ...peers.map(title),
  ];
  const rows = Object.entries(HEADLINES).flatMap(([workload, what]) => {
    const line = lines.find(
      ({ shape }) =>
        shape.workload === workload && shape.workers === 256 && shape.connections === 8,
    );
    if (line === undefined) return [];
    const reports = ["holdfast", ...peers].map(name => figure(line.reports[name]));
    return [`| ${[what, ...reports].join(" | ")} |`];
  });
  const failover = existsSync(join(results, "failover.json"))
    ? (parsed(results, "failover.json") as Failover).everyClientMs
    : null;
  return [
    `| ${titles.join(" | ")} |`,
    `|${"---|".repeat(titles.length)}`,
    ...rows,
    ...(failover === null
      ? []
      : [
          "",
          `When the leader is killed, all clients can write again after a median of ` +
            `${Math.round(failover.median)} ms (${failover.most} ms in the worst case measured).`,
        ]),
    "",
  ].join("\n");
}

function between(page: string, text: string): string {
  const begin = page.indexOf(BEGIN);
  const end = page.indexOf(END);
  if (begin < 0 || end < begin) throw new Error("the page has lost its markers");
  return `${page.slice(0, begin + BEGIN.length)}\n\n${text}\n${page.slice(end)}`;
}

/** `page` with the figures of `results` between its markers. */
export const withFigures = (page: string, results: string): string =>
  between(page, figures(results));

/** The same for README.md. */
export const withHeadline = (page: string, results: string): string =>
  between(page, headline(results));

/** Writes the figures of both pages. `repository` is the path of the checkout. */
export function writePerformancePage(repository: string): void {
  const results = join(repository, "bench/results");
  const rewrite = (path: string, change: typeof withFigures): void => {
    const page = join(repository, path);
    writeFileSync(page, change(readFileSync(page, "utf8"), results));
  };
  rewrite("docs/PERFORMANCE.md", withFigures);
  rewrite("README.md", withHeadline);
}

const program = fileURLToPath(import.meta.url);
if (process.argv[1] === program) writePerformancePage(join(program, "../../.."));
