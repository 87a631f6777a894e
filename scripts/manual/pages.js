// Collects the manual's pages by following the links from its table of contents. A linked source
// file or folder becomes a page too, because the reader may have no clone of the repository.
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, posix } from "node:path";
import { addressOf, CONTENTS, isImage, linkTo } from "./addresses.js";
import { codeBlock, escapeHtml } from "./html.js";
import { renderMarkdown } from "./markdown.js";

/** @typedef {import("./markdown.js").Content & { path: string, address: string }} Page */

const GENERATED = /^(\..*|node_modules|dist|target|__pycache__|.*\.holdfast|.*\.log)$/;
/** Users copy from these folders. Highlighting all other source files would slow down the build. */
const HIGHLIGHTED = /^(examples|deploy)\//;

/**
 * Returns the files below a folder, relative to that folder.
 * @param {string} folder
 * @returns {string[]}
 */
const filesIn = folder =>
  readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => !GENERATED.test(name))
    .flatMap(entry =>
      entry.isDirectory()
        ? filesIn(join(folder, entry.name)).map(name => `${entry.name}/${name}`)
        : [entry.name],
    )
    .sort();

/**
 * Returns the path whose page shows `path`, or null if nothing is there.
 * @param {string} root
 * @param {string} path
 */
function shownPath(root, path) {
  const status = statSync(join(root, path), { throwIfNoEntry: false });
  if (status === undefined || path.startsWith("..")) return null;
  if (!status.isDirectory()) return path;
  const readme = posix.join(path, "README.md");
  return existsSync(join(root, readme)) ? readme : posix.join(path, "/");
}

/**
 * @param {string} root
 * @param {string} path
 * @param {(href: string) => string} resolve
 * @returns {import("./markdown.js").Content}
 */
function render(root, path, resolve) {
  /** @param {string} body */
  const titled = body => {
    const html = `<h1>${escapeHtml(path)}</h1>\n${body}`;
    return { title: path, html, headings: [], passages: [] };
  };
  if (path.endsWith("/")) {
    const items = filesIn(join(root, path)).map(
      name => `<li><a href="${escapeHtml(resolve(name))}">${escapeHtml(name)}</a></li>`,
    );
    return titled(`<ul>${items.join("\n")}</ul>`);
  }
  const text = readFileSync(join(root, path), "utf8");
  if (path.endsWith(".md")) return renderMarkdown(text, resolve);
  return titled(codeBlock(text, HIGHLIGHTED.test(path) ? posix.extname(path).slice(1) : ""));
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
      if (/^([a-z]+:|#)/.test(href)) return href;
      const [file = "", anchor] = href.split("#");
      const target = shownPath(root, posix.join(path.replace(/[^/]*$/, ""), file));
      // A broken link fails a test, but must not keep anyone from building a node.
      if (target === null) return href;
      found.add(target);
      return linkTo(address, addressOf(target)) + (anchor === undefined ? "" : `#${anchor}`);
    };
    pages.push({ path, address, ...render(root, path, resolve) });
  }
  return { pages, images: [...found].filter(isImage) };
}
