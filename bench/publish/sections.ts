/** Turns the result of each published benchmark into a section of docs/PERFORMANCE.md. */
import { INTERFACES, type Interface, OPERATIONS } from "../core/rows.js";
import { type Core, type Line, speedText } from "../core/table.js";
import type { Failover } from "../failover.js";
import type { Fleet } from "../fleet/main.js";
import type { Idle } from "../idle.js";
import type { Delays, Jobs } from "../jobs/timing.js";
import { headRow, type Load, peersOf, rate, row } from "../load/figures.js";
import { ratioByRound, ratioText } from "../load/ratio.js";
import { median } from "../load/report.js";
import type { Mixed } from "../mixed/main.js";
import type { Latencies } from "../mixed/steady.js";
import type { Python } from "../peers/python/main.js";
import type { Rates } from "../queues/rates.js";
import {
  MEASURED_KINDS,
  type Stall,
  seconds,
  type TrialFigures,
  TTLS_S,
} from "../silent-faults/figures.js";
import type { SilentFaults } from "../silent-faults/main.js";
import type { PartName } from "./parts.js";
import { type Cells, table } from "./table.js";

/** Returns the groups of trials that have the same key, in the order of their first trials. */
function groups<Trial>(trials: readonly Trial[], keyOf: (trial: Trial) => string): Trial[][] {
  const keys = [...new Set(trials.map(keyOf))];
  return keys.map(key => trials.filter(trial => keyOf(trial) === key));
}

function range(values: readonly number[], show: (value: number) => string): string {
  const [least, most] = [show(Math.min(...values)), show(Math.max(...values))];
  return least === most ? least : `${least} to ${most}`;
}

const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0);

export const longest = (stalls: readonly Stall[]): Stall => ({
  ms: Math.max(...stalls.map(({ ms }) => ms)),
  isOpen: stalls.some(({ isOpen }) => isOpen),
});

const UNDECIDED =
  "`≈` marks a range that includes 1, so the rounds disagree on which side is ahead.";

const INTERFACE_TITLES: Readonly<Record<Interface, string>> = {
  typescript: "TypeScript",
  python: "Python",
  asyncio: "asyncio",
  go: "Go",
  java: "Java",
  http: "HTTP",
  "etcd-api": "etcd's Go client",
  command: "Command",
};

function core({ lines, rounds, measureMs, failures }: Core): string[] {
  const operations = OPERATIONS.filter(name => lines.some(line => line.operation === name));
  const byInterface = (cell: (line: Line) => string): string =>
    table(
      ["Operation", ...INTERFACES.map(face => INTERFACE_TITLES[face])],
      operations.map(name => [
        `\`${name}\``,
        ...INTERFACES.map(face => {
          const line = lines.find(one => one.operation === name && one.interface === face);
          return line === undefined ? "–" : cell(line);
        }),
      ]),
    );
  const rates = (side: Line["holdfast"]): number[] => side.map(({ perSecond }) => perSecond);
  return [
    "The table shows the mean time of an operation for a single caller, with values of 100 " +
      "bytes. [Operations](../bench/README.md#core-operations) that need several callers or " +
      `deliver many events have a rate instead. Each figure is the median of ${rounds} rounds of ` +
      `${measureMs} ms. \`list\` reads 1,000 keys. \`fan-out\` has 1,000 watchers, but only 100 ` +
      "with Python's threads, Java and HTTP, and 8 with the command. The command starts a " +
      "process for each call.",
    byInterface(line => speedText(line, median(rates(line.holdfast)))),
    "The next table divides Holdfast's rate by the rate of etcd with the corresponding client, so " +
      `Holdfast is faster above 1. It shows the median and the range of the rounds. ${UNDECIDED} ` +
      "The ratios also reflect [differences between the clients](../bench/README.md#core-operations).",
    byInterface(line => ratioText(ratioByRound(rates(line.holdfast), rates(line.rival)))),
    ...failures.map(failure => `**A row is missing:** ${failure.split("\n")[0]}`),
  ];
}

function load({ lines, rounds, singleWorkerRounds }: Load): string[] {
  const peers = peersOf(lines);
  return [
    "Values have 32 bytes. See also [larger values](#values-of-2-kb-and-20-kb).",
    [...headRow(peers), ...lines.map(line => row(line, peers))].join("\n"),
    "Each `ratio` is Holdfast's rate divided by the rate of the system to its left in the same " +
      `round. It is shown as the median and range of ${rounds} rounds, or ${singleWorkerRounds} for ` +
      `a single worker. ${UNDECIDED} The TypeScript client drives Holdfast, unless the name of ` +
      "the [workload](../bench/README.md#workloads) begins with another interface. `etcd-mutex` " +
      "uses etcd's Go client for both systems.",
  ];
}

