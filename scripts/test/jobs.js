// The jobs of `.ci/run`, which a hosted CI runs in parallel. Suites that need the same programs
// share a job, because each job installs its programs on a fresh machine.
import { SUITES } from "./suites.js";

/**
 * Every suite outside the release check belongs to exactly one of these jobs.
 * @type {ReadonlyMap<string, readonly string[]>}
 */
export const JOBS = new Map([
  ["core", ["lint", "unit", "smoke", "slow", "slow-cli"]],
  ["faults", ["cluster"]],
  ["tools", ["cli", "cron", "examples", "browser", "redlock"]],
  ["clients", ["python", "go", "java", "languages", "mixes", "rotation", "bytes"]],
  ["operations", ["upgrade", "etcd", "deploy", "package"]],
  ["simulation", ["simulator", "node20"]],
]);

/** This job runs the suites of all jobs with their slow files and variations. */
const FULL = "full";

/** Each suite of the release check is a job of its own. */
export const LONG_JOBS = [FULL, ...SUITES.filter(one => one.isForRelease).map(({ name }) => name)];

export const USAGE = `Usage:
  .ci/run            the suites of all jobs, without their slow files and variations
  .ci/run full       those suites in full
  .ci/run --release  those suites in full, and the long suites of the release check
  .ci/run NAME       one job, or one long suite

Jobs:
${[...JOBS].map(([name, suites]) => `  ${name.padEnd(12)} ${suites.join(" ")}`).join("\n")}

Long suites:
  ${LONG_JOBS.join(" ")}`;

/**
 * Translates the arguments of `.ci/run` into those of `npm test`. Throws an error that explains a
 * wrong argument.
 * @type {(args: readonly string[]) => readonly string[]}
 */
export function testArguments([name, ...rest]) {
  if (name === undefined) return ["--all", "--brief"];
  if (rest.length > 0) throw new Error("expected at most one argument");
  if (name === "--release") return ["--all", name];
  if (name === FULL) return ["--all"];
  if (LONG_JOBS.includes(name)) return [name];
  const suites = JOBS.get(name);
  if (suites === undefined) throw new Error(`there is no job "${name}"`);
  return [...suites, "--brief"];
}
