// Decides which suites a run of `npm test` includes, and which files belong to them.
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { FULL_RUN_ONLY, FULL_RUN_ONLY_ON_NODE_20 } from "./brief.js";
import { ROOT } from "./commands.js";
import { isTestCode, testCodeOf } from "./imports.js";
import { ON_NODE_20, SUITES } from "./suites.js";

/** @typedef {import("./suites.js").Suite} Suite */

/**
 * @typedef {object} Selection
 * @property {readonly Suite[]} suites
 * @property {boolean} isThorough Whether the random tests run all of their cases.
 * @property {boolean} [isBrief] Whether slow files and variations are left out (brief.js).
 */

const isTestFile = (/** @type {string} */ path) => /^test\/.*\.test\.ts$/.test(path);

export const testFiles = () =>
  readdirSync(join(ROOT, "test"), { recursive: true, encoding: "utf8" })
    .map(path => `test/${path}`)
    .filter(isTestFile);

/** @param {string} file */
export function suiteOf(file) {
  const matches = SUITES.flatMap(suite =>
    (suite.files ?? []).filter(start => file.startsWith(start)).map(start => ({ suite, start })),
  );
  return matches.sort((a, b) => b.start.length - a.start.length)[0]?.suite;
}

/** @param {readonly Suite[]} suites */
const filesOf = suites => testFiles().filter(file => suites.some(suite => suite === suiteOf(file)));

/**
 * Divides the files of some suites among the runs of vitest.
 * @param {readonly Suite[]} suites
 */
export function filesBySteps(suites, isBrief = false) {
  const others = suites.filter(suite => !suite.runsWithUnit);
  const wanted = (/** @type {readonly Suite[]} */ some) =>
    filesOf(some).filter(file => !(isBrief && FULL_RUN_ONLY.includes(file)));
  return {
    unit: wanted(suites.filter(suite => suite.runsWithUnit)),
    smoke: wanted(others.filter(suite => suite.isFast)),
    withProcesses: wanted(others.filter(suite => !suite.isFast)),
  };
}

/** Leaves out the tests of distant nodes, which use virtual time and no sockets. */
export const filesOnNode20 = (isBrief = false) =>
  testFiles().filter(
    file =>
      ON_NODE_20.some(start => file.startsWith(start)) &&
      !file.startsWith("test/api/distance/") &&
      !(isBrief && FULL_RUN_ONLY_ON_NODE_20.includes(file)),
  );

/** @type {(suite: Suite, paths: readonly string[]) => boolean} */
function isAffected(suite, paths) {
  // The lock file determines the libraries of the server, which every suite runs.
  if (paths.includes("package-lock.json") && !suite.isForRelease) return true;
  const isCovered = (/** @type {string} */ path) =>
    isTestFile(path) ? suiteOf(path) === suite : suite.covers.some(start => path.startsWith(start));
  if (paths.some(isCovered)) return true;
  const helpers = paths.filter(path => isTestCode(path) && !isTestFile(path));
  if (helpers.length === 0) return false;
  const imported = testCodeOf(filesOf([suite]));
  return helpers.some(path => imported.has(path));
}

/** Lists the paths that differ from a commit, including uncommitted and new files. */
function changedSince(/** @type {string} */ commit) {
  const git = (/** @type {string[]} */ ...args) =>
    execFileSync("git", args, { cwd: ROOT, encoding: "utf8", stdio: "pipe" }).split("\0");
  return [
    ...git("diff", "--name-only", "--no-renames", "-z", commit, "--"),
    ...git("ls-files", "--others", "--exclude-standard", "-z"),
  ];
}

/**
 * Reads the arguments of `npm test`. Throws an error that explains a wrong argument.
 * @param {readonly string[]} args
 * @param {(commit: string) => readonly string[]} [changed]
 * @returns {Selection}
 */
export function select(args, changed = changedSince) {
  const names = args.filter(arg => arg !== "--brief");
  const selection = selectSuites(names, changed);
  const isBrief = names.length === 0 || names.length < args.length;
  return isBrief ? { ...selection, isThorough: false, isBrief } : selection;
}

/** @type {(args: readonly string[], changed: (commit: string) => readonly string[]) => Selection} */
function selectSuites(args, changed) {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      all: { type: "boolean" },
      release: { type: "boolean" },
      changed: { type: "boolean" },
    },
  });
  if (values.release) return { suites: SUITES, isThorough: true };
  if (values.all) return { suites: SUITES.filter(suite => !suite.isForRelease), isThorough: true };
  if (values.changed) {
    if (positionals.length > 1) throw new Error("--changed takes at most one commit");
    const paths = changed(positionals[0] ?? "HEAD");
    const affected = SUITES.filter(suite => isAffected(suite, paths));
    return {
      suites: SUITES.filter(suite => suite.isFast || affected.includes(suite)),
      isThorough:
        affected.some(({ name }) => name === "unit") ||
        paths.some(path => isTestFile(path) && suiteOf(path)?.runsWithUnit),
    };
  }
  if (positionals.length === 0)
    return { suites: SUITES.filter(suite => suite.isFast), isThorough: false };
  const unknown = positionals.find(name => !SUITES.some(suite => suite.name === name));
  if (unknown !== undefined)
    throw new Error(`there is no suite "${unknown}"; to run single files, use npx vitest run PATH`);
  return { suites: SUITES.filter(({ name }) => positionals.includes(name)), isThorough: true };
}

/** @param {readonly Suite[]} suites */
export const describeSuites = suites =>
  suites.map(({ name, about }) => `  ${name.padEnd(12)} ${about}`).join("\n");
