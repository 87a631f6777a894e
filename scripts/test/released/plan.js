// Decides which release is tested, and which of its test files run.
import { changedTests } from "./changes.js";
import { testFilesOf } from "./test-files.js";

/** @typedef {import("../../release/history.js").Release} Release */
/** @typedef {import("../../release/versions.js").Files} Files */

/**
 * Returns the release `wanted`, or else the previous release. The first of `releases` is this
 * version, both in development and on its release commit.
 * @type {(releases: readonly Release[], wanted?: string) => { version: string, commit: string }}
 */
export function releaseToTest(releases, wanted) {
  const { version, commit } =
    releases.slice(1).find(one => !wanted || one.version === wanted) ?? {};
  if (version !== undefined && commit !== undefined) return { version, commit };
  throw new Error(`the changelog names no commit for ${wanted || "the previous release"}`);
}

/**
 * A file with allowed failures always runs, so that a needless entry is noticed.
 * @param {{ released: Files, current: Files }} versions
 * @param {readonly import("./allowances.js").Allowance[]} allowances
 * @param {boolean} isComplete Whether the unchanged files run too.
 */
export function filesToRun({ released, current }, allowances, isComplete) {
  const all = testFilesOf(released);
  const wanted = isComplete ? all : changedTests(released, current);
  return all.filter(path => {
    const own = allowances.filter(({ file }) => file === path);
    return own.length === 0 ? wanted.includes(path) : own.every(({ tests }) => tests);
  });
}
