// Builds the manual into dist/cjs/docs, compressed in the form that nodes serve.
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";

const OUTPUT = "dist/cjs/docs";
/** Lists the files that the last build read. The build writes this list last. */
export const MANUAL_SOURCES = `${OUTPUT}/sources.json`;

/**
 * Returns the paths whose changes outdate the manual. Only a change to one of them can add a page.
 * @param {string} root
 * @returns {string[]}
 */
export function manualSources(root) {
  const list = join(root, MANUAL_SOURCES);
  const paths = existsSync(list) ? JSON.parse(readFileSync(list, "utf8")) : [];
  const frame = ["src/ui/manual", "src/ui/page.css", "src/ui/icon.svg"];
  return [...frame, ...paths].filter(path => existsSync(join(root, path)));
}

/** @param {string} root */
export async function makeManual(root) {
  // The libraries are loaded only if there is something to build.
  const { buildSite, writeCreatingFolder } = await import("./manual/site.js");
  const { files, sources } = await buildSite(root, { hasWebUi: true });
  rmSync(join(root, OUTPUT), { recursive: true, force: true });
  for (const [address, content] of files)
    writeCreatingFolder(join(root, OUTPUT, `${address}.gz`), gzipSync(content));
  writeFileSync(join(root, MANUAL_SOURCES), JSON.stringify(sources));
}
