/** The manual's search box, and its list of results. */
import { type Find, indexPassages, type Match, termOf } from "./passages.js";

const SHOWN = 30;
const WORDS_BEFORE = 6;
const WORDS_SHOWN = 30;
/** The script lies at the top of the manual, whatever the page and the path prefix are. */
const TOP = import.meta.url;

function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  ...children: (Node | string)[]
): HTMLElementTagNameMap[Tag] {
  const created = document.createElement(tag);
  created.append(...children);
  return created;
}

/** Returns the text around the first matching word, with the matching words marked. */
function excerpt({ text, terms }: Match): (Node | string)[] {
  // The words are at the odd positions, and their separators at the even positions.
  const parts = text.split(/([\p{L}\p{N}]+)/u);
  const isMatch = (part: string): boolean => terms.includes(termOf(part));
  const start = Math.max(0, parts.findIndex(isMatch) - 2 * WORDS_BEFORE);
  const end = start + 2 * WORDS_SHOWN;
  const shown = parts.slice(start, end).map(part => (isMatch(part) ? element("mark", part) : part));
  return [start > 0 ? "… " : "", ...shown, end < parts.length ? " …" : ""];
}

function resultItem(match: Match): HTMLElement {
  const page = element("small", match.page === match.title ? "" : match.page);
  const link = element("a", element("b", match.title), " ", page, element("p", ...excerpt(match)));
  link.href = new URL(match.link, TOP).href;
  return element("li", link);
}

function countText(count: number): string {
  if (count > SHOWN) return `The best ${SHOWN} of ${count} results`;
  return count === 1 ? "1 result" : `${count === 0 ? "No" : count} results`;
}

let loading: Promise<Find | null> | null = null;

/** Loads the passages on first use. Resolves to null on failure, and the next call retries. */
function load(): Promise<Find | null> {
  loading ??= fetch(new URL("passages.json", TOP))
    .then(response => response.json())
    .then(indexPassages)
    .catch(() => {
      loading = null;
      return null;
    });
  return loading;
}

export function startSearch(box: HTMLElement): void {
  const input = box.querySelector("input");
  const results = box.querySelector<HTMLElement>(".results");
  const status = box.querySelector("p");
  const list = box.querySelector("ol");
  if (input === null || results === null || status === null || list === null) return;

  const update = async (): Promise<void> => {
    results.hidden = input.value.trim() === "";
    if (list.childElementCount === 0) status.textContent = "Searching …";
    const find = await load();
    const matches = find?.(input.value) ?? [];
    status.textContent =
      find === null ? "The search could not be loaded. Type to retry." : countText(matches.length);
    list.replaceChildren(...matches.slice(0, SHOWN).map(resultItem));
    results.scrollTop = 0;
  };
  input.addEventListener("focus", update);
  input.addEventListener("input", update);

  box.addEventListener("keydown", event => {
    const stops = [input, ...list.querySelectorAll("a")];
    const at = stops.indexOf(event.target as HTMLAnchorElement);
    if (event.key === "ArrowDown") stops[at + 1]?.focus();
    else if (event.key === "ArrowUp") stops[at - 1]?.focus();
    // The results may still be loading.
    else if (event.key === "Enter" && at === 0)
      void update().then(() => list.querySelector("a")?.click());
    else if (event.key === "Escape") {
      input.focus();
      results.hidden = true;
    } else return;
    event.preventDefault();
  });
  // A result on the current page loads no new page, so a click on it must close the list too.
  document.addEventListener("click", ({ target }) => {
    results.hidden = target !== input || input.value.trim() === "";
  });
  document.addEventListener("keydown", event => {
    if (event.key !== "/" || event.target === input) return;
    event.preventDefault();
    input.focus();
    input.select();
  });
}
