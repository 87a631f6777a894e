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
  /** A factor for the passage's score. The default is 1. */
  readonly weight?: number;
}

export interface Match extends Passage {
  /** The indexed terms that matched, for highlighting. */
  readonly terms: readonly string[];
}

interface Result {
  readonly id: string;
  readonly score: number;
  readonly match: Match;
}

export type Find = (query: string) => Match[];

/** English stop words, including the halves of contractions such as "didn't". */
const FILLERS = new Set(
  `a about an and any anything are as be been being but by can could did didn do does doesn don
  for from had happen happens has have how i if in into is isn it its just me my of on or our
  possible s should so some someone something t than that the their them then there these they
  this to use want was way we were what when where whether which why will with would you
  your`.split(/\s+/),
);
/** These words rarely name a question's topic, but can name a command or a flag. */
const VAGUE_WORDS = new Set(
  `after all allowed at before find get know like make many much need no not one only out set
  still support supported take too up using without`.split(/\s+/),
);
const VAGUE_WEIGHT = 0.4;
/** Puts the definition of a flag or a code before the passages that mention its words. */
const EXACT_TITLE_WEIGHT = 10;
/** The default `b` of 0.7 would rank a table's short rows above the sections that explain them. */
const BM25 = { k: 1.2, b: 0.3, d: 0.5 };
/** The share of a word's letters that a typing error may change. */
const FUZZINESS = 0.25;
/** Prefers the reader's own word to its synonyms. */
const SYNONYM_WEIGHT = 0.8;

/** The manual's terms for the words that users of other locks, stores and queues know. */
const SYNONYMS = new Map(
  Object.entries({
    "server instance peer": "node member",
    node: "member",
    "machine computer": "host node",
    "master primary": "leader",
    "slave replica": "follower",
    "die died killed": "crash fail down",
    reboot: "restart",
    "max maximum biggest largest": "maximum limit",
    multiple: "several",
    "obtain grab": "acquire",
    unlock: "release",
    "extend refresh prolong": "renew",
    owner: "holder",
    owns: "holds",
    heartbeat: "keepalive",
    "subscribe notified": "watch",
    "folder directory recursive": "prefix",
    remove: "delete",
    delete: "remove",
    snapshot: "backup",
    "dump download": "backup export",
    persistent: "durable",
    "ssl https": "tls",
    "auth authentication": "authentication login password",
    "acl rbac authorization": "permission role",
    ram: "memory",
    "gui dashboard": "ui",
    "speed benchmark": "performance",
    job: "item",
    task: "item work",
    enqueue: "push",
    consumer: "worker",
    bulk: "batch",
    deduplicate: "dedupe",
    "environment staging prod isolate": "namespace",
    "github gitlab jenkins": "ci pipeline",
    block: "wait",
    appear: "exist",
  }).flatMap(([words, terms]) => words.split(" ").map(word => [stemmer(word), terms.split(" ")])),
);

/** The manual's heading for a topic whose other names also occur in many unrelated titles. */
const TOPICS = new Map(
  Object.entries({
    mutex: "exclusive locks",
    election: "leader election",
    lease: "lock expiry and renewal",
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

/** Sorts results by descending score, and keeps the best result of each passage. */
function bestOfEach<T extends { id: string; score: number }>(results: T[]): T[] {
  const best = new Map<string, T>();
  for (const result of results.sort((a, b) => b.score - a.score))
    if (!best.has(result.id)) best.set(result.id, result);
  return [...best.values()];
}

export async function indexPassages(passages: readonly Passage[]): Promise<Find> {
  const termsByWord = new Map<string, string>();
  const index = new MiniSearch<Passage>({
    idField: "link",
    fields: ["title", "page", "text"],
    tokenize: keywordsOf,
    searchOptions: { bm25: BM25, boost: { title: 2, page: 2 } },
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
  /** Returns each passage's best result for a word or a synonym, so that the word counts once. */
  const searchWord = (word: string, isLast: boolean): SearchResult[] => {
    const own = index.search(word, {
      processTerm: askedTermOf,
      boostTerm: () => (VAGUE_WORDS.has(word) ? VAGUE_WEIGHT : 1),
      prefix: term => isLast && term.length > 1,
      fuzzy: term => !known.has(term) && !SYNONYMS.has(term) && FUZZINESS,
    });
    const others = (SYNONYMS.get(termOf(word)) ?? []).flatMap(synonym =>
      index.search(synonym, { processTerm: termOf, boostTerm: () => SYNONYM_WEIGHT }),
    );
    return bestOfEach([...own, ...others]);
  };
  const search = (query: string): Result[] => {
    const wanted = query.trim().toLowerCase();
    const words = [...new Set(keywordsOf(query))];
    const found = new Map<string, SearchResult[]>();
    for (const [at, word] of words.entries())
      for (const result of searchWord(word, at === words.length - 1))
        found.set(result.id, [...(found.get(result.id) ?? []), result]);
    // A question contains words that its answer lacks, but each part of an identifier matters.
    const needed = wanted.includes(" ") ? 1 : words.length;
    return [...found].flatMap(([id, results]) => {
      const passage = byLink.get(id);
      if (passage === undefined || results.length < needed) return [];
      const isExact = `${passage.title.toLowerCase()} `.startsWith(`${wanted} `);
      const weight = (isExact ? EXACT_TITLE_WEIGHT : 1) * (passage.weight ?? 1);
      // The number of matching words is a factor, so that one rare word does not decide.
      const score = weight * results.length * results.reduce((sum, one) => sum + one.score, 0);
      return { id, score, match: { ...passage, terms: results.flatMap(({ terms }) => terms) } };
    });
  };
  return query => {
    const topic = TOPICS.get(keywordsOf(query).join(" "));
    return bestOfEach([...search(query), ...(topic === undefined ? [] : search(topic))])
      .map(({ match }) => match)
      .sort((a, b) => Number(!b.isHistory) - Number(!a.isHistory));
  };
}
