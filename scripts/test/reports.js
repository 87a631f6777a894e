// Adds the reports of vitest, pytest, Maven and `go test` to a tally.

/** @typedef {import("./tally.js").Tally} Tally */

/**
 * The report that `reporter.js` writes.
 * @typedef {object} VitestReport
 * @property {readonly string[]} errors The errors outside of any test.
 * @property {readonly VitestFile[]} files
 * @typedef {{ file: string, seconds: number, cpuSeconds: number, tests: readonly VitestTest[] }}
 *   VitestFile
 * @typedef {{ title: string, state: string, details: string }} VitestTest
 */

/** @type {(tally: Tally, report: VitestReport) => void} */
export function countVitest(tally, { files, errors }) {
  for (const error of errors) tally.fail("an error outside of any test", error);
  for (const { file, tests } of files)
    for (const { title, state, details } of tests) {
      if (state === "passed") tally.pass(`${file}: ${title}`);
      else if (state === "failed") tally.fail(`${file}: ${title}`, details);
      else tally.skip(`${file}: ${title}`, details);
    }
}

/** @type {Record<string, string>} */
const ENTITIES = { amp: "&", apos: "'", gt: ">", lt: "<", quot: '"' };

const unescaped = (/** @type {string} */ text) =>
  text.replace(/&(?:#(\d+)|(\w+));/g, (entity, code, name) =>
    code === undefined ? (ENTITIES[name] ?? entity) : String.fromCodePoint(Number(code)),
  );

/** The frames of the JDK and of test libraries, which would hide the frames of the test. */
const LIBRARY_FRAMES =
  /^\s+at (java\.base\/|org\.(junit|assertj|awaitility|apache\.maven)\.).*\n?/gm;

/** @type {(tally: Tally, xml: string) => void} */
export function countJunit(tally, xml) {
  for (const test of xml.split("<testcase ").slice(1)) {
    const title = `${/classname="([^"]*)"/.exec(test)?.[1]}: ${/\bname="([^"]*)"/.exec(test)?.[1]}`;
    const [, outcome, attributes = ""] = /<(failure|error|skipped)\b([^>]*)>/.exec(test) ?? [];
    const message = unescaped(/message="([^"]*)"/.exec(attributes)?.[1] ?? "");
    // Only Maven writes a stack trace in this form. The trace starts with the message.
    const trace = /<(?:failure|error)\b[^>]*><!\[CDATA\[(.*?)\]\]><\//s.exec(test)?.[1];
    if (outcome === undefined) tally.pass(title);
    else if (outcome === "skipped") tally.skip(title, message);
    else tally.fail(title, trace?.replace(LIBRARY_FRAMES, "") ?? message);
  }
}

/** @type {(tally: Tally, jsonLines: string) => void} */
export function countGo(tally, jsonLines) {
  /** @type {Map<string, string>} */
  const outputs = new Map();
  /** @type {Set<string>} */
  const unfinished = new Set();
  for (const line of jsonLines.split("\n").filter(line => line.startsWith("{"))) {
    const { Action, Package, ImportPath, Test, Output = "" } = JSON.parse(line);
    const title = `${Package ?? ImportPath}${Test === undefined ? "" : `: ${Test}`}`;
    const output = (outputs.get(title) ?? "") + Output;
    outputs.set(title, output);
    if (Action === "run") unfinished.add(title);
    else if (["pass", "fail", "skip"].includes(Action)) unfinished.delete(title);
    if (Action === "fail" || Action === "build-fail") tally.fail(title, output);
    // Without a test's name, the line is about a package, which is skipped if it has no tests.
    else if (Action === "pass" && Test !== undefined) tally.pass(title);
    else if (Action === "skip" && Test !== undefined) tally.skip(title, output);
  }
  // After a timeout, Go reports only the package as failed. The stacks are in the test's output.
  for (const title of unfinished) tally.fail(`${title} did not finish`, outputs.get(title));
}
