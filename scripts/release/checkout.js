// Moves a git checkout to another version, either completely or not at all.
import { execFileSync } from "node:child_process";
import { existsSync, lstatSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { opened, released, renumbered } from "./edits.js";
import { releasesOf } from "./history.js";
import { changedPaths, isDevelopment, releaseOf, versionOf } from "./versions.js";

/** @typedef {import("./versions.js").Files} Files */

const DATA = ["json.gz", "tar.gz", "backup.gz"];
const LOGS = ["entries.gz", "queues.logs.br", "rules.logs.br"];

/**
 * Only a release that adds a format has logs, because the rules of a released format never change.
 * @type {(release: string, addsFormat: boolean) => string[]}
 */
export const recordingsOf = (release, addsFormat) =>
  [...DATA, ...(addsFormat ? LOGS : [])].map(ending => `test/compat/releases/${release}.${ending}`);

/** @type {(root: string, ...args: string[]) => string} */
const git = (root, ...args) =>
  execFileSync("git", args, { cwd: root, encoding: "utf8", stdio: "pipe" }).trimEnd();

/** @type {(root: string) => Files} */
function committedFiles(root) {
  const changes = git(root, "status", "--porcelain", "--untracked-files=normal");
  if (changes !== "")
    throw new Error(`there are uncommitted changes; commit or remove them first:\n${changes}`);
  const paths = git(root, "ls-files", "-z")
    .split("\0")
    .filter(path => lstatSync(join(root, path)).isFile());
  return new Map(paths.map(path => [path, readFileSync(join(root, path), "utf8")]));
}

/**
 * Returns the versions to which the checkout may move.
 * @param {Files} files
 */
function successorsOf(files) {
  const version = versionOf(files);
  const last = releasesOf(files)[isDevelopment(version) ? 1 : 0]?.version ?? "";
  const [major = 0, minor = 0, patch = 0] = last.split(".").map(Number);
  const next = [`${major}.${minor + 1}.0`, `${major}.${minor}.${patch + 1}`, `${major + 1}.0.0`];
  const others = next.map(release => `${release}-dev`).filter(other => other !== version);
  return isDevelopment(version) ? [releaseOf(version), ...others] : others;
}

/** @type {(root: string, release: string) => string} */
function commitOf(root, release) {
  const tag = git(root, "tag", "--merged", "HEAD", "--list", `v${release}`);
  return git(root, "rev-parse", "--short=8", `${tag || "HEAD"}^{commit}`);
}

/**
 * Returns the paths that it has written. `record` must create the recordings of a release.
 * @type {(root: string, version: string,
 *   record: (release: string, addsFormat: boolean) => Promise<void>) => Promise<string[]>}
 */
export async function moveTo(root, version, record) {
  const before = committedFiles(root);
  const current = versionOf(before);
  const allowed = successorsOf(before);
  if (!allowed.includes(version))
    throw new Error(`${version} cannot follow version ${current}; use ${allowed.join(" or ")}`);
  const isRelease = !isDevelopment(version);
  const [newest, previous] = releasesOf(before);
  const addsFormat = newest?.format !== previous?.format;
  const recordings = isRelease ? recordingsOf(version, addsFormat) : [];
  const existing = recordings.find(path => existsSync(join(root, path)));
  if (existing !== undefined)
    throw new Error(`${existing} already exists; remove it only if ${version} was never released`);
  const after = isRelease
    ? released(before, new Date().toISOString().slice(0, 10))
    : isDevelopment(current)
      ? renumbered(before, version)
      : opened(before, version, commitOf(root, current));

  const paths = changedPaths(before, after);
  const write = (/** @type {Files} */ files) => {
    for (const path of paths) writeFileSync(join(root, path), files.get(path) ?? "");
  };
  try {
    write(after);
    if (isRelease) await record(version, addsFormat);
  } catch (error) {
    write(before);
    for (const path of recordings) rmSync(join(root, path), { force: true });
    throw error;
  }
  return [...paths, ...recordings];
}
