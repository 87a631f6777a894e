// Which files of a release are client tests, and under which titles the reports list their tests.
import { dirname } from "node:path";

/** @typedef {import("../../release/versions.js").Files} Files */

/** The tests of job workers, and those that need real nodes, are outside of `test/client`. */
const TYPESCRIPT = [
  "client/.*",
  "conformance/ticks",
  "redlock/(holdfast|parts)",
  "testing/(job-.*|faults|clock|repeats)",
  "e2e/(client-links|lock-kinds|streams|discovery)",
];

export const KINDS = {
  typescript: new RegExp(`^test/(${TYPESCRIPT.join("|")})\\.test\\.ts$`),
  /** Each of these files plays the scenarios against one client. */
  player: /^test\/conformance\/clients(-\w+)?\.test\.ts$/,
  scenarios: /^clients\/conformance\/scenarios\//,
  python: /^test\/python\/(.*\/)?test_\w+\.py$/,
  go: /^clients\/go\/.*_test\.go$/,
  java: /^(clients\/java\/[^/]+|examples\/spring)\/src\/test\/java\/.*Test\.java$/,
};

/** Returns the names of the tests in a Go file. An example runs only if it states its output. */
export const goTestsIn = (text = "") =>
  text.split(/^func /m).flatMap(body => {
    const [name, kind] = /^(Test(?!Main\()|Fuzz|Example)\w*/.exec(body) ?? [];
    const isRun = kind !== "Example" || /\/\/ (unordered )?output:/i.test(body);
    return name !== undefined && isRun ? [name] : [];
  });

/** @param {Files} files */
export const testFilesOf = files =>
  [...files.keys()].filter(path =>
    KINDS.go.test(path)
      ? goTestsIn(files.get(path)).length > 0
      : Object.values(KINDS).some(kind => kind.test(path)),
  );

/**
 * Returns patterns for the titles of a file's tests. If the file has run, each pattern matches a
 * result. Go has a pattern for each test, because a panic stops all remaining tests.
 * @type {(path: string, files: Files) => RegExp[]}
 */
export function titlesOf(path, files) {
  if (KINDS.scenarios.test(path)) return [/^test\/conformance\/clients.*: the client for /];
  if (KINDS.go.test(path))
    return goTestsIn(files.get(path)).map(name => new RegExp(`${dirname(path)}: ${name}(/|$)`));
  if (path.endsWith(".ts")) return [new RegExp(`^${path}: (?!outside of its tests$)`)];
  const name = path.split("/src/test/java/")[1] ?? path;
  return [new RegExp(`^${name.replace(/\.\w+$/, "").replaceAll("/", "\\.")}[:.$]`)];
}
