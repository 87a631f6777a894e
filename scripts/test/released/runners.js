// Runs some test files of a release with the test program of each language.
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import * as steps from "../steps.js";
import { goTestsIn, KINDS } from "./test-files.js";

/**
 * @typedef {(tally: import("../tally.js").Tally, tree: string,
 *   plan: import("./results.js").Plan) => Promise<void>} Runner
 */

/** @type {(paths: Iterable<string>, ...kinds: RegExp[]) => string[]} */
const only = (paths, ...kinds) => [...paths].filter(path => kinds.some(kind => kind.test(path)));

/** Vitest shortens the names of scenarios, so one allowed title could otherwise match several. */
const WITH_FULL_TITLES = `import config from "./released.config.ts";
export default { ...config, test: { ...config.test, chaiConfig: { truncateThreshold: 1000 } } };`;

/** @type {Runner} */
async function vitest(tally, cwd, { version, released, files }) {
  renameSync(join(cwd, "vitest.config.ts"), join(cwd, "released.config.ts"));
  writeFileSync(join(cwd, "vitest.config.ts"), WITH_FULL_TITLES);
  const whole = only(files, KINDS.typescript, KINDS.player);
  await steps.vitest(tally, `vitest of ${version}`, whole, { cwd });
  if (only(files, KINDS.scenarios).length === 0) return;
  // The remaining players need only the selected scenarios, but play every file that they find.
  for (const path of only(released.keys(), KINDS.scenarios))
    if (!files.includes(path)) rmSync(join(cwd, path), { force: true });
  const players = only(released.keys(), KINDS.player).filter(path => !files.includes(path));
  await steps.vitest(tally, `scenarios of ${version}`, players, { cwd });
}

/** @type {Runner} */
async function python(tally, tree, { version, files }) {
  const own = only(files, KINDS.python);
  const args = ["--rootdir=.", "--continue-on-collection-errors", ...own];
  if (own.length > 0) await steps.pythonTests(tally, `python of ${version}`, tree, args);
}

/** @type {Runner} */
async function go(tally, tree, { version, released, files }) {
  const own = only(files, KINDS.go);
  for (const folder of new Set(own.map(dirname))) {
    const names = own
      .filter(path => dirname(path) === folder)
      .flatMap(path => goTestsIn(released.get(path)));
    const args = [`-run=^(${names.join("|")})$`];
    await steps.goTests(tally, `${folder} of ${version}`, join(tree, folder), args);
  }
}

/** @type {Runner} */
async function java(tally, tree, { version, files }) {
  const own = only(files, KINDS.java);
  if (own.length === 0) return;
  const modules = new Set(own.map(path => relative("clients/java", path.split("/src/")[0] ?? "")));
  await steps.maven(tally, `java of ${version}`, tree, [
    ...["-Pexample", "--projects", [...modules].join(","), "--also-make"],
    `-Dtest=${own.map(path => basename(path, ".java")).join(",")}`,
    ...["-Dsurefire.failIfNoSpecifiedTests=false", "-Dmaven.source.skip", "package"],
  ]);
}

/** The runners of a stage run side by side. The scenarios have short leases, and so run alone. */
export const STAGES = [[vitest], [python, go, java]];
