// `npm run release -- VERSION`. See "Making a release" in docs/internals/releasing.md.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT, run } from "../test/commands.js";
import { moveTo } from "./checkout.js";
import { isDevelopment } from "./versions.js";

const USAGE = `Usage:
  npm run release -- X.Y.Z       turn X.Y.Z-dev into a release, and record its data
  npm run release -- X.Y.Z-dev   open the next development version, or change its number

Both forms only change files. They do not commit, tag, push or publish.`;

/** @type {(title: string, args: readonly string[], env?: NodeJS.ProcessEnv) => Promise<void>} */
async function step(title, args, env = {}) {
  console.log(`== ${title}`);
  const { ok } = await run([process.execPath, ...args], { env, isShown: true });
  if (!ok) throw new Error(`could not ${title}; see the output above`);
}

/** @type {(release: string, addsFormat: boolean) => Promise<void>} */
async function record(release, addsFormat) {
  const vitest = ["node_modules/vitest/vitest.mjs", "run"];
  // The tests record from the sources, whatever the caller's environment selects.
  const env = { TEST_COMPILED: "0" };
  await step("compile the sources", ["node_modules/typescript/bin/tsc", "-b"]);
  await step("build the packages", ["scripts/bundle.js"]);
  await step("record the data", ["test/compat/make.js", "dist/cjs/node.cjs", release]);
  await step("open the data again", [...vitest, "test/compat/opens", "-t", release], env);
  if (!addsFormat) return;

  const captures = mkdtempSync(join(tmpdir(), "holdfast-logs-"));
  try {
    const tests = ["--project", "unit", "test/state/", "test/replica/features/"];
    await step("capture the logs of tests", [...vitest, ...tests], {
      ...env,
      CAPTURE_LOGS: captures,
    });
    await step("record the logs", [...vitest, "test/state/released"], {
      ...env,
      RECORD_RELEASE: release,
      CAPTURED_LOGS: captures,
    });
  } finally {
    rmSync(captures, { recursive: true });
  }
}

const [version, ...rest] = process.argv.slice(2);
if (version === undefined || version.startsWith("-") || rest.length > 0) {
  console.error(USAGE);
  process.exit(version === "--help" ? 0 : 2);
}
// Ctrl-C also stops the running step. This process must outlive that step to restore the files.
process.on("SIGINT", () => {});
try {
  const paths = await moveTo(ROOT, version, record);
  const subject = `release: ${isDevelopment(version) ? "open" : "make"} version ${version}`;
  console.log(`The version is now ${version}. Review these files:\n\n  ${paths.join("\n  ")}\n`);
  console.log(`Then commit them:\n\n  git add --all && git commit -m "${subject}"`);
} catch (error) {
  console.error(`npm run release: ${/** @type {Error} */ (error).message}`);
  process.exitCode = 1;
}
