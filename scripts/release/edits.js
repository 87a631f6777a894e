// The edits that turn a development version into a release, and a release into the next development
// version. They work in memory, so that a missing passage is found before any file is written.
import { CHANGELOG, FORMATS, formatsOf, UNRELEASED } from "./history.js";
import { releaseOf, versionOf, withGoRequirements, withVersion } from "./versions.js";

/** @typedef {import("./versions.js").Files} Files */

const RELEASED_RULES = "test/tidy/released-rules.txt";
const NO_STEPS = "### Upgrade steps\n\nThis release needs no upgrade steps.";
const IN_DEVELOPMENT = "This release is in development.";

/** @type {(files: Files, path: string, passage: string | RegExp, replacement: string) => void} */
function replace(files, path, passage, replacement) {
  const before = files.get(path) ?? "";
  const after = before.replace(passage, replacement);
  if (after === before) {
    const shown = typeof passage === "string" ? JSON.stringify(passage) : passage;
    throw new Error(`${path} does not contain ${shown}; restore it, or update scripts/release`);
  }
  files.set(path, after);
}

/**
 * Marks a format as released, and records its rules, so that a test notices if they change.
 * @type {(files: Files, format: number, release: string) => void}
 */
function releaseFormat(files, format, release) {
  // A fix must never cost an operator the way back.
  if (!release.endsWith(".0")) {
    const [major, minor] = release.split(".").map(Number);
    throw new Error(
      `a patch release cannot have the new log entry format ${format}; remove its rules from ` +
        `${FORMATS}, or change the version to ${major}.${Number(minor) + 1}.0-dev`,
    );
  }
  replace(files, FORMATS, `Format ${format} (${UNRELEASED})`, `Format ${format} (${release})`);
  const names = files.get(FORMATS)?.match(new RegExp(`(?<=^  )\\w+(?=: ${format},$)`, "gm")) ?? [];
  const lines = names.map(name => `${format} ${name}\n`);
  files.set(RELEASED_RULES, [files.get(RELEASED_RULES), ...lines].join(""));
}

/** @type {(before: Files, date: string) => Files} */
export function released(before, date) {
  const release = releaseOf(versionOf(before));
  const files = withGoRequirements(withVersion(before, release), release);
  const heading = `## ${release}\n\n`;
  replace(files, CHANGELOG, heading + IN_DEVELOPMENT, `${heading}Released on ${date}.`);
  const newest = formatsOf(files).at(-1);
  if (newest?.release === UNRELEASED) releaseFormat(files, newest.format, release);
  return files;
}

/** @param {string} release */
const changelogHead = release => `## ${release}\n\n${IN_DEVELOPMENT}`;

/**
 * A commit cannot contain its own hash, so the release's commit is recorded only here. The log
 * entry format stays the same, because only a new rule opens a format.
 * @type {(before: Files, version: string, commit: string) => Files}
 */
export function opened(before, version, commit) {
  const [last, next] = [versionOf(before), releaseOf(version)];
  const files = withVersion(before, version);
  const dated = new RegExp(`^## ${last}\\n\\nReleased on [\\d-]+`, "m");
  replace(
    files,
    CHANGELOG,
    dated,
    `${changelogHead(next)}\n\n${NO_STEPS}\n\n$& (commit ${commit})`,
  );
  return files;
}

/**
 * Gives the version in development another number, for example to release it as a patch.
 * @type {(before: Files, version: string) => Files}
 */
export function renumbered(before, version) {
  const [old, next] = [releaseOf(versionOf(before)), releaseOf(version)];
  const files = withVersion(before, version);
  replace(files, CHANGELOG, changelogHead(old), changelogHead(next));
  return files;
}
