/**
 * Lists the sequences that the user may see. The node rejects a list whose prefix the user's
 * permissions do not cover, so a restricted user's list is merged from several reads.
 */
import type { WireResultOf } from "holdfast-protocol";
import { keyText, visiblePrefixes } from "./access.js";
import { hf } from "./connection.js";

export type SequencePage = WireResultOf<"sequence.list">;
export type SequenceRow = SequencePage["sequences"][number];

interface Range {
  readonly prefix: string;
  readonly after: string;
  readonly limit: number;
}

interface Options {
  readonly signal: AbortSignal;
  readonly timeoutMs?: number;
}

export async function listSequences(range: Range, options: Options): Promise<SequencePage> {
  const prefixes = visiblePrefixes(range.prefix);
  // A permission on `invoices/` also covers the sequence `invoices`, which that prefix omits.
  const parents = prefixes
    .filter(prefix => prefix.length > 1 && prefix.endsWith("/"))
    .map(prefix => prefix.slice(0, -1))
    .filter(name => name.startsWith(range.prefix) && keyText(name) > keyText(range.after));
  const pages = await Promise.all([
    ...prefixes.map(prefix => hf().call("sequence.list", { ...range, prefix }, options)),
    ...parents.map(name => readOne(name, options)),
  ]);
  const rows = pages
    .flatMap(({ sequences }) => sequences)
    .sort((a, b) => (keyText(a.name) < keyText(b.name) ? -1 : 1));
  return {
    sequences: rows.slice(0, range.limit),
    more: rows.length > range.limit || pages.some(({ more }) => more),
  };
}

async function readOne(name: string, options: Options): Promise<SequencePage> {
  const status = await hf().call("sequence.get", { name }, options);
  // Every unused name reads as a sequence whose next number is 1.
  return { sequences: status.nextNumber > 1 ? [{ name, ...status }] : [], more: false };
}
