// `npm run bench -- [NAME] [OPTIONS]`: builds the project and runs one benchmark. bench/README.md
// describes each of them.
import { spawn, spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";

/** @type {(...args: string[]) => string[]} */
const node = (...args) => [process.execPath, ...args];
/** @type {Record<string, string[]>} */
const BENCHMARKS = {
  all: node("dist/bench/publish/all.js"),
  load: node("dist/bench/main.js"),
  core: node("dist/bench/core/main.js"),
  compare: node("dist/bench/compare/main.js"),
  profile: node("dist/bench/profile.js"),
  failover: node("dist/bench/failover.js"),
  "silent-faults": node("dist/bench/silent-faults/main.js"),
  fleet: node("dist/bench/fleet/main.js"),
  idle: node("dist/bench/idle.js"),
  "catch-up": node("dist/bench/catch-up/main.js"),
  mixed: node("dist/bench/mixed/main.js"),
  memory: node("dist/bench/memory/main.js"),
  limits: node("dist/bench/limits/main.js"),
  security: node("dist/bench/security/main.js"),
  jobs: node("dist/bench/jobs/timing.js"),
  languages: node("dist/bench/languages/main.js"),
  "job-history": node("dist/bench/jobs/history.js"),
  "job-kills": node("dist/bench/jobs/kill-run.js"),
  "queue-kills": node("dist/bench/queues/kill-run.js"),
  "queue-rates": node("dist/bench/queues/rates.js"),
  "lock-queues": node("--expose-gc", "dist/bench/micro/line.js"),
  apply: node("--expose-gc", "dist/bench/micro/apply.js"),
  python: node("dist/bench/peers/python/main.js"),
  docs: node("dist/bench/publish/page.js"),
};

const options = process.argv.slice(2);
const name = (options[0]?.startsWith("-") === false ? options.shift() : undefined) ?? "load";
if (!Object.hasOwn(BENCHMARKS, name)) {
  console.error(`unknown benchmark "${name}"; choose from ${Object.keys(BENCHMARKS).join(", ")}`);
  process.exit(2);
}

/** @type {import("node:child_process").SpawnOptions} */
const where = { cwd: fileURLToPath(new URL("..", import.meta.url)), stdio: "inherit" };
// `all` starts each of its parts through this script, and they must all use the same build.
const isBuilt = process.env.HOLDFAST_BENCH_BUILT === "1";
if (!isBuilt && spawnSync("npm", ["run", "--silent", "build"], where).status !== 0) process.exit(1);

const hasCases = name === "failover" && options.some(option => /^--cases(=|$)/.test(option));
const [program = "", ...args] = BENCHMARKS[hasCases ? "silent-faults" : name] ?? [];
const child = spawn(program, [...args, ...options], where);
// The benchmark must get the chance to stop the servers that it has started.
for (const signal of /** @type {const} */ (["SIGINT", "SIGTERM"]))
  process.on(signal, () => child.kill(signal));
child.on("error", error => console.error(`cannot start ${program}: ${error.message}`));
child.on("close", status => {
  process.exitCode = status === 0 ? 0 : 1;
});
