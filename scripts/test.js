// `npm test` builds, lints and runs every test, then prints `N passed, N failed` as its last line.
// It exits with a non-zero status if any step failed. Each step that is not a test counts as one
// test, so that a broken build cannot hide behind passing tests.
import { spawn, spawnSync } from "node:child_process";
import { closeSync, existsSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { goSteps } from "./go-steps.js";
import { TEST_ENVIRONMENT } from "./test-environment.js";

const root = fileURLToPath(new URL("..", import.meta.url));
const bin = name => join(root, "node_modules", ".bin", name);
let passed = 0;
let failed = 0;
/** The failures are repeated at the end, because CI often keeps only the last lines of a log. */
const failures = [];

function run(title, command, args, env = process.env) {
  const startedMs = Date.now();
  console.log(`\n== ${title}`);
  const { status, error } = spawnSync(command, args, { cwd: root, stdio: "inherit", env });
  if (error) console.error(String(error));
  return ended(title, status, startedMs);
}

function ended(title, status, startedMs) {
  const seconds = ((Date.now() - startedMs) / 1000).toFixed(1);
  const ok = status === 0;
  console.log(`== ${title}: ${ok ? "ok" : `failed with status ${status}`} (${seconds} s)`);
  return ok;
}

function countStep(title, ok) {
  if (ok) passed += 1;
  else fail(title);
}

function fail(title, messages = []) {
  failed += 1;
  failures.push([title, ...messages.join("\n").split("\n").slice(0, 30)].join("\n    "));
}

function step(title, command, args) {
  countStep(title, run(title, command, args));
}

/** Runs a step in the background at low priority, and prints its output when it is awaited. */
function beside(title, command, args) {
  const startedMs = Date.now();
  const directory = mkdtempSync(join(tmpdir(), "holdfast-test-"));
  const path = join(directory, "output");
  const output = openSync(path, "w");
  const child = spawn("nice", ["-n", "15", command, ...args], {
    cwd: root,
    stdio: ["ignore", output, output],
  });
  closeSync(output);
  return new Promise(resolve => {
    const end = status => {
      console.log(`\n== ${title}\n${readFileSync(path, "utf8")}`);
      rmSync(directory, { recursive: true, force: true });
      resolve(ended(title, status, startedMs));
    };
    child.once("error", error => end(String(error)));
    child.once("exit", (status, signal) => end(status ?? signal));
  });
}

/** Adds the results from vitest's report, including files that failed to load. */
function count(title, report) {
  const { testResults } = JSON.parse(readFileSync(report, "utf8"));
  const before = failed;
  let other = 0;
  for (const file of testResults) {
    const name = `${title}: ${relative(root, file.name)}`;
    for (const { status, fullName, failureMessages } of file.assertionResults) {
      if (status === "passed") passed += 1;
      else if (status === "failed") fail(`${name}: ${fullName}`, failureMessages);
      else other += 1;
    }
    const broken = file.status === "failed";
    if (broken && !file.assertionResults.some(t => t.status === "failed")) {
      fail(name, [file.message]);
    }
  }
  if (other > 0) console.log(`${other} tests were not run`);
  printSlowest(testResults);
  return failed - before;
}

function printSlowest(files) {
  const slowest = files
    .map(({ name, startTime, endTime }) => [(endTime - startTime) / 1000, relative(root, name)])
    .sort(([a], [b]) => b - a)
    .slice(0, 15);
  console.log("\nThe slowest files, in seconds:");
  for (const [seconds, name] of slowest) console.log(`${seconds.toFixed(1).padStart(7)}  ${name}`);
}

/** Adds the tests of a JUnit report, as pytest writes it. */
function countJunit(title, report) {
  const xml = readFileSync(report, "utf8");
  const [suite = ""] = /<testsuite [^>]*>/.exec(xml) ?? [];
  const count = name => Number(new RegExp(` ${name}="(\\d+)"`).exec(suite)?.[1] ?? 0);
  const before = failed;
  for (const [, name, message] of xml.matchAll(
    /<testcase [^>]*? name="([^"]*)"[^>]*>\s*<(?:failure|error) message="([^"]*)"/g,
  ))
    fail(`${title}: ${name}`, [message]);
  passed += count("tests") - count("skipped") - (failed - before);
  return failed - before;
}

/** Tests the Python client, if `.ci/run` or a developer has created its virtual environment. */
function pythonTests() {
  const bin = join(root, "clients/python/.venv/bin");
  if (!existsSync(join(bin, "pytest"))) {
    console.log("\nThe client for Python is not tested: clients/python/README.md says how");
    return;
  }
  const places = ["clients", "examples", "test/python", "bench/peers"].filter(path =>
    existsSync(join(root, path)),
  );
  const settings = "clients/python/pyproject.toml";
  step("python: ruff", join(bin, "ruff"), ["check", `--config=${settings}`, ...places]);
  step("python: mypy", join(bin, "mypy"), [`--config-file=${settings}`, "clients/python/src"]);
  const directory = mkdtempSync(join(tmpdir(), "holdfast-test-"));
  const report = join(directory, "report.xml");
  try {
    const args = ["-q", "-p", "no:cacheprovider", `--junitxml=${report}`, "test/python"];
    const ok = run("python: tests", join(bin, "pytest"), args, {
      ...process.env,
      ...TEST_ENVIRONMENT,
    });
    if (countJunit("test/python", report) === 0 && !ok)
      fail("test/python: an error outside of any test");
  } catch (error) {
    fail(`the tests of the client for Python left no report: ${error.message}`);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Checks and tests the Go modules, if Go is installed. */
function goTests() {
  for (const { title, ok, passedTests = 0, messages } of goSteps(root)) {
    passed += passedTests;
    if (ok) passed += 1;
    else fail(title, messages);
  }
}

/** Runs vitest on the Node at `node`, which the processes that the tests start then use too. */
function tests(title, node, selection) {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-test-"));
  const report = join(directory, "report.json");
  const unhandled = join(directory, "unhandled.json");
  process.env.UNHANDLED_ERRORS = unhandled;
  try {
    const reporters = ["--reporter=default", "--reporter=json", `--outputFile.json=${report}`];
    reporters.push(`--reporter=${join(root, "scripts/unhandled.js")}`);
    const args = [join(root, "node_modules/vitest/vitest.mjs"), "run", ...reporters, ...selection];
    const PATH = [dirname(node), process.env.PATH].join(delimiter);
    const ok = run(title, node, args, { ...process.env, ...TEST_ENVIRONMENT, PATH });
    // An unhandled error fails the run without failing a test.
    const errors = existsSync(unhandled) ? JSON.parse(readFileSync(unhandled, "utf8")) : [];
    for (const error of errors) fail(`${title}: an error outside of any test`, [error]);
    if (count(title, report) === 0 && errors.length === 0 && !ok)
      fail(`${title}: ended with an error`);
  } catch (error) {
    fail(`${title} left no report: ${error.message}`);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** About a minute of tests for the Node of the Dockerfile: the heap, TLS, sockets and signals. */
const ON_NODE_24 = ["small-heap", "etcd-unit", "bad-input", "orderly-stop", "tls"].map(
  name => `test/e2e/${name}.test.ts`,
);

// Set by .ci/run, to add the long tests and the simulator.
const isWhole = process.env.CI_WHOLE === "1";

// The code cache of short-lived.cjs would otherwise keep the files of every earlier build.
rmSync(join(root, "node_modules/.cache/holdfast-tests"), { recursive: true, force: true });
step("build", "npm", ["run", "--silent", "build"]);
const simulator = isWhole
  ? beside("simulator: seeds and injected bugs", "node", ["dist/sim/main.js", "ci"])
  : null;
step("lint", bin("biome"), ["check", "--error-on-warnings", "."]);
tests("tests", process.execPath, [
  ...(isWhole ? [] : ["--project=!long"]),
  ...process.argv.slice(2),
]);
if (process.env.CI_NODE_24) tests("tests on Node 24", process.env.CI_NODE_24, ON_NODE_24);
pythonTests();
goTests();
if (simulator !== null) countStep("simulator", await simulator);

for (const failure of failures) console.log(`\nFAILED ${failure}`);
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
