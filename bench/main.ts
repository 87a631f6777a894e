/** `npm run bench`: the same work for Holdfast and its peers in one run; see README.md. */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { positive } from "./arguments.js";
import { startHoldfast } from "./load/cluster.js";
import { type Driver, HOLDFAST_DRIVER, startDriver, WARM_UP_MS } from "./load/drive.js";
import { headRow, type Line, type Load, row } from "./load/figures.js";
import { medianReport, type Report } from "./load/report.js";
import { buildDriversFor } from "./peers/go-programs.js";
import { PEERS, type System } from "./peers/index.js";
import { goVersion } from "./peers/versions.js";
import { workFolder } from "./processes.js";
import { commandOf, measured, writeResult } from "./result-file.js";
import { chosen, WORKLOADS, type Workload } from "./workloads.js";

const { values: flags } = parseArgs({
  options: {
    quick: { type: "boolean", default: false },
    alone: { type: "boolean", default: false },
    peers: { type: "string", default: Object.keys(PEERS).join(",") },
    only: { type: "string" },
    rounds: { type: "string" },
    "measure-ms": { type: "string" },
    "warm-up-ms": { type: "string" },
    "round-trip-ms": { type: "string" },
    output: { type: "string" },
  },
});

const usual = flags.quick
  ? { rounds: 1, measureMs: 1_000, warmUpMs: 2_000 }
  : { rounds: 5, measureMs: 2_000, warmUpMs: WARM_UP_MS };
const rounds = positive("rounds", flags.rounds ?? `${usual.rounds}`);
const measureMs = positive("measure-ms", flags["measure-ms"] ?? `${usual.measureMs}`);
const warmUpMs = positive("warm-up-ms", flags["warm-up-ms"] ?? `${usual.warmUpMs}`);
const roundTripMs =
  flags["round-trip-ms"] === undefined ? 0 : positive("round-trip-ms", flags["round-trip-ms"]);
/**
 * The first workload also warms up the servers, which V8 and the JVM compile while they run. A
 * single worker needs as long, because V8 compiles a driver only after thousands of operations.
 */
const longWarmUpMs = flags.quick || flags["warm-up-ms"] !== undefined ? warmUpMs : 3 * warmUpMs;
/** The rate of a single worker varies the most, because every delay stops all of its work. */
const singleWorkerRounds = flags.quick || flags.rounds !== undefined ? rounds : 3 * rounds;

async function holdfast(directory: string, shapes: readonly Workload[]): Promise<System> {
  const wanted = shapes.filter(({ by }) => !(flags.alone && by === "etcd-client"));
  const goDrivers = await buildDriversFor(wanted).catch((error: Error) => {
    console.log(`the clients in Go are not measured: ${error.message.trim()}`);
    return null;
  });
  return {
    versions: goDrivers?.size ? { go: await goVersion() } : {},
    cluster: await startHoldfast(directory, undefined, roundTripMs),
    driver({ by }) {
      if (by === undefined) return [process.execPath, HOLDFAST_DRIVER];
      const program = goDrivers?.get(by);
      return program === undefined ? null : [program];
    },
  };
}

interface Taking {
  readonly name: string;
  readonly driver: Driver;
  readonly reports: Report[];
  failure?: string;
}

/** What fails is noted, and the others go on. */
async function attempt(taking: Taking, work: (driver: Driver) => Promise<unknown>): Promise<void> {
  if (taking.failure !== undefined) return;
  try {
    await work(taking.driver);
  } catch (error) {
    taking.failure = (error as Error).message;
    console.error(`${taking.name}: ${taking.failure}`);
    process.exitCode = 1;
  }
}

/**
 * The systems take turns during a long warm-up. Otherwise the first system would be idle for most
 * of a minute before its first round, and V8 shrinks the heap of an idle process.
 */
async function warmUp(all: readonly Taking[], ms: number): Promise<void> {
  for (let leftMs = ms; leftMs > 0; leftMs -= WARM_UP_MS)
    for (const taking of all)
      await attempt(taking, driver => driver.turn(Math.min(leftMs, WARM_UP_MS)));
}

/** Null if no system does it. */
async function measure(
  shape: Workload,
  systems: ReadonlyMap<string, System>,
  isFirst: boolean,
): Promise<Line | null> {
  const all: Taking[] = [];
  for (const [name, { cluster, driver }] of systems) {
    const command = driver(shape);
    if (command === null) continue;
    const work = { ...shape, endpoints: cluster.endpoints };
    all.push({ name, driver: startDriver(command, work), reports: [] });
  }
  if (all.length === 0) return null;
  const isSingle = shape.workers === 1;
  try {
    await warmUp(all, isFirst || isSingle ? longWarmUpMs : warmUpMs);
    for (let round = 0; round < (isSingle ? singleWorkerRounds : rounds); round += 1)
      for (const taking of round % 2 === 0 ? all : all.toReversed())
        await attempt(taking, async driver => {
          // A system is slower just after it has been idle, and the others' turns are that long.
          await driver.turn(measureMs);
          taking.reports.push(await driver.turn(measureMs));
        });
  } finally {
    await Promise.all(all.map(({ driver }) => driver.stop()));
  }
  const { workload, workers, connections } = shape;
  const whole = all.filter(({ failure }) => failure === undefined);
  return {
    shape: { workload, workers, connections },
    reports: Object.fromEntries(whole.map(({ name, reports }) => [name, medianReport(reports)])),
    rates: Object.fromEntries(
      whole.map(({ name, reports }) => [name, reports.map(report => Math.round(report.perSecond))]),
    ),
  };
}

/** Starts what can be had here; for the rest it prints why it is left out. */
async function startPeers(
  names: readonly string[],
  directory: string,
  systems: Map<string, System>,
): Promise<void> {
  for (const name of names) {
    try {
      const system = await PEERS[name]?.(join(directory, name), roundTripMs);
      if (system !== undefined) systems.set(name, system);
    } catch (error) {
      console.log(`${name} is not measured: ${(error as Error).message.trim()}`);
    }
  }
}

async function main(): Promise<void> {
  const shapes =
    flags.only === undefined
      ? WORKLOADS.filter(({ isExtra }) => isExtra !== true)
      : chosen(flags.only);
  const names = flags.alone ? [] : flags.peers.split(",");
  const unknown = names.find(name => PEERS[name] === undefined);
  if (unknown !== undefined)
    throw new Error(`unknown peer "${unknown}": there are ${Object.keys(PEERS).join(", ")}`);
  if (roundTripMs > 0 && names.some(name => name !== "etcd"))
    throw new Error("--round-trip-ms needs --peers=etcd or --alone");
  const about = measured(commandOf("load"), rounds);
  const directory = workFolder();
  const systems = new Map<string, System>();
  try {
    systems.set("holdfast", await holdfast(join(directory, "holdfast"), shapes));
    await startPeers(names, directory, systems);
    const [, ...peers] = systems;
    const columns = peers.map(([name]) => name);
    const versions = Object.assign({}, ...[...systems.values()].map(system => system.versions));
    const lines: Line[] = [];
    console.log(headRow(columns).join("\n"));
    for (const shape of shapes) {
      const line = await measure(shape, systems, lines.length === 0);
      if (line === null) continue;
      console.log(row(line, columns));
      lines.push(line);
    }
    const result: Load = { ...about, singleWorkerRounds, measureMs, peers: versions, lines };
    console.log(`\nwritten to ${writeResult("load.json", result, flags.output)}`);
  } finally {
    await Promise.all([...systems.values()].map(({ cluster }) => cluster.stop()));
  }
}

await main().catch((error: Error) => {
  console.error(error.message);
  process.exit(1);
});