function failover(result: Failover): string[] {
  const spreads = {
    "Time without any acknowledged write": result.withoutServiceMs,
    "Time until every client had a write acknowledged": result.everyClientMs,
    "Longest gap in writes while the killed node rejoined": result.gapAtReturnMs,
  };
  return [
    `The leader was killed ${result.kills} times with SIGKILL while 16 workers were writing ` +
      `values of up to 20 bytes. The benchmark waited ${result.betweenKillsMs / 1_000} s before ` +
      "each kill, so that the clients had reset their backoff.",
    table(
      ["Measurement", "Median", "Range"],
      Object.entries(spreads).map(([what, { median, least, most }]) => [
        what,
        `${Math.round(median)} ms`,
        `${least} to ${most} ms`,
      ]),
    ),
  ];
}

function silentFaultRow(trials: readonly TrialFigures[]): Cells {
  const [{ name, route, system }] = trials as [TrialFigures];
  const stalls = MEASURED_KINDS.map(kind => {
    const sorted = trials
      .map(({ clients }) => longest(clients.map(client => client[kind])))
      .sort((a, b) => a.ms - b.ms);
    const middle = sorted[sorted.length >> 1] as Stall;
    return `${seconds(middle).replace(" s", "")} / ${seconds(longest(sorted))}`;
  });
  const clients = trials.flatMap(trial => trial.clients);
  const lost = TTLS_S.map((_, at) => sum(clients.map(client => client.lost[at] ?? 0)));
  return [
    `\`${name}\`${system === "holdfast" ? "" : ` **on ${system}**`}`,
    route,
    ...stalls,
    `${lost.join("/")} of ${sum(clients.map(({ holdersPerTtl }) => holdersPerTtl))}`,
    `${range(
      trials.map(({ noiseMs }) => noiseMs),
      rate,
    )} ms`,
  ];
}

function silentFaults({ rounds, trials, discarded }: SilentFaults): string[] {
  const rows = groups(trials, ({ name, route, system }) => `${name} ${route} ${system}`);
  const repeated = `Attempts that failed to start or were void, and were repeated: ${discarded}.`;
  return [
    "These faults close no connection, and all 54 clients begin on the affected node. " +
      "Values have 1 byte. The table " +
      `shows the longest stall of any client, as the median / worst of ${rounds} trials, and the ` +
      "locks that were lost in all trials together. `>` marks a client that had not recovered. " +
      "The [benchmark README](../bench/README.md#silent-faults) defines the cases and the noise." +
      (discarded === 0 ? "" : ` ${repeated}`),
    table(
      [
        ...["Case", "Route", "Write", "Free lock", "Waiter", "Watch"],
        ...[`Lost at a TTL of ${TTLS_S.join("/")} s`, "Noise"],
      ],
      rows.map(silentFaultRow),
    ),
  ];
}

function mixed({ seconds, phases }: Mixed): string[] {
  const ms = ({ count, p50Ms, p99Ms }: Latencies): string =>
    count === 0 ? "no write finished" : `${p50Ms.toFixed(1)} / ${p99Ms.toFixed(1)}`;
  return [
    "Six well-behaved clients hold locks and write 7-byte values, while other clients put as much " +
      `load on the cluster as they can, for ${seconds} s per row. The table shows the ` +
      "well-behaved clients' write latency in milliseconds (p50 / p99), and their failures. " +
      "The `large values` have 1,000 KiB.",
    table(
      [
        ...["Other load", "On open connections", "On new connections"],
        ...["Lost locks", "Failed requests", "Elections"],
      ],
      phases.map(({ beside, steady, terms }) => [
        ...[beside, ms(steady.writes), ms(steady.newConnections)],
        ...[steady.lost.length, steady.errors.length, terms],
      ]),
    ),
  ];
}

