// Puts a page into its frame: the search, the chapters of the manual, and the page's sections.
import { addressOf, HANDBOOK, isInHandbook, linkTo } from "./addresses.js";
import { escapeHtml } from "./html.js";

/**
 * @typedef {import("./pages.js").Page} Page
 * @typedef {{ title: string, pages: Page[] }} Chapter
 * @typedef {{ chapters: Chapter[], version: string, hasWebUi: boolean }} Site
 */

/**
 * Returns a chapter for each section of the table of contents, with the pages that it links to.
 * @param {Page[]} pages The first page is the table of contents.
 * @returns {Chapter[]}
 */
export function chaptersOf(pages) {
  const sections = pages[0]?.html.split("<h2 ").slice(1) ?? [];
  const headings = pages[0]?.headings.filter(({ depth }) => depth === 2) ?? [];
  const unlisted = new Map(pages.map(page => [page.address, page]));
  return headings.map(({ title }, at) => {
    const listed = [];
    for (const [, address = ""] of sections[at]?.matchAll(/href="([^"#]+)/g) ?? []) {
      const page = unlisted.get(address);
      if (page !== undefined) listed.push(page);
      unlisted.delete(address);
    }
    return { title, pages: listed };
  });
}

/**
 * @param {Chapter} chapter
 * @param {Page} current
 */
function chapterList({ title, pages }, current) {
  const links = pages.map(page => {
    const mark = page === current ? ' aria-current="page"' : "";
    return `<a href="${linkTo(current.address, page.address)}"${mark}>${escapeHtml(page.title)}</a>`;
  });
  const open = pages.includes(current) ? " open" : "";
  return `<details${open}><summary>${escapeHtml(title)}</summary>${links.join("")}</details>`;
}

/** @param {Page} page */
function sectionList({ headings }) {
  const links = headings
    .filter(({ depth }) => depth === 2 || depth === 3)
    .map(one => `<a class="depth-${one.depth}" href="#${one.anchor}">${escapeHtml(one.title)}</a>`);
  if (links.length < 2) return "";
  return `<nav class="sections" aria-label="On this page"><b>On this page</b>${links.join("")}</nav>`;
}

/**
 * Tells a reader who has followed a link from the manual that the page is for contributors.
 * @param {Page} page
 */
function handbookNote({ path, address }) {
  if (path === HANDBOOK || !isInHandbook(path)) return "";
  const link = `<a href="${linkTo(address, addressOf(HANDBOOK))}">contributors' handbook</a>`;
  return `<p class="handbook">This page is part of the ${link}.</p>\n`;
}

/**
 * @param {Page} page
 * @param {Site} site
 */
export function layOut(page, { chapters, version, hasWebUi }) {
  const top = "../".repeat(page.address.split("/").length - 1);
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${escapeHtml(page.title)} · Holdfast ${version}</title>
<link rel="icon" href="${top}icon.svg">
<link rel="stylesheet" href="${top}manual.css">
<script type="module" src="${top}manual.js"></script>
</head>
<body>
<header>
<a class="skip" href="#_chapters">Skip to the chapters</a>
<a class="brand" href="${top}index.html">Holdfast manual <small>${version}</small></a>
<div class="search" role="search">
<input type="search" placeholder="Search the manual" aria-label="Search the manual" autocomplete="off" autocapitalize="off" spellcheck="false">
<div class="results" hidden><p role="status"></p><ol></ol></div>
</div>
${hasWebUi ? `<a class="web-ui" href="${top}../ui">Web UI</a>` : ""}
<button type="button" class="menu" aria-expanded="false">Menu</button>
</header>
<div class="frame">
<main>
${handbookNote(page)}${page.html}</main>
<nav class="chapters" id="_chapters" aria-label="Chapters" tabindex="-1">${chapters.map(one => chapterList(one, page)).join("")}</nav>
${sectionList(page)}
</div>
</body>
</html>
`;
}
