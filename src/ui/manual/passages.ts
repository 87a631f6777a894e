/** Finds the passages of the manual that match a query. The search runs in the browser. */
import MiniSearch, { type SearchResult } from "minisearch";

/** A section of a page, or a row of a table. `scripts/manual/site.js` writes the passages. */
export interface Passage {
  /** The address, relative to the top of the manual. */
  readonly link: string;
  readonly page: string;
  readonly title: string;
  readonly text: string;
  /** True if the page describes the code or the past. */
  readonly isBackground: boolean;
}

export interface Match extends Passage {
  /** The indexed terms that matched, for highlighting. */
  readonly terms: readonly string[];
}

export type Find = (query: string) => Match[];

const FILLERS = new Set(
  "a an and are can do does for from how i in is it my of on the to what when why with".split(" "),
);
/** With fewer exact results than this, the search adds passages that match only in part. */
const ENOUGH = 5;
const BACKGROUND_WEIGHT = 0.3;
/** Puts the definition of a flag or a code before the passages that mention its words. */
const EXACT_TITLE_WEIGHT = 10;

export const wordsOf = (text: string): string[] => text.match(/[\p{L}\p{N}]+/gu) ?? [];

/** Drops common endings, so that "expired" finds "expires". */
export const termOf = (word: string): string =>
  word.toLowerCase().replace(/(?<=.{3})(?:ing|ed|es|e|(?<!s)s)$/, "");

const termsOf = (text: string): string[] =>
  wordsOf(text)
    .filter(word => !FILLERS.has(word.toLowerCase()))
    .map(termOf);

export async function indexPassages(passages: readonly Passage[]): Promise<Find> {
  const index = new MiniSearch<Passage>({
    idField: "link",
    fields: ["title", "page", "text"],
    tokenize: wordsOf,
    processTerm: word => (FILLERS.has(word.toLowerCase()) ? null : termOf(word)),
  });
  await index.addAllAsync(passages, { chunkSize: 200 });
  const byLink = new Map(passages.map(one => [one.link, one]));
  return query => {
    const wanted = query.trim().toLowerCase();
    const weightOf = (link: string): number => {
      const { title = "", isBackground = false } = byLink.get(link) ?? {};
      if (isBackground) return BACKGROUND_WEIGHT;
      const name = title.toLowerCase();
      return name === wanted || name.startsWith(`${wanted} `) ? EXACT_TITLE_WEIGHT : 1;
    };
    const options = {
      boost: { title: 3, page: 1.5 },
      boostDocument: weightOf,
      prefix: (term: string, at: number, terms: string[]) =>
        at === terms.length - 1 && term.length > 1,
    };
    const exact = index.search(query, { ...options, combineWith: "AND" });
    // A query with a typing error, or with a word that the manual avoids, still gets results.
    const isNew = ({ id }: SearchResult): boolean => exact.every(one => one.id !== id);
    const similar =
      exact.length < ENOUGH ? index.search(query, { ...options, fuzzy: 0.25, filter: isNew }) : [];
    // "Replace a member" answers "replace a dead member", although its text lacks one word.
    // An identifier is no such phrase, because each of its parts matters.
    const asked = wanted.includes(" ") ? termsOf(query) : [];
    const hasAskedTitle = ({ id }: SearchResult): boolean => {
      const { title = "", isBackground = false } = byLink.get(id) ?? {};
      const terms = termsOf(title);
      const isMostOfQuery = terms.length < asked.length && 2 * terms.length > asked.length;
      return (
        !isBackground &&
        isMostOfQuery &&
        `${asked.filter(term => terms.includes(term))}` === `${terms}`
      );
    };
    const titled = index.search(query, { ...options, fields: ["title"], filter: hasAskedTitle });
    const results = [
      ...new Map([...titled, ...exact, ...similar].map(one => [one.id, one])).values(),
    ];
    return results.flatMap(({ id, terms }) => {
      const passage = byLink.get(id);
      return passage === undefined ? [] : [{ ...passage, terms }];
    });
  };
}
