// Collects the manual's pages by following the links from its table of contents. A linked source
// file becomes a page too, because the reader may have no clone of the repository. Nodes serve the
// manual without a login, so it must never include a file that could hold an operator's secrets.
import { existsSync, readFileSync, statSync } from "node:fs";
import { join, posix } from "node:path";
import { gunzipSync } from "node:zlib";
import { addressOf, CONTENTS, isImage, linkTo } from "./addresses.js";
import { codeBlock, escapeHtml } from "./html.js";
import { renderMarkdown } from "./markdown.js";

/** @typedef {import("./markdown.js").Content & { path: string, address: string }} Page */

/** Operators edit these files in their clones. */
const SETTINGS = /^deploy\/(?!prometheus\/|grafana\/).*(?<!\.md)$/;
/** Users copy from these folders. Highlighting all other source files would slow down the build. */
const HIGHLIGHTED = /^(examples|deploy)\//;

/**
 * Returns the path whose page shows `path`, or null if the manual must not show it. A folder is
 * shown only through its README, because a listing would include whatever was saved there.
 * @param {string} root
 * @param {string} path
 */
function shownPath(root, path) {
  if (!statSync(join(root, path)).isDirectory()) return SETTINGS.test(path) ? null : path;
  const readme = posix.join(path, "README.md");
  return existsSync(join(root, readme)) ? readme : null;
}

/**
 * @param {string} root
 * @param {string} path
 * @param {(href: string) => string | null} resolve
 * @returns {import("./markdown.js").Content}
 */
function render(root, path, resolve) {
  const bytes = readFileSync(join(root, path));
  const text = (path.endsWith(".gz") ? gunzipSync(bytes) : bytes).toString();
  if (path.endsWith(".md")) return renderMarkdown(text, resolve);
  const code = codeBlock(text, HIGHLIGHTED.test(path) ? posix.extname(path).slice(1) : "");
  return { title: path, html: `<h1>${escapeHtml(path)}</h1>\n${code}`, headings: [], passages: [] };
}

/**
 * Returns the pages, and the paths of the images that they show.
 * @param {string} root
 * @returns {{ pages: Page[], images: string[] }}
 */
export function collectPages(root) {
  const found = new Set([CONTENTS, "README.md"]);
  const pages = [];
  // The loop also visits the paths that it adds.
  for (const path of found) {
    if (isImage(path)) continue;
    const address = addressOf(path);
    /** @param {string} href */
    const resolve = href => {
      if (/^(https?:|mailto:|#)/.test(href)) return href;
      if (/^[^/]*:/.test(href)) return null;
      const [file = "", anchor] = href.split("#");
      const linked = posix.join(posix.dirname(path), file);
      // A broken link fails a test, but must not keep anyone from building a node.
      if (linked.startsWith("..") || !existsSync(join(root, linked))) return href;
      const target = shownPath(root, linked);
      if (target === null) return null;
      found.add(target);
      return linkTo(address, addressOf(target)) + (anchor === undefined ? "" : `#${anchor}`);
    };
    pages.push({ path, address, ...render(root, path, resolve) });
  }
  return { pages, images: [...found].filter(isImage) };
}
