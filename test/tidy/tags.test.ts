/** `npm run tags`, in temporary repositories. */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { createTags, missingTags } from "../../scripts/release/tags.js";
import { ROOT, run } from "../../scripts/test/commands.js";

const SETTINGS = ["user.name=Test", "user.email=test@example.com", "commit.gpgSign=false"];

let root: string;
let [first, second] = ["", ""];

const git = (...args: string[]) =>
  execFileSync("git", [...SETTINGS.flatMap(one => ["-c", one]), ...args], {
    cwd: root,
    encoding: "utf8",
    stdio: "pipe",
  }).trim();

const tags = () =>
  git("tag", "--format=%(refname:short) %(objectname)").split("\n").filter(Boolean);

function write(path: string, text = ""): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

function commit(...paths: string[]): string {
  for (const path of paths) write(path);
  git("add", "--all");
  git("commit", "--message=change");
  return git("rev-parse", "HEAD");
}

const writeChangelog = (newest: string) =>
  write(
    "docs/CHANGELOG.md",
    `## 1.2.0\n\nThis release is in development.\n\n` +
      `## 1.1.0\n\nReleased on 2030-01-02 (commit ${newest.slice(0, 8)}).\n\n` +
      `## 1.0.0\n\nThe first release, commit ${first.slice(0, 7)}.\n`,
  );

/** Runs a copy of the command, which works on the repository that contains it. */
function command(args: string[] = [], env: NodeJS.ProcessEnv = {}) {
  for (const path of ["package.json", "scripts/release", "scripts/test/commands.js"])
    cpSync(join(ROOT, path), join(root, path), { recursive: true });
  return run([process.execPath, "scripts/release/create-tags.js", ...args], { cwd: root, env });
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "holdfast-tags-"));
  git("init");
  first = commit("README.md");
  second = commit("clients/go/go.mod", "clients/go/otel/go.mod", "bench/go.mod");
  commit("clients/go/later/go.mod");
  writeChangelog(second);
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

test("tags each release and the Go modules that it contained, and only once", async () => {
  const expected = [
    `clients/go/otel/v1.1.0 ${second}`,
    `clients/go/v1.1.0 ${second}`,
    `v1.0.0 ${first}`,
    `v1.1.0 ${second}`,
  ];
  expect((await command()).ok).toBe(true);
  expect(tags()).toEqual(expected);
  expect(await command()).toEqual({ ok: true, output: "No tag is missing.\n" });
  expect(tags()).toEqual(expected);
});

test("does not tag a Go module that has been renamed or removed since the release", () => {
  const names = () => missingTags(root).map(({ name }) => name);
  write("clients/go/go.mod", "module example.com/locks/clients/go\n");
  write("clients/go/otel/go.mod", "go 1.24\n");
  commit();
  expect(names()).toEqual(["v1.0.0", "v1.1.0", "clients/go/otel/v1.1.0"]);
  git("rm", "clients/go/otel/go.mod");
  commit();
  expect(names()).toEqual(["v1.0.0", "v1.1.0"]);
});

test("keeps an annotated tag on the right commit", () => {
  git("-c", "tag.gpgSign=false", "tag", "--message=first", "v1.0.0", first);
  const before = tags();
  createTags(root, missingTags(root));
  expect(tags()).toHaveLength(4);
  expect(tags()).toEqual(expect.arrayContaining(before));
});

test("creates nothing if a tag contradicts the changelog", async () => {
  git("update-ref", "refs/tags/v1.1.0", first);
  const { ok, output } = await command();
  expect([ok, output]).toEqual([false, expect.stringContaining("the tag v1.1.0 points to")]);
  expect(tags()).toEqual([`v1.1.0 ${first}`]);
});

test("does not move a tag that appears after the check", () => {
  const missing = missingTags(root);
  git("update-ref", "refs/tags/v1.1.0", first);
  expect(() => createTags(root, missing)).toThrow();
  expect(tags()).toEqual([`v1.1.0 ${first}`]);
});

test("rejects a clone that lacks the commit of a release", () => {
  writeChangelog("0123abcd");
  expect(() => missingTags(root)).toThrow("commit 0123abcd of release 1.1.0 is not in this clone");
});

test("creates nothing in a dry run, or with an unknown argument", async () => {
  expect((await command(["--dry-run"])).output).toContain(`missing ${first.slice(0, 8)} v1.0.0`);
  expect((await command([], { npm_config_dry_run: "true" })).output).toContain("missing");
  expect((await command(["--dryrun"])).ok).toBe(false);
  expect(tags()).toEqual([]);
});
