/**
 * `npm run bench -- memory`: checks that full nodes run, restart and catch up within the memory of
 * their containers, and exits with 1 if a trial fails. See ../README.md. Each trial is a process
 * of its own, so that the clients of a crashed cluster cannot disturb the next trial.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { positive } from "../arguments.js";
import { plan, SCENARIOS, type Task, type ValueSizes } from "./plan.js";
import type { Outcome } from "./trial-run.js";

const beside = (file: string): string => fileURLToPath(new URL(file, import.meta.url));
const NAMES = ["fill", ...SCENARIOS];

const { values: flags } = parseArgs({
  options: {
    scenarios: { type: "string", default: NAMES.join(",") },
    containers: { type: "string" },
    values: { type: "string" },
    "disk-latency-ms": { type: "string" },
    seconds: { type: "string" },
    kills: { type: "string", default: "20" },
    seed: { type: "string", default: "1" },
    program: { type: "string", default: beside("../../cjs/holdfast.cjs") },
    // The remaining options are passed to `fill-run.ts`.
    heaps: { type: "string" },
    fill: { type: "string" },
    watches: { type: "string" },
  },
});

const scenarios = flags.scenarios.split(",");
const unknown = scenarios.find(name => !NAMES.includes(name));
if (unknown !== undefined)
  throw new Error(`unknown scenario "${unknown}"; choose from ${NAMES.join(", ")}`);
const program = resolve(flags.program);
if (!existsSync(program)) throw new Error(`${program} does not exist; build it first`);

const valueSizes = (text: string): ValueSizes =>
  text === "json" || text === "mixed" ? text : positive("values", text);
const latencyMs = (text: string): number => (text === "0" ? 0 : positive("disk-latency-ms", text));
const tasks = plan({
  scenarios,
  containersMib: flags.containers?.split(",").map(text => positive("containers", text)),
  values: flags.values?.split(",").map(valueSizes),
  diskLatenciesMs: flags["disk-latency-ms"]?.split(",").map(latencyMs),
}).map(
  (setting): Task => ({
    ...setting,
    program,
    seed: positive("seed", flags.seed),
    seconds: positive("seconds", flags.seconds ?? `${30 * Math.ceil(setting.containerMib / 512)}`),
    kills: positive("kills", flags.kills),
  }),
);

let running: ChildProcess | null = null;
let isInterrupted = false;
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
  process.on(signal, () => {
    isInterrupted = true;
    running?.kill(signal);
  });

const rows: Record<string, object> = {};

async function run(name: string, file: string, args: readonly string[]): Promise<void> {
  console.log(`\n${name}`);
  const beganMs = performance.now();
  let outcome = null as Outcome | null;
  // The clients would warn at every kill that no node can be reached.
  const execArgv = ["--disable-warning=HoldfastWarning"];
  running = fork(beside(file), args, { execArgv }).on("message", (message: Outcome) => {
    outcome = message;
  });
  const [code] = await once(running, "close");
  if (isInterrupted) process.exit(1);
  if (code !== 0) process.exitCode = 1;
  const seconds = Math.round((performance.now() - beganMs) / 1_000);
  rows[name] = { result: code === 0 ? "ok" : "FAILED", seconds, ...outcome };
}

if (scenarios.includes("fill")) {
  const given = (["heaps", "fill", "watches"] as const).filter(name => flags[name] !== undefined);
  const args = given.map(name => `--${name}=${flags[name]}`);
  await run("fill", "fill-run.js", [...args, `--program=${join(dirname(program), "node.cjs")}`]);
}
for (const task of tasks) {
  const { scenario, containerMib, values, diskLatencyMs } = task;
  const name = `${scenario}, ${containerMib} MiB, ${values}, ${diskLatencyMs} ms`;
  await run(name, "trial-run.js", [JSON.stringify(task)]);
}
console.table(rows);
