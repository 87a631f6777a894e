// The places that name the version. Go takes the version of a module from git.

/** @typedef {Map<string, string>} Files The text of each file, by its path in the repository. */

/** @param {Files} files */
export const versionOf = files => String(JSON.parse(files.get("package.json") ?? "").version);

export const isDevelopment = (/** @type {string} */ version) => version.endsWith("-dev");

/** Returns the release that a version is or will become. */
export const releaseOf = (/** @type {string} */ version) => version.replace(/-dev$/, "");

const forNpm = (/** @type {string} */ version) => version;
const forPython = (/** @type {string} */ version) => version.replace(/-dev$/, ".dev0");

const MANIFESTS = /(^|\/)package(-lock)?\.json$/;
/** The changelog and the upgrade guide name earlier versions on purpose. */
const PAGES_AND_KITS = /^(?!docs\/(CHANGELOG|operating\/upgrades)\.md)(.*\.md$|deploy\/)/;
const POMS_AND_PAGES = /^(?!docs\/(CHANGELOG|operating\/upgrades)\.md).*(\.md|\bpom\.xml)$/;
const MAVEN_VERSION = /(?<=<artifactId>holdfast-[\w-]+<\/artifactId>\s*<version>)\d[^<]+/g;

/**
 * Each row lists the paths, a pattern that matches only the version, and the version's spelling.
 * @type {readonly [RegExp, RegExp, (version: string) => string][]}
 */
const PLACES = [
  [MANIFESTS, /(?<="name": "holdfast(?:-client|-protocol)?",\s+"version": ")[^"]+/g, forNpm],
  [MANIFESTS, /(?<="holdfast-(?:client|protocol)": ")\d[^"]+/g, forNpm],
  [/^clients\/python\/pyproject\.toml$/, /(?<=^version = ")[^"]+/gm, forPython],
  [POMS_AND_PAGES, MAVEN_VERSION, forNpm],
  [POMS_AND_PAGES, /(?<=\w:holdfast-[\w-]+:)\d+\.\d+\.\d+(?:-dev)?/g, forNpm],
  [/^deploy\/.*\.yaml$/, /(?<=^(?:version|appVersion| +newTag): )\d+\.\d+\.\S+/gm, releaseOf],
  [PAGES_AND_KITS, /(?<=\bholdfast:)\d+\.\d+\.\d+/g, releaseOf],
  [PAGES_AND_KITS, /(?<=\bholdfast-(?:client-)?)\d+\.\d+\.\d+(?:-dev)?(?=\.tgz)/g, forNpm],
];

/** @type {(files: Files, version: string) => Files} */
export function withVersion(files, version) {
  const result = new Map(files);
  for (const [paths, pattern, spell] of PLACES)
    for (const [path, text] of result)
      if (paths.test(path)) result.set(path, text.replace(pattern, spell(version)));
  return result;
}

/** A path without a host cannot be fetched, so its users replace the placeholder `v0.0.0`. */
const GO_REQUIREMENT = /(?<=^\t[\w-]+\.\S+\/clients\/go v)\S+/gm;

/**
 * Makes the other Go modules require a release of the client, because Go ignores the `replace`
 * directives of a dependency. A development version has no tag, and so keeps the last release.
 * @type {(files: Files, release: string) => Files}
 */
export function withGoRequirements(files, release) {
  const result = new Map(files);
  for (const [path, text] of files)
    if (/^clients\/go\/.+\/go\.mod$/.test(path))
      result.set(path, text.replace(GO_REQUIREMENT, release));
  return result;
}

/** @type {(before: Files, after: Files) => string[]} */
export const changedPaths = (before, after) =>
  [...after.keys()].filter(path => after.get(path) !== before.get(path));
