// `npm run reference` writes the API references of the clients as a static site.
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { ROOT } from "../test/commands.js";
import { writeIndex } from "./index-page.js";
import { java } from "./java.js";
import { claim, isWritten, replace } from "./output.js";
import { python } from "./python.js";
import { typescript } from "./typescript.js";

/**
 * @typedef {object} Language
 * @property {string} name The argument that selects the language, and its folder in the output.
 * @property {string} title
 * @property {string} about
 * @property {(scratch: string) => Promise<{ site: string, warnings: string }>} generate Writes a
 *   site below the empty directory `scratch`. Throws an error that says what to do if it cannot.
 */

const LANGUAGES = [typescript, python, java];
const NAMES = LANGUAGES.map(({ name }) => name);

const USAGE = `Usage: npm run reference -- [${NAMES.join("] [")}] [--out DIRECTORY]

Writes the API references of the named clients, or of all three, to DIRECTORY (dist/reference).
The first run downloads the generators.`;

const messageOf = (/** @type {unknown} */ error) => /** @type {Error} */ (error).message;

function readArguments() {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { out: { type: "string" }, help: { type: "boolean" } },
  });
  if (values.help) {
    console.log(USAGE);
    process.exit(0);
  }
  const unknown = positionals.find(name => !NAMES.includes(name));
  if (unknown === "go") throw new Error("Go needs no build; run go doc -all in clients/go");
  if (unknown !== undefined) throw new Error(`there is no language "${unknown}"`);
  if (values.out === "") throw new Error("--out needs a directory");
  // npm runs scripts in the root of the package, but a path is relative to the caller's directory.
  const output = resolve(process.env.INIT_CWD ?? "", values.out ?? join(ROOT, "dist/reference"));
  const names = positionals.length === 0 ? NAMES : positionals;
  return { output, languages: LANGUAGES.filter(({ name }) => names.includes(name)) };
}

/**
 * Generates in a temporary directory, so that a failure leaves the previous reference in place.
 * @param {Language} language
 * @param {string} output
 */
async function build({ name, title, generate }, output) {
  const scratch = realpathSync(mkdtempSync(join(tmpdir(), "holdfast-reference-")));
  try {
    console.log(`Building the ${title} reference`);
    const { site, warnings } = await generate(scratch);
    if (warnings.trim() !== "") console.error(warnings.trim());
    replace(join(output, name), site);
  } catch (error) {
    console.error(`The ${title} reference was not built: ${messageOf(error)}`);
    process.exitCode = 1;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

try {
  const { output, languages } = readArguments();
  claim(output);
  for (const language of languages) await build(language, output);
  writeIndex(output, LANGUAGES, ({ name }) => isWritten(join(output, name)));
  const lacking = process.exitCode === 1 ? ", but not every reference was built" : "";
  console.log(`Wrote ${join(output, "index.html")}${lacking}`);
} catch (error) {
  console.error(`npm run reference: ${messageOf(error)}\n\n${USAGE}`);
  process.exitCode = 2;
}
