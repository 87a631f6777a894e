// Collects the results of a release's tests, and decides which of them fail the run.
import { EXPECTED_SKIPS } from "../suites.js";
import { Tally } from "../tally.js";
import { ALLOWED_FAILURES } from "./allowances.js";
import { titlesOf } from "./test-files.js";

/**
 * @typedef {object} Plan
 * @property {string} version
 * @property {import("../../release/versions.js").Files} released
 * @property {readonly string[]} files The test files that must run.
 * @property {readonly import("./allowances.js").Allowance[]} allowances
 */

export class Results extends Tally {
  /** @type {{ outcome: "pass" | "fail" | "skip", title: string, details?: string }[]} */
  #all = [];

  constructor() {
    super(false);
  }

  /** @override @param {string} title */
  pass(title) {
    this.#all.push({ outcome: "pass", title });
  }

  /** @override @param {string} title */
  fail(title, details = "") {
    // Go also reports the package of a failed test, which would only repeat the failure.
    if (this.failures.some(failure => failure.startsWith(`${title}: `))) return;
    super.fail(title);
    this.#all.push({ outcome: "fail", title, details });
  }

  /** @override @param {string} title */
  skip(title, details = "") {
    this.#all.push({ outcome: "skip", title, details });
  }

  /** @type {(tally: Tally, plan: Plan) => void} */
  addTo(tally, { version, released, files, allowances }) {
    for (const { outcome, title, details } of this.#all) {
      const isAllowed = outcome === "fail" && allowances.some(one => one.tests?.includes(title));
      if (!isAllowed) tally[outcome](`[${version}] ${title}`, details);
    }
    const ran = this.#all.filter(
      ({ outcome, title }) =>
        outcome !== "skip" || EXPECTED_SKIPS.some(one => one.title.test(title)),
    );
    const missing = files.filter(file =>
      titlesOf(file, released).some(pattern => !ran.some(({ title }) => pattern.test(title))),
    );
    if (missing.length > 0)
      tally.fail(`[${version}] tests of these files did not run`, missing.join("\n"));
    // A test that fails on its own release may do so only on some machines or days.
    const needless = allowances
      .flatMap(({ reason, tests = [] }) => (reason === "fails-on-release" ? [] : tests))
      .filter(title => !this.failures.includes(title));
    for (const title of needless)
      tally.fail(`[${version}] ${title}`, `it did not fail; remove it from ${ALLOWED_FAILURES}`);
  }
}
