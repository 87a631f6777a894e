// Runs a release's client tests, unchanged, against this build. See test/compat/README.md.
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../commands.js";
import { RELEASES } from "../peer-releases.js";
import { ALLOWED_FAILURES, allowancesOf } from "./allowances.js";
import { filesToRun, releaseToTest } from "./plan.js";
import { Results } from "./results.js";
import { STAGES } from "./runners.js";
import { testFilesOf } from "./test-files.js";
import { assemble } from "./tree.js";

/** @typedef {{ isComplete: boolean, version?: string | undefined }} Options */

/** @type {(tree: string, options: Options) => import("./results.js").Plan} */
function prepare(tree, options) {
  const { version, commit } = releaseToTest(RELEASES, options.version);
  const { released, current } = assemble(tree, ROOT, commit);
  const list = readFileSync(join(ROOT, ALLOWED_FAILURES), "utf8");
  const allowances = allowancesOf(list, version, released);
  const all = testFilesOf(released);
  // In Go and Java, one file that does not compile would stop all tests beside it.
  for (const { file } of allowances.filter(({ tests }) => tests === undefined)) {
    const helper = all.includes(file) ? undefined : current.get(file);
    if (helper === undefined) rmSync(join(tree, file));
    else writeFileSync(join(tree, file), helper);
  }
  const files = filesToRun({ released, current }, allowances, options.isComplete);
  console.log(`\n== ${files.length} of the ${all.length} client test files of ${version} will run`);
  if (!options.isComplete) for (const file of files) console.log(`  ${file}`);
  for (const { file, tests, reason } of allowances) {
    const effect = tests ? "allowed to fail" : all.includes(file) ? "not run" : "replaced";
    for (const title of tests ?? [file]) console.log(`  ${effect} (${reason}): ${title}`);
  }
  return { version, released, files, allowances };
}

/** @type {(tally: import("../tally.js").Tally, options: Options) => Promise<void>} */
export async function releasedTests(tally, options) {
  const tree = realpathSync(mkdtempSync(join(tmpdir(), "holdfast-released-")));
  try {
    const plan = prepare(tree, options);
    const results = new Results();
    // The tree must outlive every runner, even if another runner throws.
    for (const runners of STAGES)
      await Promise.all(
        runners.map(run =>
          run(results, tree, plan).catch(error => results.fail(run.name, error.stack)),
        ),
      );
    results.addTo(tally, plan);
  } catch (error) {
    tally.fail("the released tests could not start", String(error));
  } finally {
    rmSync(tree, { recursive: true, force: true });
  }
}
