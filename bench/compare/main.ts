/**
 * `npm run bench -- compare COMMIT [COMMIT]`: two builds of Holdfast in pairs, the second by
 * default that of this checkout. Both clusters stand at the same time, with a warm driver each, and
 * work in turns: A B, B A, A B, … So what else the machine does meets both alike.
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { startHoldfast } from "../load/cluster.js";
import { type Driver, HOLDFAST_DRIVER, startDriver, WARM_UP_MS } from "../load/drive.js";
import { buildDriversFor } from "../peers/go-programs.js";
import { type Cluster, processorMs, workFolder } from "../processes.js";
import { chosen, type Workload } from "../workloads.js";
import { type Build, buildCommit, buildHere } from "./build.js";
import { type Figures, table } from "./table.js";

const USUAL = "lock-cycle/8,lock-cycle/256,hand-over/8,put/8,put/256";
const USAGE = `Usage: npm run bench -- compare COMMIT [COMMIT] [--only ${USUAL}]
         [--rounds 12] [--measure-ms 1000] [--warm-up-ms ${WARM_UP_MS}] [--namespace NAME]
One commit is compared with the build of this checkout. --namespace applies to the second build.`;

interface Side {
  readonly build: Build;
  readonly cluster: Cluster;
  /** The path of the driver's endpoints, which selects a namespace. */
  readonly path: string;
}

async function leaderOf({ endpoints }: Cluster): Promise<number> {
  const pages = endpoints.map(async url => (await fetch(`${url}/metrics`)).text());
  return (await Promise.all(pages)).findIndex(page => /^holdfast_is_leader 1$/m.test(page));
}

/** The CPU time that a driver for Holdfast uses until its code is compiled. */
const COMPILED_MS = 1_200;
const WARM_UP_TURNS = 6;

/**
 * The builds take turns, because V8 shrinks the heap of an idle node, which would slow down the
 * build that warmed up first. On a busy machine, the warm-up takes up to three times as long.
 */
async function warmUp(drivers: readonly Driver[], ms: number): Promise<void> {
  const isCompiled = ({ pid }: Driver): boolean => (processorMs(pid) ?? COMPILED_MS) >= COMPILED_MS;
  for (let turns = 1; turns <= 3 * WARM_UP_TURNS; turns += 1) {
    for (const driver of drivers) await driver.turn(Math.ceil(ms / WARM_UP_TURNS));
    if (turns >= WARM_UP_TURNS && drivers.every(isCompiled)) return;
  }
}

async function turn({ cluster }: Side, driver: Driver, ms: number): Promise<Figures> {
  const used = (): (number | null)[] => [driver.pid, ...cluster.pids].map(processorMs);
  const before = used();
  const { completed, perSecond, p50Ms, p99Ms, errors } = await driver.turn(ms);
  const us = used().map((now, at) => {
    const then = before[at];
    return now === null || typeof then !== "number"
      ? Number.NaN
      : (1_000 * (now - then)) / completed;
  });
  const [client = 0, ...nodes] = us;
  const leader = nodes[await leaderOf(cluster)] ?? Number.NaN;
  const all = nodes.reduce((sum, node) => sum + node, client);
  const follower = (all - client - leader) / (nodes.length - 1);
  return { perSecond, p50Ms, p99Ms, errors, leader, follower, client, all };
}

/** The figures of each round, for both sides. */
async function measure(
  workload: Workload,
  sides: readonly Side[],
  goDriver: string | undefined,
  { rounds, measureMs, warmUpMs }: Readonly<Record<"rounds" | "measureMs" | "warmUpMs", number>>,
): Promise<readonly (readonly Figures[])[]> {
  const drivers = sides.map(({ build, cluster, path }) =>
    startDriver(
      goDriver !== undefined
        ? [goDriver]
        : [process.execPath, HOLDFAST_DRIVER, `--client=${build.client}`],
      { ...workload, endpoints: cluster.endpoints.map(url => url + path) },
    ),
  );
  const found: Figures[][] = sides.map(() => []);
  try {
    await warmUp(drivers, warmUpMs);
    for (let round = 0; round < rounds; round += 1) {
      for (const at of round % 2 === 0 ? [0, 1] : [1, 0]) {
        const [side, driver] = [sides[at] as Side, drivers[at] as Driver];
        found[at]?.push(await turn(side, driver, measureMs));
      }
    }
  } finally {
    await Promise.all(drivers.map(driver => driver.stop()));
  }
  return found;
}

function read() {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      only: { type: "string", default: USUAL },
      rounds: { type: "string", default: "12" },
      "measure-ms": { type: "string", default: "1000" },
      "warm-up-ms": { type: "string", default: `${WARM_UP_MS}` },
      namespace: { type: "string" },
    },
  });
  if (positionals.length < 1 || positionals.length > 2) throw new Error("name one commit or two");
  return {
    revisions: positionals,
    workloads: chosen(values.only),
    path: values.namespace === undefined ? "" : `/ns/${values.namespace}`,
    times: {
      rounds: positive("rounds", values.rounds),
      measureMs: positive("measure-ms", values["measure-ms"]),
      warmUpMs: positive("warm-up-ms", values["warm-up-ms"]),
    },
  };
}

async function main({ revisions, workloads, path, times }: ReturnType<typeof read>): Promise<void> {
  const folder = workFolder();
  const builds: Build[] = [];
  for (const revision of revisions) builds.push(await buildCommit(revision));
  if (builds.length === 1) builds.push(buildHere(join(folder, "here")));
  const names = builds.map(({ name }) => name);
  const goDrivers = await buildDriversFor(workloads);
  const sides: Side[] = [];
  try {
    for (const [at, build] of builds.entries()) {
      const cluster = await startHoldfast(join(folder, `data-${at}`), build.node);
      sides.push({ build, cluster, path: at === 0 ? "" : path });
    }
    for (const workload of workloads) {
      const found = await measure(workload, sides, goDrivers.get(workload.by), times);
      console.log(table(workload, names, found));
    }
  } finally {
    await Promise.all(sides.map(({ cluster }) => cluster.stop()));
  }
}

/** Ends the program where the command line is wrong. */
function options(): ReturnType<typeof read> {
  try {
    return read();
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${USAGE}`);
    process.exit(2);
  }
}

await main(options()).catch((error: Error) => {
  console.error(error.message);
  process.exit(1);
});
