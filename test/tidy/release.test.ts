/** These tests hold both in a release and in a development version. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { moveTo, recordingsOf, successorsOf } from "../../scripts/release/checkout.js";
import { opened, released } from "../../scripts/release/edits.js";
import {
  changedPaths,
  isDevelopment,
  releaseOf,
  versionOf,
  withVersion,
} from "../../scripts/release/versions.js";
import { SINCE } from "../../src/state/index.js";
import { filesLike, PATHS, read } from "./repository.js";

const FILES = new Map(filesLike(/(?<!\.gz|\.png)$/).map(({ path, text }) => [path, text]));
const VERSION = versionOf(FILES);
const DATE = "2030-01-02";

describe("the version", () => {
  test("is the same in every place", () => {
    expect(changedPaths(FILES, withVersion(FILES, VERSION))).toEqual([]);
  });

  test("appears in no place that the release script would miss", () => {
    const release = releaseOf(VERSION);
    const missed = [...withVersion(FILES, "99.0.0")].filter(([path, text]) => {
      if (path.startsWith("bench/results/")) return false;
      if (/(Chart|kustomization)\.yaml$/.test(path)) return text.includes(release);
      return text.includes(`${release}-dev`) || text.includes(`${release}.dev`);
    });
    expect(missed.map(([path]) => path)).toEqual([]);
  });

  test("has recorded data once it is released, as every earlier release has", () => {
    const listed: string[] = read("docs/CHANGELOG.md").match(/(?<=^## )\d.*/gm) ?? [];
    expect(listed[0]).toBe(releaseOf(VERSION));
    const neverRecorded = /\/(0\.1\.0\.backup|0\.[123]\.0\.entries)/;
    const expected = listed
      .slice(isDevelopment(VERSION) ? 1 : 0)
      .flatMap(recordingsOf)
      .filter(path => !neverRecorded.test(path));
    expect(PATHS.filter(path => path.startsWith("test/compat/releases/"))).toEqual(expected.sort());
  });
});

test("opening a new log format pins the rules of the released format", () => {
  const last = isDevelopment(VERSION) ? released(FILES, DATE) : FILES;
  const pinned = opened(last, "90.9.0-dev", "0123abcd").get("test/tidy/released-rules.txt");
  const rules = Object.entries(SINCE).map(([name, format]) => `${format} ${name}`);
  expect(pinned?.trimEnd().split("\n").sort()).toEqual(rules.sort());
});

describe("the release script", () => {
  const FORMATS = "src/state/formats.ts";
  let root = "";
  const IDENTITY = ["-c", "user.name=Test", "-c", "user.email=test@example.com"];
  const git = (...args: string[]) =>
    execFileSync("git", [...IDENTITY, ...args], {
      cwd: root,
      env: { PATH: process.env.PATH },
      encoding: "utf8",
    }).trim();
  const text = (path: string) => readFileSync(join(root, path), "utf8");
  const constant = (path: string, name: string) =>
    JSON.parse(new RegExp(`const ${name} = (.+);`).exec(text(path))?.[1] ?? "");

  function write(path: string, content: string): void {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }

  function commit(): string {
    git("add", "--all");
    git("commit", "--quiet", "--allow-empty", "--message=change");
    return git("rev-parse", "--short=8", "HEAD");
  }

  async function record(release: string): Promise<void> {
    for (const path of recordingsOf(release)) write(path, "data");
  }

  // The checkout contains the real files, so a rewording that would break the script fails here.
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "holdfast-checkout-"));
    const last = isDevelopment(VERSION) ? released(FILES, DATE) : FILES;
    const files = opened(last, "90.9.0-dev", "0123abcd");
    for (const path of changedPaths(FILES, files)) write(path, files.get(path) ?? "");
    git("init", "--quiet");
    commit();
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));

  test("makes a release, and then opens the next version with a new log format", async () => {
    const numbers = "src/state/command/number.ts";
    const format = constant(numbers, "ENTRY_FORMAT");
    await moveTo(root, "90.9.0", record);
    expect(text("package-lock.json")).not.toContain("90.9.0-dev");
    expect(text("clients/python/pyproject.toml")).toContain('version = "90.9.0"');
    for (const pom of ["clients/java/pom.xml", "clients/java/holdfast-client/pom.xml"])
      expect(text(pom)).toContain("<version>90.9.0</version>");
    expect(text("docs/CHANGELOG.md")).toMatch(/## 90\.9\.0\n\nReleased on \d{4}-\d\d-\d\d\. /);
    expect(text(FORMATS)).toContain(`// Format ${format} (90.9.0)`);
    expect(constant("scripts/test/programs.js", "LAST_RELEASE")).toBe("0123abcd");
    const hash = commit();

    await moveTo(root, "90.10.0-dev", record);
    expect(text("clients/python/pyproject.toml")).toContain('version = "90.10.0.dev0"');
    expect(text("deploy/kubernetes/statefulset.yaml")).toContain('"holdfast:90.10.0"');
    expect(text("docs/CHANGELOG.md")).toContain(` (commit ${hash}). `);
    expect(constant("scripts/test/programs.js", "LAST_RELEASE")).toBe(hash);
    expect(constant(numbers, "BASE_ENTRY_FORMAT")).toBe(format);
    expect(constant(numbers, "ENTRY_FORMAT")).toBe(format + 1);
    expect(constant("src/state/snapshot/format.ts", "STATE_FORMAT")).toBe(format + 1);
    expect(text(FORMATS)).toContain(`// Format ${format + 1} (not released)\n}`);
    expect(git("ls-files", "--others")).toBe("");
  });

  test("takes the release's commit from its tag, if the clone has the tag", async () => {
    await moveTo(root, "90.9.0", record);
    const hash = commit();
    git("tag", "--message=release", "v90.9.0");
    commit();
    await moveTo(root, "91.0.0-dev", record);
    expect(constant("scripts/test/programs.js", "LAST_RELEASE")).toBe(hash);
  });

  test("rejects a wrong version", async () => {
    for (const version of ["90.8.0", "90.10.0", "v90.9.0", "90.9", "90.10.0-dev", ""])
      await expect(moveTo(root, version, record)).rejects.toThrow(/; use 90\.9\.0$/);
    expect(git("status", "--porcelain")).toBe("");
    expect(successorsOf("90.9.1")).toEqual(["90.10.0-dev", "90.9.2-dev", "91.0.0-dev"]);
  });

  test.each(["package-lock.json", "new.txt"])("rejects an uncommitted %s", async path => {
    write(path, "changed");
    const before = git("status", "--porcelain");
    await expect(moveTo(root, "90.9.0", record)).rejects.toThrow("uncommitted changes");
    expect(git("status", "--porcelain")).toBe(before);
  });

  test.each([
    [FORMATS, "does not contain"],
    ["test/compat/releases/90.9.0.json", "already exists"],
  ])("changes nothing if %s is unexpected", async (path, problem) => {
    write(path, "unexpected");
    commit();
    await expect(moveTo(root, "90.9.0", record)).rejects.toThrow(`${path} ${problem}`);
    expect(git("status", "--porcelain")).toBe("");
  });

  test("restores the checkout if the recording fails", async () => {
    const failing = (release: string) => record(release).then(() => Promise.reject(Error("full")));
    await expect(moveTo(root, "90.9.0", failing)).rejects.toThrow("full");
    expect(git("status", "--porcelain")).toBe("");
  });
});
