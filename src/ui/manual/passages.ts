/** Finds the passages of the manual that match a query. The search runs in the browser. */
import MiniSearch, { type SearchResult } from "minisearch";
import { stemmer } from "stemmer";

/** A section of a page, or a row of a table. `scripts/manual/site.js` writes the passages. */
export interface Passage {
  /** The address, relative to the top of the manual. */
  readonly link: string;
  readonly page: string;
  readonly title: string;
  readonly text: string;
  /** Set for the notes of earlier releases, which may describe outdated behaviour. */
  readonly isHistory?: boolean;
}

export interface Match extends Passage {
  /** The indexed terms that matched, for highlighting. */
  readonly terms: readonly string[];
}

export type Find = (query: string) => Match[];

/** English stop words, including the halves of contractions such as "didn't". */
const FILLERS = new Set(
  `a an and are be can did didn do does doesn don for from has have how i if in is isn it its
  me my of on or s should t that the there they this to use we what when where which why will
  with`.split(/\s+/),
);
/** Puts the definition of a flag or a code before the passages that mention its words. */
const EXACT_TITLE_WEIGHT = 10;
/** The default `b` of 0.7 would rank a table's short rows above the sections that explain them. */
const BM25 = { k: 1.2, b: 0.3, d: 0.5 };
/** The share of a word's letters that a typing error may change. */
const FUZZINESS = 0.25;

/** The manual's term for a word that users of other queues know. */
const SYNONYMS = new Map(
  Object.entries({
    job: "item",
    task: "item",
    enqueue: "push",
    consumer: "worker",
    bulk: "batch",
    deduplicate: "dedupe",
  }).map(([word, term]) => [stemmer(word), stemmer(term)]),
);

/** The manual's heading for a topic whose other names also occur in many unrelated titles. */
const TOPICS = new Map(
  Object.entries({
    mutex: "exclusive locks",
    election: "leader election",
    cas: "compare-and-swap",
    "optimistic locking": "compare-and-swap",
  }),
);

/** "CAs" are certificate authorities, whereas "CAS" is compare-and-swap. */
const keywordsOf = (text: string): string[] =>
  (
    text
      .replace(/\bCAs\b/g, "CA")
      .toLowerCase()
      .match(/[\p{L}\p{N}]+/gu) ?? []
  ).filter(word => !FILLERS.has(word));

/** Reduces a word to its lower-case stem, so that "expired" finds "expiration". */
export const termOf = (word: string): string =>
  word.toLowerCase() === "cas" ? "cas" : stemmer(word);

export async function indexPassages(passages: readonly Passage[]): Promise<Find> {
  const termsByWord = new Map<string, string>();
  const index = new MiniSearch<Passage>({
    idField: "link",
    fields: ["title", "page", "text"],
    tokenize: keywordsOf,
    processTerm: word => {
      const term = termsByWord.get(word) ?? termOf(word);
      termsByWord.set(word, term);
      return term;
    },
  });
  await index.addAllAsync(passages, { chunkSize: 200 });
  const byLink = new Map(passages.map(one => [one.link, one]));
  const known = new Set(termsByWord.values());
  // A partly typed word can be longer than its stem, as "authenticat" is longer than "authent".
  const askedTermOf = (word: string): string => {
    const term = termOf(word);
    if (known.has(term)) return term;
    const [, completed] =
      [...termsByWord].find(([whole, stem]) => whole.startsWith(word) && word.startsWith(stem)) ??
      [];
    return completed ?? term;
  };
  const search = (query: string, processTerm: (word: string) => string): SearchResult[] => {
    const wanted = query.trim().toLowerCase();
    return index.search(query, {
      // A question contains words that its answer lacks, but each part of an identifier matters.
      combineWith: wanted.includes(" ") ? "OR" : "AND",
      processTerm,
      bm25: BM25,
      boost: { title: 2, page: 2 },
      boostDocument: (link: string) => {
        const name = byLink.get(link)?.title.toLowerCase() ?? "";
        return name === wanted || name.startsWith(`${wanted} `) ? EXACT_TITLE_WEIGHT : 1;
      },
      prefix: (term, at, terms) => at === terms.length - 1 && term.length > 1,
      fuzzy: term => !known.has(term) && FUZZINESS,
    });
  };
  return query => {
    const topic = TOPICS.get(keywordsOf(query).join(" "));
    // A passage gets the best of its scores. Their sum would favour passages with both words.
    const results = [
      ...search(query, askedTermOf),
      ...search(query, word => SYNONYMS.get(termOf(word)) ?? askedTermOf(word)),
      ...(topic === undefined ? [] : search(topic, askedTermOf)),
    ].sort((a, b) => b.score - a.score);
    const matches = new Map<string, Match>();
    for (const { id, terms } of results) {
      const passage = byLink.get(id);
      if (passage !== undefined && !matches.has(id)) matches.set(id, { ...passage, terms });
    }
    return [...matches.values()].sort((a, b) => Number(!b.isHistory) - Number(!a.isHistory));
  };
}
