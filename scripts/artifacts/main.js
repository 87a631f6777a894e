// `npm run artifacts` builds and checks everything that a release ships. See README.md.
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { ROOT, runOrThrow } from "../test/commands.js";
import { pathOf, setUp } from "../test/programs.js";
import { chart } from "./chart.js";
import { copyWithChecksums } from "./checksums.js";
import { executables } from "./executables.js";
import { goModules } from "./go.js";
import { jars } from "./java.js";
import { tarballs } from "./npm.js";
import { pythonPackages } from "./python.js";
import { references } from "./references.js";

/**
 * @typedef {object} Build
 * @property {string} version
 * @property {string} source A clone of the commit, after `npm ci`.
 * @property {string} staging The directory that collects the artifacts.
 * @property {string} scratch An empty directory for one step.
 */

const USAGE = `Usage: npm run artifacts -- [--out DIRECTORY]

Builds the artifacts of the commit HEAD, checks them, and writes them to an empty or new
directory (default: dist/release). It publishes nothing.`;

/**
 * The Python step also checks the wheels that the step before it builds.
 * @type {Record<string, (build: Build) => Promise<void>>}
 */
const STEPS = {
  "npm packages": tarballs,
  "executables, their wheels and the bill of materials": executables,
  "Python packages": pythonPackages,
  "Java libraries": jars,
  "Go modules": goModules,
  "Helm chart": chart,
  "API references": references,
};

function outOrExit() {
  try {
    const { values } = parseArgs({
      options: { out: { type: "string" }, help: { type: "boolean" } },
    });
    if (!values.help) return resolve(values.out ?? join(ROOT, "dist/release"));
  } catch (error) {
    console.error(`npm run artifacts: ${/** @type {Error} */ (error).message}\n`);
    process.exitCode = 2;
  }
  console.log(USAGE);
  return process.exit();
}

async function setUpPrograms() {
  if (process.platform !== "linux") throw new Error("the executables can be built only on Linux");
  for (const name of /** @type {const} */ (["node24", "java17", "maven", "go", "helm"])) {
    const problem = await setUp(name);
    if (problem !== null) throw new Error(problem);
  }
  // The executables contain the Node that builds them.
  process.env.PATH = [dirname(pathOf("node24")), process.env.PATH].join(delimiter);
}

/**
 * Building in a clone keeps uncommitted files and stale build output out of the artifacts.
 * @param {string} source
 */
async function cloneHead(source) {
  const commit = (await runOrThrow(["git", "rev-parse", "HEAD"])).trim();
  console.log(`== commit ${commit}`);
  if ((await runOrThrow(["git", "status", "--porcelain"])) !== "")
    console.error("The uncommitted changes of this checkout are not included.");
  await runOrThrow(["git", "clone", "--quiet", "--no-tags", "--no-checkout", ROOT, source]);
  await runOrThrow(["git", "checkout", "--quiet", "--detach", commit], { cwd: source });
  await runOrThrow(["npm", "ci"], { cwd: source });
}

/** @type {(out: string, folder: string) => Promise<void>} */
async function buildAll(out, folder) {
  if (existsSync(out) && readdirSync(out).length > 0)
    throw new Error(`${out} is not empty; remove it, or name another directory with --out`);
  await setUpPrograms();
  const [source, staging] = [join(folder, "source"), join(folder, "staging")];
  await cloneHead(source);
  mkdirSync(staging);
  const { version } = JSON.parse(readFileSync(join(source, "package.json"), "utf8"));
  for (const [title, step] of Object.entries(STEPS)) {
    console.log(`== ${title}`);
    await step({ version, source, staging, scratch: mkdtempSync(join(folder, "step-")) });
  }
  console.log(`== checksums\n${await copyWithChecksums(staging, out)}`);
  console.log(`The artifacts of ${version} are in ${out}. Nothing was published.`);
}

const out = outOrExit();
const folder = mkdtempSync(join(tmpdir(), "holdfast-artifacts-"));
// Ctrl-C also stops the running program. This process must outlive it to remove its files.
process.on("SIGINT", () => {});
try {
  await buildAll(out, folder);
} catch (error) {
  console.error(`npm run artifacts: ${/** @type {Error} */ (error).message}`);
  process.exitCode = 1;
} finally {
  rmSync(folder, { recursive: true, force: true });
}
