// Turns text and source code into HTML.
import highlighter from "highlight.js/lib/core";
import bash from "highlight.js/lib/languages/bash";
import go from "highlight.js/lib/languages/go";
import java from "highlight.js/lib/languages/java";
import javascript from "highlight.js/lib/languages/javascript";
import python from "highlight.js/lib/languages/python";
import ruby from "highlight.js/lib/languages/ruby";
import sql from "highlight.js/lib/languages/sql";
import typescript from "highlight.js/lib/languages/typescript";
import xml from "highlight.js/lib/languages/xml";
import yaml from "highlight.js/lib/languages/yaml";

// Loading all of the library's languages would take longer than rendering the manual.
const LANGUAGES = { bash, go, java, javascript, python, ruby, sql, typescript, xml, yaml };
for (const [name, rules] of Object.entries(LANGUAGES)) highlighter.registerLanguage(name, rules);

/** @param {string} text */
export const escapeHtml = text => text.replace(/[&<>"]/g, sign => `&#${sign.charCodeAt(0)};`);

/**
 * @param {string} code
 * @param {string} language A name or a file extension. Code in an unknown language stays plain.
 */
export function codeBlock(code, language) {
  const html = highlighter.getLanguage(language)
    ? highlighter.highlight(code, { language }).value
    : escapeHtml(code);
  // The keyboard can scroll only a block that takes the focus.
  return `<pre tabindex="0"><code>${html}</code></pre>\n`;
}
