// Reads and validates the list of a release's tests that may fail. See test/compat/README.md.
import { parse } from "yaml";
import { KINDS, testFilesOf, titlesOf } from "./test-files.js";

/** @typedef {import("../../release/versions.js").Files} Files */

/**
 * @typedef {object} Allowance
 * @property {string} release
 * @property {string} file
 * @property {readonly string[]} [tests] Absent if the file does not compile or load.
 * @property {"internals" | "fails-on-release" | "contradicts-manual"} reason
 * @property {string} why
 * @property {string} [quote] The words of the release's manual that the test contradicts.
 */

export const ALLOWED_FAILURES = "test/compat/allowed-failures.yaml";

const REASONS = ["internals", "fails-on-release", "contradicts-manual"];

const inOneLine = (/** @type {string} */ text) => text.trim().replace(/\s+/g, " ");

/** @type {(entry: Allowance) => string | null} */
function problemOfForm({ release, file, tests, reason, why, quote, ...others }) {
  if (Object.keys(others).length > 0) return `unknown fields: ${Object.keys(others).join(", ")}`;
  if (!release || !file || !why) return '"release", "file" and "why" are required';
  if (!REASONS.includes(reason)) return `the reason must be one of ${REASONS.join(", ")}`;
  if (reason === "contradicts-manual" && !quote?.trim()) return '"quote" must cite the manual';
  if (tests === undefined && (KINDS.scenarios.test(file) || KINDS.player.test(file)))
    return 'scenarios use no internals, so "tests" must list each of them';
  if (tests === undefined)
    return reason === "internals" ? null : 'only "internals" can exclude a whole file';
  return Array.isArray(tests) && tests.length > 0 ? null : '"tests" must be a list of titles';
}

/** @type {(entry: Allowance, released: Files) => string | null} */
function problemInRelease({ file, tests = [], quote }, released) {
  if (!released.has(file)) return "the release's tests contain no such file";
  const titles = testFilesOf(released).includes(file) ? titlesOf(file, released) : [];
  const foreign = tests.find(test => !titles.some(title => title.test(test)));
  if (foreign !== undefined) return `${JSON.stringify(foreign)} is not a title of this file`;
  if (quote === undefined) return null;
  const isQuoted = [...released].some(
    ([path, text]) => path.endsWith(".md") && inOneLine(text).includes(inOneLine(quote)),
  );
  return isQuoted ? null : "the release's manual does not contain the quote";
}

/**
 * Returns the entries for one release. Throws if an entry is invalid.
 * @type {(yaml: string, version: string, released: Files) => Allowance[]}
 */
export function allowancesOf(yaml, version, released) {
  /** @type {Allowance[]} */
  const entries = parse(yaml) ?? [];
  return entries.filter(entry => {
    const applies = entry.release === version;
    const problem = problemOfForm(entry) ?? (applies ? problemInRelease(entry, released) : null);
    if (problem !== null) throw new Error(`${ALLOWED_FAILURES}: ${entry.file}: ${problem}`);
    return applies;
  });
}
