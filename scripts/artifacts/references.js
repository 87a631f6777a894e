// Archives the static site of `npm run reference`, which fails unless it builds every language.
import { join } from "node:path";
import { RECORD } from "../reference/output.js";
import { runOrThrow } from "../test/commands.js";

/** @param {import("./main.js").Build} build */
export async function references({ version, source, staging, scratch }) {
  const name = `holdfast-reference-${version}`;
  const site = join(scratch, name);
  await runOrThrow(["node", "scripts/reference/main.js", "--out", site], { cwd: source });
  const archive = join(staging, `${name}.tar.gz`);
  await runOrThrow(["tar", "-czf", archive, `--exclude=${RECORD}`, name], { cwd: scratch });
}
