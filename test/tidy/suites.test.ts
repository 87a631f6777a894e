/** The test runner: which suites it selects, and that nothing passes by being left out. */
import { describe, expect, test } from "vitest";
import { countGo, countJunit, countVitest } from "../../scripts/test/reports.js";
import { select, suiteOf, testFiles } from "../../scripts/test/selection.js";
import { ON_NODE_20, SUITES } from "../../scripts/test/suites.js";
import { Tally } from "../../scripts/test/tally.js";
import { PATHS, read } from "./repository.js";

const FAST = ["lint", "unit", "smoke"];

const selected = (args: string[], changed: string[] = []) =>
  select(args, () => changed).suites.map(({ name }) => name);

describe("the table of suites", () => {
  test("names only paths that exist", () => {
    const starts = SUITES.flatMap(({ files = [], covers }) => [...files, ...covers]);
    starts.push(...ON_NODE_20);
    expect(starts.filter(start => !PATHS.some(path => path.startsWith(start)))).toEqual([]);
  });

  test("lists each program that a test file asks for under that file's suite", () => {
    const asked = testFiles().flatMap(file =>
      [...read(file).matchAll(/\bpathOf\("([\w-]+)"\)/g)].map(([, name]) => ({ file, name })),
    );
    expect(asked.length).toBeGreaterThan(10);
    const unlisted = asked.filter(
      ({ file, name }) => !suiteOf(file)?.needs?.some(need => need === name),
    );
    expect(unlisted).toEqual([]);
  });

  test("lets the fast suites need nothing but Node", () => {
    expect(SUITES.filter(suite => suite.isFast && suite.needs !== undefined)).toEqual([]);
  });

  test("is listed on the page about testing", () => {
    const page = read("docs/internals/testing.md");
    expect(SUITES.filter(({ name }) => !page.includes(`\`${name}\``))).toEqual([]);
  });
});

describe("npm test", () => {
  test("runs the fast suites with fewer random cases, and named suites with all of them", () => {
    expect([selected([]), select([]).isThorough]).toEqual([FAST, false]);
    expect(selected(["go", "cli"])).toEqual(["cli", "go"]);
    expect(select(["unit"]).isThorough).toBe(true);
  });

  test("leaves only the long suites to the release check, which runs every suite", () => {
    expect(select(["--all", "--release"])).toEqual({ suites: SUITES, isThorough: true });
    expect([...selected(["--all"]), "seeds", "bugs", "limits"]).toEqual(selected(["--release"]));
    expect(select(["--all"]).isThorough).toBe(true);
  });

  test.each([
    ["README.md", []],
    ["clients/python/src/holdfast_client/__init__.py", ["python", "languages"]],
    ["src/cli/held/watchdog.ts", ["cli"]],
    ["src/ui/main.tsx", ["browser"]],
    ["test/e2e/cli-why.test.ts", ["cli"]],
    ["test/etcd/kubernetes.test.ts", ["deploy"]],
  ])("--changed adds the suites that cover %s", (path, added) => {
    expect(selected(["--changed", "main"], [path])).toEqual([...FAST, ...added]);
  });

  test.each([["pyhton"], ["--al"], ["--changed", "a", "b"]])("rejects %s", (...args) => {
    expect(() => selected(args)).toThrow();
  });
});

describe("the summary", () => {
  /** Counts a passed, a failed and a skipped test from each kind of report. */
  function summaryOf(isCi: boolean): string {
    const tally = new Tally(isCi);
    const tests = ["passed", "failed", "skipped"].map(state => ({ title: "", state, details: "" }));
    countVitest(tally, { errors: [], files: [{ file: "a", seconds: 0, cpuSeconds: 0, tests }] });
    const testcase = (inner: string) => `<testcase classname="m" name="t">${inner}</testcase>`;
    const outcomes = ["", '<failure message="no"/>', '<skipped type="s" message="why"/>'];
    countJunit(tally, outcomes.map(testcase).join(""));
    const events = [
      ...["pass", "fail", "skip"].map(Action => ({ Action, Package: "p", Test: Action })),
      { Action: "skip", Package: "without-tests" },
    ];
    countGo(tally, events.map(event => JSON.stringify(event)).join("\n"));
    return tally.summary().split("\n").at(-1) ?? "";
  }

  test("counts the skipped tests of vitest, pytest and Go", () => {
    expect(summaryOf(false)).toBe("3 passed, 3 failed, 3 skipped");
  });

  test("counts an unexpected skip as a failure in CI", () => {
    expect(summaryOf(true)).toBe("3 passed, 6 failed");
  });
});
