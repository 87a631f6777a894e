// A vitest reporter that writes what `reports.js` counts. Vitest's own JSON report omits errors
// outside of any test, and the reasons for skips.
import { writeFileSync } from "node:fs";
import { relative } from "node:path";

/** @typedef {import("vitest/node").TestModule} TestModule */
/** @typedef {import("vitest").SerializedError} SerializedError */

/** @param {readonly SerializedError[]} errors */
const describe = errors =>
  errors
    .flatMap(error => [
      error.VITEST_TEST_PATH && `while ${error.VITEST_TEST_PATH} ran`,
      error.VITEST_TEST_NAME && `in or after "${error.VITEST_TEST_NAME}"`,
      error.stack?.includes(error.message) ? null : error.message,
      error.stack,
    ])
    .filter(Boolean)
    .join("\n");

/** @param {TestModule} module */
function testsOf(module) {
  // A file that cannot be loaded, or whose hook throws, has errors that belong to no test.
  const errors = [module, ...module.children.allSuites()].flatMap(suite => suite.errors());
  const tests = [...module.children.allTests()].map(test => {
    const result = test.result();
    const details = result.state === "skipped" ? result.note : describe(result.errors ?? []);
    return { title: test.fullName, state: result.state, details: details ?? "" };
  });
  if (errors.length === 0) return tests;
  // The tests behind a failed hook are reported as skipped, which would only repeat the failure.
  const failure = { title: "outside of its tests", state: "failed", details: describe(errors) };
  return [...tests.filter(({ state }) => state !== "skipped"), failure];
}

export default class Reporter {
  /** @type {(modules: readonly TestModule[], errors: readonly SerializedError[]) => void} */
  onTestRunEnd(modules, errors) {
    /** @type {import("./reports.js").VitestReport} */
    const report = {
      errors: errors.map(error => describe([error])),
      files: modules.map(module => ({
        file: relative(module.project.config.root, module.moduleId),
        seconds: (module.diagnostic().collectDuration + module.diagnostic().duration) / 1000,
        cpuSeconds: module.meta().cpuSeconds ?? 0,
        tests: testsOf(module),
      })),
    };
    writeFileSync(process.env.TEST_REPORT ?? "", JSON.stringify(report));
  }
}
