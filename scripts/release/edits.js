// The edits that turn a development version into a release, and a release into the next development
// version. They work in memory, so that a missing passage is found before any file is written.
import { releaseOf, versionOf, withVersion } from "./versions.js";

/** @typedef {import("./versions.js").Files} Files */

const CHANGELOG = "docs/CHANGELOG.md";
const FORMATS = "src/state/formats.ts";
const RELEASED_RULES = "test/tidy/released-rules.txt";
const NUMBERS = "src/state/command/number.ts";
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

/** @param {Files} files */
const formatOf = files => Number(/const ENTRY_FORMAT = (\d+)/.exec(files.get(NUMBERS) ?? "")?.[1]);

/**
 * Records the rules of a released format, so that a test notices if their format changes.
 * @type {(files: Files, format: number) => void}
 */
function pinRules(files, format) {
  const names = files.get(FORMATS)?.match(new RegExp(`(?<=^  )\\w+(?=: ${format},$)`, "gm")) ?? [];
  const lines = names.map(name => `${format} ${name}\n`);
  files.set(RELEASED_RULES, [files.get(RELEASED_RULES), ...lines].join(""));
}

/** @type {(before: Files, date: string) => Files} */
export function released(before, date) {
  const release = releaseOf(versionOf(before));
  const files = withVersion(before, release);
  const heading = `## ${release}\n\n`;
  replace(files, CHANGELOG, heading + IN_DEVELOPMENT, `${heading}Released on ${date}.`);
  const format = `// Format ${formatOf(files)}`;
  replace(files, FORMATS, `${format} (not released)`, `${format} (${release})`);
  return files;
}

/**
 * A commit cannot contain its own hash, so the release's commit is recorded only here.
 * @type {(before: Files, version: string, commit: string) => Files}
 */
export function opened(before, version, commit) {
  const [last, next] = [versionOf(before), releaseOf(version)];
  const files = withVersion(before, version);
  replace(files, "scripts/test/programs.js", /(?<=const LAST_RELEASE = ")\w+/, commit);

  const format = formatOf(files) + 1;
  replace(files, NUMBERS, /(?<=const ENTRY_FORMAT = )\d+/, `${format}`);
  replace(files, NUMBERS, /(?<=const BASE_ENTRY_FORMAT = )\d+/, `${format - 1}`);
  replace(files, "src/state/snapshot/format.ts", /(?<=const STATE_FORMAT = )\d+/, `${format}`);
  pinRules(files, format - 1);
  replace(files, FORMATS, /^} as const;/m, `\n  // Format ${format} (not released)\n$&`);

  const title = `Upgrading to ${next}`;
  const link = `[${title}](operating/upgrades.md#upgrading-to-${next.replaceAll(".", "")})`;
  const section = `## ${next}\n\n${IN_DEVELOPMENT} Read ${link} first.`;
  const dated = new RegExp(`^## ${last}\\n\\nReleased on [\\d-]+`, "m");
  replace(files, CHANGELOG, dated, `${section}\n\n$& (commit ${commit})`);
  const note = `Once every member runs ${next}, the log switches to entry format ${format}, which ${last} cannot read.`;
  replace(files, "docs/operating/upgrades.md", /^## Upgrading to/m, `## ${title}\n\n${note}\n\n$&`);
  return files;
}