function fleet({ ttlS, atRest, faults, lostLocks }: Fleet): string[] {
  if (atRest === null) return ["The fleet never held all of its locks."];
  return [
    `${rate(atRest.clients)} Go clients each hold a lock with a TTL of ${ttlS} s, and lost ` +
      `${lostLocks} locks during the whole run. At rest, the three nodes together used ` +
      `${atRest.nodeCpuPercent}% of a core and ${Math.round(atRest.nodeKibPerClient)} KiB of ` +
      "memory per client. After each kill of the leader, every client writes a 1-byte value.",
    table(
      [
        ...["Kill", "Clients on the killed node", "Lost locks", "Failed writes"],
        ...["All have written again", "Nodes' CPU time per client", "Clients' share of CPU time"],
      ],
      faults.map((fault, at) => [
        ...[at + 1, rate(fault.displaced ?? 0), fault.lostLocks, fault.failedWrites],
        fault.recoveryMs === null ? "never" : `${(fault.recoveryMs / 1_000).toFixed(1)} s`,
        `${fault.nodeCpuMsPerClient.toFixed(2)} ms`,
        `${fault.driverCpuPercent}%`,
      ]),
    ),
  ];
}

function jobs({ processes, steady, bursts }: Jobs): string[] {
  // JSON stores the infinite delay of a run that never started as null.
  const ms = (delay: number): string => (Number.isFinite(delay) ? `${rate(delay)} ms` : "never");
  const cells = ({ due, started, p50Ms, p99Ms, lastMs }: Delays): Cells => [
    `${rate(started)} of ${rate(due)}`,
    ...[p50Ms, p99Ms, lastMs].map(ms),
  ];
  return [
    "The table shows the delay from a run's scheduled time to the start of its function, with " +
      `${processes} TypeScript worker processes.`,
    table(
      ["Load", "Runs started", "p50", "p99", "Last"],
      [
        [`${rate(steady.jobs)} jobs, every second`, ...cells(steady)],
        ...bursts.map((burst, at) => [
          `${rate(burst.due)} jobs in the same second, burst ${at + 1}`,
          ...cells(burst),
        ]),
      ],
    ),
  ];
}

export function queueCells({ rates: { holdfast, bullmq } }: Rates, step: "push" | "work"): Cells {
  const [ours = [], theirs = []] = [holdfast?.[step], bullmq?.[step]];
  const medians = [ours, theirs].map(rates => `${rate(median(rates))}/s`);
  return [...medians, ratioText(ratioByRound(ours, theirs))];
}

function workQueues(result: Rates): string[] {
  const { rounds, concurrency } = result;
  return [
    "Items have 101 bytes. " +
      `The table shows the medians of ${rounds} rounds. The ratio is calculated in each round, and ` +
      `shown with its range. ${UNDECIDED}`,
    table(
      [`${concurrency} concurrent calls`, "Holdfast, three nodes", "BullMQ, one Redis", "Ratio"],
      [
        ["push", ...queueCells(result, "push")],
        ["claim and acknowledge", ...queueCells(result, "work")],
      ],
    ),
  ];
}

function python({ rows }: Python): string[] {
  return [
    "Each thread repeatedly acquires and releases its own lock.",
    table(
      ["Client and servers", "1 thread", "16 threads", "Client's CPU time per cycle, 1 thread"],
      rows.map(({ client, oneThread, sixteenThreads, cpuUs }) => [
        client,
        `${rate(oneThread)}/s`,
        `${rate(sixteenThreads)}/s`,
        `${rate(cpuUs)} µs`,
      ]),
    ),
  ];
}

function idle({ settleMs, nodes }: Idle): string[] {
  return [
    `The clusters have no clients, and were started ${settleMs / 1_000} s before the ` +
      "measurement. A Holdfast node uses more CPU time in its first minutes than later.",
    table(
      ["Node", "CPU time, of one core", "Wake-ups per second", "Resident memory"],
      nodes.map(({ system, role, cpuPercent, wakeUpsPerSecond, residentMib }) => [
        `${system} ${role}`,
        `${cpuPercent.toFixed(1)}%`,
        rate(wakeUpsPerSecond),
        `${rate(residentMib)} MiB`,
      ]),
    ),
  ];
}

interface Section {
  readonly heading: string;
  /** Returns the paragraphs and tables for a result. */
  readonly blocks: (result: never) => readonly string[];
}

export const SECTIONS: Readonly<Record<PartName, Section>> = {
  core: { heading: "Core operations", blocks: core },
  load: { heading: "Compared with other systems", blocks: load },
  failover: { heading: "Failover", blocks: failover },
  "silent-faults": { heading: "Silent faults", blocks: silentFaults },
  mixed: { heading: "Isolation from expensive clients", blocks: mixed },
  fleet: { heading: "Large fleets", blocks: fleet },
  jobs: { heading: "Scheduled jobs", blocks: jobs },
  "queue-rates": { heading: "Work queues", blocks: workQueues },
  python: { heading: "Python clients", blocks: python },
  idle: { heading: "An idle node", blocks: idle },
};
