// The git tags of the releases. The changelog records the commit of each release.
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { CHANGELOG, releasesOf } from "./history.js";

/** @typedef {{ name: string, commit: string }} Tag */

/** @type {(root: string, args: readonly string[], input?: string) => string} */
const git = (root, args, input = "") =>
  execFileSync("git", args, { cwd: root, encoding: "utf8", stdio: "pipe", input });

/**
 * Returns the full hash of a commit, or null if the repository does not contain it.
 * @type {(root: string, revision: string) => string | null}
 */
function commitOf(root, revision) {
  const args = ["rev-parse", "--quiet", "--verify", `${revision}^{commit}`];
  const { status, stdout } = spawnSync("git", args, { cwd: root, encoding: "utf8" });
  return status === 0 ? stdout.trim() : null;
}

/**
 * Returns the folders of the Go client's modules.
 * @type {(root: string, commit: string) => string[]}
 */
export const goModulesAt = (root, commit) =>
  git(root, ["ls-tree", "-r", "-z", "--name-only", commit, "clients/go"])
    .split("\0")
    .filter(path => posix.basename(path) === "go.mod")
    .map(path => posix.dirname(path));

/**
 * Leaves out the modules whose path has changed since the commit. `go get` selects the newest tag
 * of a folder, and fails if the module has another path there.
 * @type {(root: string, commit: string) => string[]}
 */
function fetchableModulesAt(root, commit) {
  const current = goModulesAt(root, "HEAD");
  return goModulesAt(root, commit).filter(folder => {
    const pathAt = (/** @type {string} */ revision) =>
      /^module (\S+)/m.exec(git(root, ["show", `${revision}:${folder}/go.mod`]))?.[1];
    return current.includes(folder) && pathAt(commit) === pathAt("HEAD");
  });
}

/**
 * Go finds the version of a module in a subfolder by a tag that starts with that folder.
 * @type {(root: string) => Tag[]}
 */
function tagsOfReleases(root) {
  const files = new Map([[CHANGELOG, readFileSync(join(root, CHANGELOG), "utf8")]]);
  return releasesOf(files)
    .reverse()
    .flatMap(({ version, commit: recorded }) => {
      if (recorded === undefined) return [];
      const commit = commitOf(root, recorded);
      if (commit === null)
        throw new Error(
          `commit ${recorded} of release ${version} is not in this clone; ` +
            "fetch all branches with their full history",
        );
      const prefixes = ["", ...fetchableModulesAt(root, commit).map(folder => `${folder}/`)];
      return prefixes.map(prefix => ({ name: `${prefix}v${version}`, commit }));
    });
}

/**
 * Throws if an existing tag contradicts the changelog.
 * @type {(root: string) => Tag[]}
 */
export const missingTags = root =>
  tagsOfReleases(root).filter(({ name, commit }) => {
    const tagged = commitOf(root, `refs/tags/${name}`);
    if (tagged === null || tagged === commit) return tagged === null;
    throw new Error(
      `the tag ${name} points to ${tagged.slice(0, 8)}, but ${CHANGELOG} names ` +
        `${commit.slice(0, 8)}; correct the changelog, or delete the tag if it was never pushed`,
    );
  });

/**
 * Creates all of the tags or none. Git's `create` fails if a tag exists, so no tag can move.
 * @type {(root: string, tags: readonly Tag[]) => void}
 */
export function createTags(root, tags) {
  const lines = tags.map(({ name, commit }) => `create refs/tags/${name} ${commit}\n`);
  git(root, ["update-ref", "--stdin"], lines.join(""));
}
