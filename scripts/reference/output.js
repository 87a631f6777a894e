// Writes to a directory that the user chose, and deletes only what an earlier run wrote there.
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";

/** Marks a directory as ours. In a language's folder, it lists the generated paths. */
export const RECORD = ".holdfast-reference";

/**
 * Does not follow symbolic links, which may lead to the user's files.
 * @type {(folder: string) => string[]}
 */
const pathsIn = folder =>
  readdirSync(folder, { withFileTypes: true }).flatMap(entry => [
    entry.name,
    ...(entry.isDirectory() ? pathsIn(join(folder, entry.name)) : []).map(path =>
      join(entry.name, path),
    ),
  ]);

/** The error for a file that is in the way of a generated one. */
export const notOurs = (/** @type {string} */ path) =>
  new Error(`${path} was not written by this command; move it, or choose another directory`);

/** Whether `folder` contains a generated site. */
export const isWritten = (/** @type {string} */ folder) =>
  [RECORD, "index.html"].every(name => existsSync(join(folder, name)));

/**
 * Creates and marks `folder`. Throws if it contains files and no earlier run has marked it.
 * @param {string} folder
 */
export function claim(folder) {
  if (existsSync(join(folder, RECORD))) return;
  mkdirSync(folder, { recursive: true });
  if (readdirSync(folder).length > 0)
    throw new Error(
      `${folder} contains files that this command did not write; ` +
        "choose a new or empty directory with --out",
    );
  writeFileSync(join(folder, RECORD), "");
}

/**
 * Replaces the generated files in `folder` with the files in `site`.
 * @param {string} folder
 * @param {string} site
 */
export function replace(folder, site) {
  claim(folder);
  const record = join(folder, RECORD);
  const written = new Set(readFileSync(record, "utf8").split("\n"));
  const [present, fresh] = [pathsIn(folder), new Set(pathsIn(site))];
  const isOwn = (/** @type {string} */ path) =>
    written.has(path) && !lstatSync(join(folder, path)).isSymbolicLink();
  const canMerge = (/** @type {string} */ path) =>
    [folder, site].every(root => lstatSync(join(root, path)).isDirectory());
  const inTheWay = present.find(path => fresh.has(path) && !isOwn(path) && !canMerge(path));
  if (inTheWay !== undefined) throw notOurs(join(folder, inTheWay));
  const old = present.filter(isOwn);
  // In reverse order, the contents of a directory come before the directory.
  for (const path of old.sort().reverse()) {
    const target = join(folder, path);
    if (!lstatSync(target).isDirectory()) rmSync(target);
    else if (readdirSync(target).length === 0) rmdirSync(target);
  }
  writeFileSync(record, [...fresh].join("\n"));
  cpSync(site, folder, { recursive: true });
}
