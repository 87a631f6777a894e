// The page that links the references.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { notOurs } from "./output.js";
import { VERSION } from "./version.js";

const MARK = '<meta name="generator" content="holdfast-reference">';

/** @typedef {import("./main.js").Language} Language */

/**
 * @param {string} output
 * @param {readonly Language[]} languages
 * @param {(language: Language) => boolean} isBuilt
 */
export function writeIndex(output, languages, isBuilt) {
  const sections = languages.map(language => {
    const { name, title, about } = language;
    return isBuilt(language)
      ? `<h2><a href="${name}/index.html">${title}</a></h2>\n<p>${about}</p>`
      : `<h2>${title}</h2>\n<p>Not built. Run <code>npm run reference -- ${name}</code>.</p>`;
  });
  const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
${MARK}
<title>Holdfast ${VERSION} API reference</title>
<style>
body { font: 1rem/1.5 system-ui, sans-serif; max-width: 44rem; margin: 2rem auto; padding: 0 1rem }
</style>
<h1>Holdfast ${VERSION} API reference</h1>
${sections.join("\n")}
<h2>Go</h2>
<p>Run <code>go doc</code> in <code>clients/go</code>:</p>
<pre>go doc -all .            # the whole client
go doc . Client.Lock     # one method
go doc ./holdfasttest    # another package</pre>
</html>
`;
  const path = join(output, "index.html");
  if (existsSync(path) && !readFileSync(path, "utf8").includes(MARK)) throw notOurs(path);
  writeFileSync(path, page);
}
