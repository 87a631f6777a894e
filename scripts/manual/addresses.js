// Maps the repository's files to addresses in the manual. All addresses are relative, so that the
// manual works under any path prefix.
import { posix } from "node:path";

/** The table of contents, from which all other pages are found. */
export const CONTENTS = "docs/README.md";

/** The table of contents of the contributors' handbook. */
export const HANDBOOK = "docs/internals/README.md";

const HANDBOOK_PAGES = [
  /^(docs\/internals\/|docs\/ARCHITECTURE|CONTRIBUTING)/,
  /^(src\/(?!testing\/)|test\/|bench\/|scripts\/|clients\/(conformance|typescript\/core)\/)/,
];

/**
 * Returns true if a file describes how Holdfast is built, not how it is used.
 * @param {string} path
 */
export const isInHandbook = path => HANDBOOK_PAGES.some(pattern => pattern.test(path));

/** @param {string} path */
export const isImage = path => path.endsWith(".png");

/**
 * Returns the address of a file. Addresses are lower case, so that they mean the same on every
 * file system.
 * @param {string} path
 */
export function addressOf(path) {
  if (path === "README.md") return "overview.html";
  const address = path.replace(/^docs\/|\.gz$/g, "").toLowerCase();
  if (isImage(path)) return address;
  return `${address.replace(/(^|\/)readme\.md$/, "$1index").replace(/\.md$/, "")}.html`;
}

/**
 * Returns the link from the page at the address `from` to the address `to`.
 * @param {string} from
 * @param {string} to
 */
export const linkTo = (from, to) => posix.relative(posix.dirname(`/${from}`), `/${to}`);
