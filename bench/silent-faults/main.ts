/**
 * `npm run bench -- failover --cases …`: how long clients stall, and how many locks they lose, when
 * a fault closes no connection.
 */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { buildEtcdServer, buildRelay, buildSilentFaultsDriver } from "../peers/go-programs.js";
import { installPython } from "../peers/python/environment.js";
import { goVersion, versionOf } from "../peers/versions.js";
import { startProcess, workFolder } from "../processes.js";
import { commandOf, type Measured, measured, writeResult } from "../result-file.js";
import {
  type Balancer,
  CASES,
  type CaseName,
  isBalancer,
  ROUTES,
  type Selection,
  SYSTEMS,
  type System,
  type Trial,
} from "./cases.js";
import { rowsOf, TABLE_HEAD, type TrialFigures } from "./figures.js";

export interface SilentFaults extends Measured {
  readonly trials: readonly TrialFigures[];
  /** The attempts that failed or were void, and that are therefore not in `trials`. */
  readonly discarded: number;
}

const { values: flags } = parseArgs({
  options: {
    cases: { type: "string", default: "all" },
    routes: { type: "string", default: "list,dns,haproxy" },
    systems: { type: "string", default: "holdfast,etcd" },
    "etcd-cases": { type: "string", default: "" },
    trials: { type: "string", default: "1" },
    etcd: { type: "string" },
    logs: { type: "string" },
    output: { type: "string" },
  },
});

/** The trial is process 1 of its namespace, so all its programs exit when `unshare` is killed. */
const NAMESPACES = ["--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"];
const TRIAL = fileURLToPath(new URL("./trial.js", import.meta.url));
const ATTEMPTS = 3;

function fail(message: string): never {
  console.error(message);
  process.exit(2);
}

function chosen<Name extends string>(
  flag: "cases" | "etcd-cases" | "routes" | "systems",
  all: readonly Name[],
): readonly Name[] {
  if (flags[flag] === "all") return all;
  if (flags[flag] === "") return [];
  const advice = `choose all, or some of ${all.join(", ")}`;
  return flags[flag]
    .split(",")
    .map(
      word => all.find(name => name === word) ?? fail(`--${flag}: "${word}" is unknown; ${advice}`),
    );
}

function balancerVersion(name: Balancer): string {
  const argument = name === "haproxy" || name === "nginx" ? "-v" : "version";
  const { status, output } = spawnSync(name, [argument], { encoding: "utf8" });
  if (status !== 0) fail(`cannot run ${name}; install it, or leave it out of --routes`);
  return /\d+\.\d+\.\d+/.exec(output.join(" "))?.[0] ?? "unknown";
}

/** Returns null if the trial failed. */
async function measure(
  selection: Selection,
  programs: Trial["programs"],
  number: number,
): Promise<TrialFigures | null> {
  const directory = workFolder();
  const title = `${selection.name}-${selection.route}-${selection.system}-${number}`;
  const logFile = join(flags.logs ?? directory, `${title}.log`);
  const trial: Trial = { ...selection, directory, programs };
  const args = [...NAMESPACES, process.execPath, TRIAL, JSON.stringify(trial)];
  const [code] = await once(startProcess("unshare", args, logFile), "exit");
  try {
    if (code === 0) return JSON.parse(readFileSync(join(directory, "figures.json"), "utf8"));
    console.error(`${title} failed:\n${readFileSync(logFile, "utf8").slice(-1_500)}`);
    return null;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

const [routes, systems] = [chosen("routes", ROUTES), chosen("systems", SYSTEMS)];
const cases = Object.keys(CASES) as CaseName[];
const selections = chosen("cases", cases).flatMap(name =>
  // A route matters only if the clients must find another node.
  ("victim" in CASES[name] ? routes : routes.slice(0, 1)).flatMap(route =>
    systems.map((system): Selection => ({ name, route, system })),
  ),
);
for (const name of systems.includes("etcd") ? [] : chosen("etcd-cases", cases))
  selections.push({ name, route: routes[0] ?? "list", system: "etcd" });
const uses = (wanted: System): boolean => selections.some(({ system }) => system === wanted);
if (spawnSync("unshare", [...NAMESPACES, "ip", "link"]).status !== 0)
  fail(
    "cannot create a network namespace; run this benchmark as root on Linux, with unshare and ip installed",
  );
if (flags.logs !== undefined) mkdirSync(flags.logs, { recursive: true });

const about = measured(commandOf("silent-faults"), positive("trials", flags.trials));
const peers: Record<string, string> = { go: await goVersion() };
for (const balancer of routes.filter(isBalancer)) peers[balancer] = balancerVersion(balancer);
const programs = {
  relay: await buildRelay(),
  goDriver: await buildSilentFaultsDriver(),
  python: uses("holdfast") ? await installPython() : "",
  etcd: uses("etcd") ? resolve(flags.etcd ?? (await buildEtcdServer()).program) : "",
};
if (programs.etcd !== "")
  peers.etcd = await versionOf(programs.etcd, ["--version"], /etcd Version: (\S+)/);

console.log(TABLE_HEAD);
const trials: TrialFigures[] = [];
let discarded = 0;
// The trials of one selection are far apart, so that a noisy minute affects only one of them.
for (let round = 0; round < about.rounds; round++)
  for (const selection of selections)
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const figures = await measure(selection, programs, trials.length + discarded + 1);
      if (figures !== null) console.log(rowsOf(figures).join("\n"));
      if (figures?.isDisturbed === false) {
        trials.push(figures);
        break;
      }
      discarded++;
    }
const result: SilentFaults = { ...about, peers, trials, discarded };
const file = writeResult("silent-faults.json", result, flags.output);
const wanted = about.rounds * selections.length;
console.log(`\n${trials.length} of ${wanted} trials measured; written to ${file}`);
process.exitCode = trials.length === wanted ? 0 : 1;
