// The recorded lists of public names. See "Public names" in test/compat/README.md.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { goNames } from "./go.js";
import { javaNames } from "./java.js";
import { breaks, format, parse } from "./names.js";
import { pythonNames } from "./python.js";
import { serviceNames } from "./service.js";
import { typescriptNames } from "./typescript.js";

/** @typedef {import("./names.js").Names} Names */
/**
 * Returns the lines that list the names of the built checkout at `root`.
 * @typedef {(root: string, recorded: Names) => Promise<string[]>} Lister
 */

export const RECORD = "test/compat/public-names";

/** @type {Readonly<Record<string, Lister>>} */
export const LISTERS = {
  service: serviceNames,
  typescript: typescriptNames,
  python: pythonNames,
  go: goNames,
  java: javaNames,
};

/** @type {(root: string, list: string) => Names} */
export const recordedNames = (root, list) =>
  parse(readFileSync(join(root, RECORD, `${list}.txt`), "utf8").split("\n"));

/**
 * Returns the files that record the current names, without writing them. Throws an error if the
 * current names break the recorded names, so a new record never drops a name.
 * @param {string} root
 * @returns {Promise<import("../release/versions.js").Files>}
 */
export async function nextRecord(root, listers = LISTERS) {
  const files = new Map();
  const problems = [];
  for (const [list, lister] of Object.entries(listers)) {
    const recorded = recordedNames(root, list);
    const current = parse(await lister(root, recorded));
    problems.push(...breaks(recorded, current).map(problem => `\n  ${list}: ${problem}`));
    files.set(`${RECORD}/${list}.txt`, format(current));
  }
  if (problems.length === 0) return files;
  const advice = "restore each removed name, and make each new member optional";
  throw new Error(`released names have changed; ${advice}:${problems.join("")}`);
}
