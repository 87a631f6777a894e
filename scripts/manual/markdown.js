// Renders one Markdown file, and divides its text into the passages that the search finds.
import Slugger, { slug } from "github-slugger";
import { Marked, Renderer } from "marked";
import { codeBlock, escapeHtml } from "./html.js";

/**
 * @typedef {import("marked").Token} Token
 * @typedef {{ anchor: string, title: string, text: string }} Passage
 * @typedef {{ anchor: string, title: string, depth: number }} Heading
 * @typedef {{ title: string, html: string, headings: Heading[], passages: Passage[] }} Content
 */

/** A cell with more characters than this needs a wide column. */
const SENTENCE_LENGTH = 100;

/**
 * `<a id="name"></a>` keeps the address of a section that was moved or renamed, as it does on
 * GitHub. It is the only markup that a page may contain.
 * @type {import("marked").TokenizerAndRendererExtension}
 */
const FORMER_ANCHOR = {
  name: "formerAnchor",
  level: "inline",
  tokenizer(source) {
    const [raw] = /^<a id="[\w-]+"><\/a>/.exec(source) ?? [];
    return raw === undefined ? undefined : { type: "formerAnchor", raw };
  },
  renderer: ({ raw }) => raw,
};

/**
 * Returns the text of tokens without markup.
 * @param {readonly Token[]} tokens
 * @returns {string}
 */
const textOf = tokens =>
  tokens
    .map(token => {
      if (token.type === "html") return "";
      if (token.type === "list") return textOf(token.items);
      if (token.type === "space") return " ";
      const { tokens: inner, text = "" } = /** @type {import("marked").Tokens.Generic} */ (token);
      const isBlock = ["paragraph", "list_item", "code"].includes(token.type);
      return (inner === undefined ? text : textOf(inner)) + (isBlock ? " " : "");
    })
    .join("")
    .replace(/\s+/g, " ");

/**
 * Gives an anchor to each heading, and to each table row that begins with code, such as a flag or
 * a finding. Headings get the same anchors as on GitHub. If a row's anchor is taken, it is prefixed
 * with the anchor of the row's section.
 * @param {readonly Token[]} tokens
 */
function outline(tokens) {
  const slugger = new Slugger();
  /** @type {Map<object, string>} Keyed by a heading's token or a row's first cell. */
  const anchors = new Map();
  for (const token of tokens)
    if (token.type === "heading") anchors.set(token, slugger.slug(textOf([token])));
  /** @type {Heading[]} */
  const headings = [];
  let section = { anchor: "", title: "", text: "" };
  const passages = [section];
  for (const token of tokens) {
    if (token.type === "heading") {
      const heading = { anchor: anchors.get(token) ?? "", title: textOf([token]) };
      headings.push({ ...heading, depth: token.depth });
      section = { ...heading, text: "" };
      passages.push(section);
    } else if (token.type === "table") {
      for (const row of /** @type {import("marked").Tokens.Table} */ (token).rows) {
        const [title = "", ...others] = row.map(cell => textOf(cell.tokens));
        const code = row[0]?.tokens[0];
        // A flag's anchor has neither its dashes nor its argument.
        const name = code?.type === "codespan" ? slug(code.text.replace(/^-+(\S+).*/, "$1")) : "";
        if (row[0] === undefined || name === "") {
          section.text += ` ${title} ${others.join(" ")}`;
          continue;
        }
        const isTaken = Object.hasOwn(slugger.occurrences, name);
        const anchor = slugger.slug(isTaken ? `${section.anchor}-${name}` : name);
        anchors.set(row[0], anchor);
        passages.push({ anchor, title, text: others.join(" ") });
      }
    } else section.text += textOf([token]);
  }
  return { anchors, headings, passages: passages.filter(({ title }) => title !== "") };
}

/**
 * Renders a table. Its cells name their columns, so that the styles can show each row as a list:
 * on a phone, and wherever a table of terms has too many columns for its explanations.
 * @param {import("marked").Tokens.Table} table
 * @param {(cell: import("marked").Tokens.TableCell) => string} render
 * @param {ReadonlyMap<object, string>} anchors
 */
function tableOf({ header, rows }, render, anchors) {
  const labels = header.map(cell => escapeHtml(textOf(cell.tokens)));
  const body = rows.map(row => {
    const cells = row.map((cell, at) => {
      const id = anchors.has(cell) ? ` id="${anchors.get(cell)}"` : "";
      const label = at > 0 && row.length > 2 ? ` data-label="${labels[at]}"` : "";
      return render(cell).replace("<td", () => `<td${id}${label}`);
    });
    return `<tr>${cells.join("")}</tr>`;
  });
  const hasExplainedTerms = rows.some(
    row => anchors.has(row[0] ?? {}) && row.some(({ text }) => text.length > SENTENCE_LENGTH),
  );
  const kind = header.length > 2 && hasExplainedTerms ? "table stacked" : "table";
  const head = `<thead><tr>${header.map(render).join("")}</tr></thead>`;
  const table = `<table>${head}<tbody>${body.join("\n")}</tbody></table>`;
  return `<div class="${kind}" tabindex="0">${table}</div>\n`;
}

/**
 * @param {string} source
 * @param {(href: string) => string | null} resolve Converts a link's target to a link in the
 *   manual, or returns null if the link must become plain text.
 * @returns {Content}
 */
export function renderMarkdown(source, resolve) {
  const marked = new Marked({ extensions: [FORMER_ANCHOR] });
  const tokens = marked.lexer(source);
  const { anchors, headings, passages } = outline(tokens);
  marked.use({
    renderer: {
      heading(token) {
        const [tag, anchor] = [`h${token.depth}`, anchors.get(token) ?? ""];
        const link = `<a class="anchor" href="#${anchor}" aria-label="Link to this section">#</a>`;
        return `<${tag} id="${anchor}">${this.parser.parseInline(token.tokens)}${link}</${tag}>\n`;
      },
      code: ({ text, lang = "" }) => codeBlock(text, lang),
      // Markup in a page could break the content security policy, so it is shown as text.
      html: ({ text }) => (text.startsWith("<!--") ? "" : escapeHtml(text)),
      text(token) {
        // After a tag such as `<kbd>`, marked would copy the following text without escaping it.
        return Renderer.prototype.text.call(this, { ...token, escaped: false });
      },
      link(token) {
        const href = resolve(token.href);
        if (href === null) return this.parser.parseInline(token.tokens);
        return Renderer.prototype.link.call(this, { ...token, href });
      },
      image(token) {
        return Renderer.prototype.image.call(this, { ...token, href: resolve(token.href) ?? "" });
      },
      table(token) {
        return tableOf(token, cell => this.tablecell(cell), anchors);
      },
    },
  });
  return { title: headings[0]?.title ?? "", html: marked.parser(tokens), headings, passages };
}
