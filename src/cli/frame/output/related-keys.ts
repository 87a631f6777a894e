/** Formats the key, or the directory of sequenced keys, that has the name of a lock. */
import { formatDuration, ordinal, plural, type WireResultOf } from "holdfast-protocol";
import { printable, table, terminalColumns, textOf } from "./table.js";
import { wrap } from "./terminal.js";

export type RelatedKeys = NonNullable<WireResultOf<"lock.inspect">["relatedKeys"]>;
type Exact = NonNullable<RelatedKeys["exact"]>;
type Sequenced = NonNullable<RelatedKeys["sequenced"]>;
type Row = Exact & { readonly position?: number };

const shown = (name: unknown): string => printable(textOf(name));

function keyTable(rows: readonly Row[]): string {
  const duration = (ms: number | undefined): string =>
    ms === undefined ? "unknown" : formatDuration(ms);
  const columns: readonly (readonly [head: string, cell: (row: Row) => string])[] = [
    ["PLACE", ({ position }) => (position === undefined ? "" : ordinal(position))],
    ["KEY", ({ key }) => textOf(key)],
    ["LEASE", ({ lease }) => lease ?? "none"],
    ["TTL", ({ lease, ttlMs }) => (lease === undefined ? "" : duration(ttlMs))],
    ["EXPIRES IN", ({ lease, remainingMs }) => (lease === undefined ? "" : duration(remainingMs))],
    ["OWNER", ({ owner }) => owner ?? ""],
  ];
  const used = columns.filter(([, cell]) => rows.some(row => cell(row) !== ""));
  const cells = rows.map(row => used.map(([, cell]) => cell(row)));
  return table(
    used.map(([head]) => head),
    cells,
    { isWhole: true },
  );
}

export function sequencedTable({ first, count, more }: Sequenced): string {
  const rest = count - first.length;
  return keyTable(first) + (rest > 0 ? `\n… and ${more ? "at least " : ""}${rest} more` : "");
}

/** What a name is, such as "nightly is a key", and the text that follows that statement. */
export interface KeySection {
  readonly heading: string;
  readonly body: string;
}

const withNote = (rows: string, note: string): string =>
  `${rows}\n${wrap(note, terminalColumns())}`;

function exactSection(exact: Exact): KeySection {
  const { key, requestFor } = exact;
  const rows = keyTable([exact]);
  if (requestFor !== undefined) {
    const heading = `${shown(key)} is the key of a request for the lock ${shown(requestFor.name)}`;
    return { heading, body: rows };
  }
  const body = withNote(rows, "holdfast lock does not wait for this key.");
  return { heading: `${shown(key)} is a key`, body };
}

function sequencedSection(sequenced: Sequenced): KeySection {
  const { name, count, requestCount, more } = sequenced;
  const size = `${more ? "at least " : ""}${plural(count, "sequenced key")}`;
  const requests = requestCount === 0 ? "" : `, besides ${plural(requestCount, "lock request")}`;
  const note = `holdfast lock does not wait for ${count === 1 ? "this key" : "these keys"}.`;
  return {
    heading: `${shown(name)} is a directory of ${size}${requests}`,
    body: withNote(sequencedTable(sequenced), note),
  };
}

export const keySections = ({ exact, sequenced }: RelatedKeys = {}): KeySection[] => [
  ...(exact === undefined ? [] : [exactSection(exact)]),
  ...(sequenced === undefined ? [] : [sequencedSection(sequenced)]),
];

const NUMBER = /^\/\/?0000\d{16}$/;

/** Whether the section about sequenced keys lists or counts this key. */
export function isSequencedIn({ sequenced }: RelatedKeys, key: string): boolean {
  if (sequenced === undefined) return false;
  const directory = textOf(sequenced.name);
  return key.startsWith(directory) && NUMBER.test(key.slice(directory.length));
}
