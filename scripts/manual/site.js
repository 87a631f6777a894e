// Builds all files of the manual: the pages, their images, the styles, the script and the passages
// that the script searches.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { addressOf, CONTENTS, isInHandbook } from "./addresses.js";
import { chaptersOf, layOut } from "./layout.js";
import { collectPages } from "./pages.js";

/** This page describes earlier releases, so the search ranks it last. */
const HISTORY = "docs/CHANGELOG.md";
/** Most readers need the introductions, whose words also occur on pages for special situations. */
const WEIGHTS = [
  { pages: /^README|^docs\/(getting-started|concepts)\//, weight: 1.2 },
  { pages: /migrating-|from-zookeeper|redlock|reference\/etcd/, weight: 0.75 },
];

/**
 * The page that a node sends for an unknown address; see src/api/http/manual.ts.
 * @type {import("./pages.js").Page}
 */
const NOT_FOUND = {
  path: "",
  address: "not-found.html",
  title: "Page not found",
  html: `<h1>Page not found</h1>
<p>The manual has no page at this address. Search the manual, or start at the
<a href="index.html">table of contents</a>.</p>
`,
  headings: [],
  passages: [],
};

/**
 * Returns the script, and the licences of the libraries in it.
 * @param {string} root
 * @returns {Promise<[address: string, content: string | Uint8Array][]>}
 */
async function bundleScript(root) {
  const { build } = await import("vite");
  const entry = join(root, "src/ui/manual/main.ts");
  const results = await build({
    root,
    configFile: false,
    logLevel: "warn",
    build: {
      write: false,
      lib: { entry, formats: ["es"], fileName: () => "manual.js" },
      license: { fileName: "licenses.txt" },
      target: "es2022",
      rolldownOptions: { output: { minify: true, comments: false } },
      copyPublicDir: false,
    },
  });
  return [results]
    .flat()
    .flatMap(result => ("output" in result ? result.output : []))
    .map(file => [file.fileName, file.type === "chunk" ? file.code : file.source]);
}

/**
 * Returns the files by address, and the paths of the sources from which the pages were made.
 * @param {string} root
 * @param {{ hasWebUi: boolean }} options Only a node has a web UI to link to.
 */
export async function buildSite(root, { hasWebUi }) {
  /** @param {string} path */
  const read = path => readFileSync(join(root, path), "utf8");
  const { pages, images } = collectPages(root);
  const { version } = JSON.parse(read("package.json"));
  const site = { chapters: chaptersOf(pages), version, hasWebUi };
  const passages = pages
    .filter(({ path }) => path !== CONTENTS && !isInHandbook(path))
    .flatMap(page =>
      page.passages.map(({ anchor, title, text }) => ({
        link: `${page.address}#${anchor}`,
        page: page.title,
        title,
        text: text.trim(),
        weight: WEIGHTS.find(({ pages }) => pages.test(page.path))?.weight,
        ...(page.path === HISTORY && { isHistory: true }),
      })),
    );
  const colours = /^:root \{.*?^\}\n/ms.exec(read("src/ui/page.css"))?.[0] ?? "";
  const files = new Map(await bundleScript(root));
  files.set("manual.css", colours + read("src/ui/manual/manual.css"));
  files.set("icon.svg", read("src/ui/icon.svg"));
  files.set("passages.json", JSON.stringify(passages));
  for (const path of images) files.set(addressOf(path), readFileSync(join(root, path)));
  for (const page of hasWebUi ? [...pages, NOT_FOUND] : pages) {
    if (files.has(page.address)) throw new Error(`two pages have the address ${page.address}`);
    files.set(page.address, layOut(page, site));
  }
  return { files, sources: [...pages.map(({ path }) => path), ...images] };
}

/**
 * Writes a file, and creates its folder if necessary.
 * @param {string} path
 * @param {string | Uint8Array} content
 */
export function writeCreatingFolder(path, content) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}
