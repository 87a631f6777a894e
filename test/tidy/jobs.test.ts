/** The jobs of `.ci/run`, and the files in `.github` that must agree with the repository. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { parse } from "yaml";
import { ROOT, run } from "../../scripts/test/commands.js";
import { testCodeOf } from "../../scripts/test/imports.js";
import { JOBS, LONG_JOBS, testArguments } from "../../scripts/test/jobs.js";
import { select, suiteOf, testFiles } from "../../scripts/test/selection.js";
import { SUITES } from "../../scripts/test/suites.js";
import { filesLike, PATHS, read } from "./repository.js";

const suitesOf = (...args: string[]) => select(testArguments(args)).suites;
const sorted = (suites: typeof SUITES) => suites.map(({ name }) => name).sort();

describe("the jobs", () => {
  test("run each suite of a plain .ci/run exactly once", () => {
    expect(suitesOf()).toEqual(SUITES.filter(suite => !suite.isForRelease));
    expect(sorted([...JOBS.keys()].flatMap(job => suitesOf(job)))).toEqual(sorted(suitesOf()));
  });

  test("and the long suites run each suite of the release check exactly once", () => {
    const names = LONG_JOBS;
    expect(suitesOf("--release")).toEqual(SUITES);
    expect(sorted(names.flatMap(name => suitesOf(name)))).toEqual(sorted(SUITES));
    expect(names.filter(name => !select(testArguments([name])).isThorough)).toEqual([]);
  });

  test("have other names than the suites", () => {
    expect(SUITES.filter(({ name }) => JOBS.has(name))).toEqual([]);
  });

  test("each install the programs that the helpers of their tests ask for", () => {
    // These helpers choose an interpreter by the language that a test names.
    const choosing = ["test/e2e/harness/program.ts", "test/conformance/suite.ts"];
    const files = testFiles();
    const missing = [...JOBS.keys(), ...LONG_JOBS].flatMap(job => {
      const suites = suitesOf(job).filter(suite => !suite.runsWithUnit);
      const needs = new Set<string>(suites.flatMap(suite => suite.needs ?? []));
      return [...testCodeOf(files.filter(file => suites.some(suite => suite === suiteOf(file))))]
        .filter(file => !choosing.includes(file))
        .flatMap(file => read(file).match(/(?<=\bpathOf\(")[\w-]+/g) ?? [])
        .filter(name => !needs.has(name))
        .map(name => `${job}: ${name}`);
    });
    expect(missing).toEqual([]);
  });

  test("are listed on the page about testing", () => {
    const page = read("docs/internals/testing.md");
    const rows = [...JOBS].map(([job, suites]) => `| \`${job}\` | \`${suites.join("`, `")}\` |`);
    expect(rows.filter(row => !page.includes(row))).toEqual([]);
  });
});

describe(".ci/run", () => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-ci-run-"));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  // Node 24 seems to be installed, and npm only prints its arguments.
  const bin = join(
    folder,
    `holdfast/node-24/node_modules/node-${process.platform}-${process.arch}/bin`,
  );
  mkdirSync(bin, { recursive: true });
  symlinkSync(process.execPath, join(bin, "node"));
  writeFileSync(join(bin, "npm"), '#!/bin/sh\necho "CI=$CI npm $*"\n', { mode: 0o755 });
  const env = { XDG_CACHE_HOME: folder, PATH: [bin, process.env.PATH].join(delimiter), CI: "" };

  test.each([
    [[], "--all --brief"],
    [["full"], "--all"],
    [["--release"], "--all --release"],
    [["simulation"], "simulator node20 --brief"],
    [["seeds"], "seeds"],
  ])("with the arguments %j installs the dependencies and tests %s", async (args, selection) => {
    const { ok, output } = await run([join(ROOT, ".ci/run"), ...args], { env });
    expect([ok, ...output.split("\n").slice(1)]).toEqual([
      true,
      "CI=true npm ci",
      `CI=true npm test -- ${selection}`,
      "",
    ]);
  });

  test.each([["cor"], [""], ["unit"], ["--relase"], ["core", "tools"]])(
    "rejects %j before it installs anything",
    async (...args) => {
      const { ok, output } = await run([join(ROOT, ".ci/run"), ...args], { env });
      expect(ok).toBe(false);
      expect(output).toMatch(/^\.ci\/run: (there is no job|expected at most one).*\n\nUsage:/);
      expect(output).not.toContain("npm");
    },
  );
});

describe("GitHub's workflows", () => {
  interface Job {
    readonly uses?: string;
    readonly "timeout-minutes"?: unknown;
    readonly strategy?: { readonly matrix: { readonly job?: unknown } };
    readonly steps?: readonly { readonly id?: string; readonly run?: string }[];
  }
  const workflow = (name: string): { permissions?: unknown; jobs: Record<string, Job> } =>
    parse(read(`.github/workflows/${name}`));

  test("run every job on each change", () => {
    expect(workflow("ci.yml").jobs.linux?.strategy?.matrix.job).toEqual([...JOBS.keys()]);
  });

  test("run every long suite nightly", () => {
    const script = workflow("nightly.yml").jobs.list?.steps?.find(({ id }) => id === "list")?.run;
    const input = /<<'END'\n(.*)\nEND/s.exec(script ?? "")?.[1] ?? "";
    const output = execFileSync(process.execPath, ["--input-type=module"], { cwd: ROOT, input });
    expect(String(output)).toBe(`jobs=${JSON.stringify(LONG_JOBS)}\n`);
  });

  test("may only read the repository, and limit the time of each job", () => {
    for (const { path } of filesLike(/^\.github\/workflows\//)) {
      const { permissions, jobs } = workflow(path.replace(/.*\//, ""));
      const unlimited = Object.values(jobs).filter(job => !job.uses && !job["timeout-minutes"]);
      expect([path, permissions, unlimited]).toEqual([path, { contents: "read" }, []]);
    }
  });
});

test.each([
  ["npm", /(^|\/)package-lock\.json$/],
  // The project in scripts/package is a template.
  ["pip", /^(?!scripts\/package\/).*\/(pyproject\.toml|requirements\.txt)$/],
  ["gomod", /\/go\.mod$/],
  // The parent's pom covers its modules.
  ["maven", /^(?!clients\/java\/.+\/).*\/pom\.xml$/],
  ["docker", /\/Dockerfile$/],
])("Dependabot updates every manifest of %s", (ecosystem, manifests) => {
  const updates: { "package-ecosystem": string; directories: string[] }[] = parse(
    read(".github/dependabot.yml"),
  ).updates;
  const folders = PATHS.filter(path => manifests.test(path)).map(path => dirname(`/${path}`));
  const update = updates.find(one => one["package-ecosystem"] === ecosystem);
  expect(update?.directories.toSorted()).toEqual(folders.sort());
});
