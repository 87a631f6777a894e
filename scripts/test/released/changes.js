// Finds the tests of a release that the other suites no longer run in their released form.
import { dirname, extname, join, parse } from "node:path";
import { changedPaths, withVersion } from "../../release/versions.js";
import { testFilesOf } from "./test-files.js";

/** @typedef {import("../../release/versions.js").Files} Files */

/**
 * Tests, and the helpers that they use without naming them.
 * @type {readonly [RegExp, RegExp][]}
 */
const UNNAMED_HELPERS = [
  [/\.test\.ts$/, /^test\/seed\.ts$/],
  [/^test\/python\/.*\.py$/, /^test\/python\/conftest\.py$/],
  [/^test\/conformance\/clients\./, /^clients\/conformance\/drivers\/typescript/],
  [/^test\/conformance\/clients-python\./, /^clients\/conformance\/drivers\/python/],
  [/^test\/conformance\/clients-go\./, /^clients\/go\/internal\/conformance\//],
  [/\/(PackagedExample|Shop)Test\.java$/, /^examples\/spring\/src\/main\//],
  [/\/SpringBoot4Test\.java$/, /^clients\/java\/test-example\/src\/test\/kotlin\//],
];

/** Matches a name that is declared at the top level, or a group of such declarations. */
const GO_DECLARATION = /^(?:func|type|var|const) (?:\(\n(.*?)^\)|(?:\([^)]*\) )?(\w+))/gms;

const goNamesIn = (text = "") =>
  [...text.matchAll(GO_DECLARATION)].flatMap(
    ([, group = "", name]) => name ?? group.match(/(?<=^\t)\w+/gm) ?? [],
  );

/**
 * Returns the files that a file uses directly. It compares names without parsing the code, so it
 * may return too many.
 * @type {(path: string, files: Files) => string[]}
 */
function helpersOf(path, files) {
  if (!/\.(ts|mjs|py|go|java)$/.test(path)) return [];
  const text = files.get(path) ?? "";
  const quoted = [...text.matchAll(/"([\w./-]+\.\w+)"/g)].flatMap(([, name = ""]) =>
    [dirname(path), ...(name.includes("/") ? ["", "test"] : [])].map(folder =>
      join(folder, name.replace(/\.js$/, ".ts")),
    ),
  );
  const words = new Set(["TestMain", "init", ...(text.match(/\w+/g) ?? [])]);
  const unnamed = UNNAMED_HELPERS.filter(([tests]) => tests.test(path));
  const extension = extname(path);
  const resources = `${path.split("/src/")[0]}/src/test/resources/`;
  const isUsed = (/** @type {string} */ other) => {
    if (other.startsWith(resources) || unnamed.some(([, helpers]) => helpers.test(other)))
      return true;
    if (extension === ".ts" || !other.endsWith(extension)) return false;
    const { dir, name } = parse(other);
    if (dir !== dirname(path) && !dir.startsWith("clients/java/")) return false;
    const names = extension === ".go" ? goNamesIn(files.get(other)) : [name];
    return names.some(one => words.has(one));
  };
  return [...quoted.filter(other => files.has(other)), ...[...files.keys()].filter(isUsed)];
}

/**
 * Returns the release's test files that have been changed or deleted, or whose helpers have.
 * @type {(released: Files, current: Files) => string[]}
 */
export function changedTests(released, current) {
  const changed = changedPaths(withVersion(current, "0.0.0"), withVersion(released, "0.0.0"));
  /** @type {Map<string, string[]>} */
  const helpers = new Map();
  return testFilesOf(released).filter(test => {
    const used = new Set([test]);
    // The loop also visits the files that it adds.
    for (const path of used) {
      if (!helpers.has(path)) helpers.set(path, helpersOf(path, released));
      for (const helper of helpers.get(path) ?? []) used.add(helper);
    }
    return changed.some(path => used.has(path));
  });
}
