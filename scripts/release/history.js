// The releases and their log entry formats. The changelog and the table of rules are the only
// records of these facts.

/** @typedef {import("./versions.js").Files} Files */

/**
 * @typedef {object} Release
 * @property {string} version
 * @property {number} format The newest log entry format that the release reads.
 * @property {string | undefined} commit Known once the next version has been opened.
 */

export const CHANGELOG = "docs/CHANGELOG.md";
export const FORMATS = "src/state/kernel/formats.ts";
export const UNRELEASED = "not released";

/**
 * Returns the formats in ascending order, each with its first release or with `UNRELEASED`.
 * @param {Files} files
 */
export const formatsOf = files =>
  [...(files.get(FORMATS) ?? "").matchAll(/\/\/ Format (\d+) \((.+)\)$/gm)].map(
    ([, format, release = ""]) => ({ format: Number(format), release }),
  );

/**
 * Returns the versions of the changelog, newest first, including a version in development.
 * @type {(files: Files) => Release[]}
 */
export function releasesOf(files) {
  const formats = formatsOf(files);
  const sections = [...(files.get(CHANGELOG) ?? "").matchAll(/^## (\d\S+)\n\n(.*)/gm)];
  const versions = sections.map(([, version]) => version);
  return sections.map(([, version = "", firstLine = ""], at) => {
    const known = formats.filter(({ release }) =>
      release === UNRELEASED ? at === 0 : versions.indexOf(release) >= at,
    );
    const commit = /\bcommit ([0-9a-f]+)/.exec(firstLine)?.[1];
    return { version, format: known.at(-1)?.format ?? 0, commit };
  });
}
