/** These tests hold both in a release and in a development version. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { moveTo, recordingsOf } from "../../scripts/release/checkout.js";
import { opened, released } from "../../scripts/release/edits.js";
import { FORMATS, releasesOf } from "../../scripts/release/history.js";
import {
  changedPaths,
  isDevelopment,
  releaseOf,
  versionOf,
  withVersion,
} from "../../scripts/release/versions.js";
import { ENTRY_FORMAT } from "../../src/state/index.js";
import { filesLike, PATHS } from "./repository.js";

const FILES = new Map(filesLike(/(?<!\.br|\.gz|\.png)$/).map(({ path, text }) => [path, text]));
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
    const listed = releasesOf(FILES);
    expect(listed[0]?.version).toBe(releaseOf(VERSION));
    const neverRecorded = /\/(0\.1\.0\.backup|0\.[123]\.0\.entries|0\.[1-7]\.0\.\w+\.logs)/;
    const expected = listed
      .map(({ version, format }, at) => recordingsOf(version, format !== listed[at + 1]?.format))
      .slice(isDevelopment(VERSION) ? 1 : 0)
      .flat()
      .filter(path => !neverRecorded.test(path));
    expect(PATHS.filter(path => path.startsWith("test/compat/releases/"))).toEqual(expected.sort());
  });
});

describe("the release script", () => {
  const RULES = "test/tidy/released-rules.txt";
  const NEXT = ENTRY_FORMAT + 1;
  let root = "";
  const IDENTITY = ["-c", "user.name=Test", "-c", "user.email=test@example.com"];
  const git = (...args: string[]) =>
    execFileSync("git", [...IDENTITY, ...args], {
      cwd: root,
      env: { PATH: process.env.PATH },
      encoding: "utf8",
    }).trim();
  const text = (path: string) => readFileSync(join(root, path), "utf8");
  const releases = () =>
    releasesOf(new Map([FORMATS, "docs/CHANGELOG.md"].map(path => [path, text(path)])));

  function write(path: string, content: string): void {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }

  function commit(): string {
    git("add", "--all");
    git("commit", "--quiet", "--allow-empty", "--message=change");
    return git("rev-parse", "--short=8", "HEAD");
  }

  async function record(release: string, addsFormat: boolean): Promise<void> {
    for (const path of recordingsOf(release, addsFormat)) write(path, "data");
  }

  function addRule(): void {
    const section = `\n  // Format ${NEXT} (not released)\n\n  /** A rule. */\n  novelty: ${NEXT},\n`;
    write(FORMATS, text(FORMATS).replace(/^} as const;/m, `${section}$&`));
    commit();
  }

  async function moveThrough(...versions: string[]): Promise<void> {
    for (const version of versions) {
      await moveTo(root, version, record);
      commit();
    }
  }

  // The checkout contains the real files, so a rewording that would break the script fails here.
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "holdfast-checkout-"));
    const last = isDevelopment(VERSION) ? released(FILES, DATE) : FILES;
    const before = released(opened(last, "90.98.0-dev", "0123abcd"), DATE);
    const files = opened(before, "90.99.0-dev", "4567abcd");
    for (const path of [FORMATS, RULES, ...changedPaths(FILES, files)])
      write(path, files.get(path) ?? "");
    git("init", "--quiet");
    commit();
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));

  test("follows a Go path with a host, and any Maven group", async () => {
    const [hosted, local] = ["clients/go/a/go.mod", "clients/go/b/go.mod"];
    write(hosted, "require (\n\texample.com/locks/clients/go v0.0.0\n\tgo.dev/x v1.0.0\n)\n");
    write(local, "require (\n\tlocks/clients/go v0.0.0\n)\n");
    write("gradle.md", "com.example:holdfast-client:90.99.0-dev");
    commit();
    await moveThrough("90.99.0", "90.100.0-dev");
    expect(text(hosted)).toContain("clients/go v90.99.0\n\tgo.dev/x v1.0.0\n");
    expect(text(local)).toContain("clients/go v0.0.0\n");
    expect(text("gradle.md")).toBe("com.example:holdfast-client:90.100.0-dev");
  });

  test("makes a release, and then opens the next version with the same log format", async () => {
    const formats = text(FORMATS);
    await moveTo(root, "90.99.0", record);
    expect(text("package-lock.json")).not.toContain("90.99.0-dev");
    expect(text("clients/python/pyproject.toml")).toContain('version = "90.99.0"');
    for (const pom of ["clients/java/pom.xml", "clients/java/holdfast-client/pom.xml"])
      expect(text(pom)).toContain("<version>90.99.0</version>");
    expect(text("docs/CHANGELOG.md")).toMatch(
      /## 90\.99\.0\n\nReleased on \d{4}-\d\d-\d\d\.\n\n### Upgrade steps\n/,
    );
    const hash = commit();

    await moveTo(root, "90.100.0-dev", record);
    expect(text("clients/python/pyproject.toml")).toContain('version = "90.100.0.dev0"');
    expect(text("deploy/kubernetes/statefulset.yaml")).toContain('"holdfast:90.100.0"');
    expect(releases().slice(0, 2)).toEqual([
      { version: "90.100.0", format: ENTRY_FORMAT },
      { version: "90.99.0", format: ENTRY_FORMAT, commit: hash },
    ]);
    expect(text(FORMATS)).toBe(formats);
    expect(git("ls-files", "*.entries.gz", "*.logs.br")).toBe("");
    expect(git("diff", "--name-only", "HEAD~", "--", "src/state")).toBe("");
    expect(git("ls-files", "--others")).toBe("");
  });

  test("releases the format that a new rule has opened, and pins the rule", async () => {
    const pinned = text(RULES);
    addRule();
    await moveThrough("90.99.0", "90.100.0-dev");
    expect(text(FORMATS)).toContain(`// Format ${NEXT} (90.99.0)`);
    expect(git("ls-files", "*.entries.gz")).toBe("test/compat/releases/90.99.0.entries.gz");
    expect(text(RULES)).toBe(`${pinned}${NEXT} novelty\n`);
    expect(
      releases()
        .map(({ format }) => format)
        .slice(0, 3),
    ).toEqual([NEXT, NEXT, ENTRY_FORMAT]);
  });

  test("makes a patch release, also from a version that was opened as a minor release", async () => {
    await moveThrough("90.98.1-dev", "90.98.1", "90.98.2-dev", "90.98.2");
    expect(releases().slice(0, 3)).toMatchObject(
      ["90.98.2", "90.98.1", "90.98.0"].map(version => ({ version, format: ENTRY_FORMAT })),
    );
    expect(git("grep", "--count", "-E", "90\\.?99\\.?0\\b|^## 90.98.1", "--", "*.md")).toBe(
      "docs/CHANGELOG.md:1",
    );
  });

  test("rejects a patch release with a new format, and its advice works", async () => {
    await moveThrough("90.98.1-dev");
    addRule();
    await expect(moveTo(root, "90.98.1", record)).rejects.toThrow(
      /^a patch release cannot have the new log entry format .* to 90\.99\.0-dev$/,
    );
    expect(git("status", "--porcelain")).toBe("");
    await moveThrough("90.99.0-dev", "90.99.0");
    expect(releases()[0]).toEqual({ version: "90.99.0", format: NEXT });
  });

  test("takes the release's commit from its tag, if the clone has the tag", async () => {
    await moveTo(root, "90.99.0", record);
    const hash = commit();
    git("tag", "--message=release", "v90.99.0");
    commit();
    await moveTo(root, "91.0.0-dev", record);
    expect(releases()[1]?.commit).toBe(hash);
  });

  test("rejects a wrong version", async () => {
    for (const version of ["90.98.0", "90.100.0", "v90.99.0", "90.99", "90.100.0-dev", ""])
      await expect(moveTo(root, version, record)).rejects.toThrow(
        "; use 90.99.0 or 90.98.1-dev or 91.0.0-dev",
      );
    expect(git("status", "--porcelain")).toBe("");
  });

  test.each(["package-lock.json", "new.txt"])("rejects an uncommitted %s", async path => {
    write(path, "changed");
    const before = git("status", "--porcelain");
    await expect(moveTo(root, "90.99.0", record)).rejects.toThrow("uncommitted changes");
    expect(git("status", "--porcelain")).toBe(before);
  });

  test.each([
    ["docs/CHANGELOG.md", "does not contain"],
    ["test/compat/releases/90.99.0.json.gz", "already exists"],
  ])("changes nothing if %s is unexpected", async (path, problem) => {
    write(path, "unexpected");
    commit();
    await expect(moveTo(root, "90.99.0", record)).rejects.toThrow(`${path} ${problem}`);
    expect(git("status", "--porcelain")).toBe("");
  });

  test("restores the checkout if the recording fails", async () => {
    const failing = (release: string) =>
      record(release, false).then(() => Promise.reject(Error("full")));
    await expect(moveTo(root, "90.99.0", failing)).rejects.toThrow("full");
    expect(git("status", "--porcelain")).toBe("");
  });
});
