// Counts the results of a run. A step that is not a test counts as one test, so that a broken build
// cannot hide behind passing tests.
import { EXPECTED_SKIPS } from "./suites.js";

/** A long failure is shortened to this many lines from its start, and as many from its end. */
const SHOWN_LINES = 15;

export class Tally {
  passed = 0;
  /** @type {string[]} */
  failures = [];
  /** @type {string[]} */
  skips = [];
  #isStrict;

  /** @param {boolean} isStrict Whether a skip that is not expected counts as a failure. */
  constructor(isStrict) {
    this.#isStrict = isStrict;
  }

  /** @type {(title: string) => void} */
  pass(_title) {
    this.passed += 1;
  }

  /** @type {(title: string, details?: string) => void} */
  fail(title, details = "") {
    const lines = details.trim().split("\n").filter(Boolean);
    if (lines.length > 2 * SHOWN_LINES)
      lines.splice(SHOWN_LINES, lines.length - 2 * SHOWN_LINES, "…");
    this.failures.push([title, ...lines].join("\n    "));
  }

  /** @type {(title: string, why?: string) => void} */
  skip(title, why = "") {
    const expected = EXPECTED_SKIPS.find(skip => skip.title.test(title));
    if (this.#isStrict && expected === undefined) this.fail(`${title}: skipped in CI`, why);
    else this.skips.push([title, expected?.why ?? why].filter(Boolean).join(": "));
  }

  /** @type {(title: string, result: { ok: boolean, output: string }) => void} */
  step(title, { ok, output }) {
    if (ok) this.pass(title);
    else this.fail(title, output);
  }

  /** The failures are repeated here, because CI often keeps only the last lines of a log. */
  summary() {
    const skipped = this.skips.length === 0 ? "" : `, ${this.skips.length} skipped`;
    return [
      ...this.skips.map(skip => `SKIPPED ${skip}`),
      ...this.failures.map(failure => `FAILED ${failure}\n`),
      `${this.passed} passed, ${this.failures.length} failed${skipped}`,
    ].join("\n");
  }
}
