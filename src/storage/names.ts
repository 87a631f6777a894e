/**
 * The names of the files in a data directory. Their numbers are zero-padded, so that the names sort
 * in numeric order.
 */
import { type LogIndex, logIndex, type Term, term } from "../base/ids.js";

export const IDENTITY_NAME = "identity";
export const LOG_END_NAME = "log-end";
export const PART_SUFFIX = ".part";
export const DAMAGED_SUFFIX = ".damaged";

const digits = (value: number): string => String(value).padStart(16, "0");

export const segmentName = (sequence: number): string => `segment-${digits(sequence)}`;
export const snapshotName = (index: LogIndex, atTerm: Term): string =>
  `snapshot-${digits(index)}-${digits(atTerm)}`;

export interface SnapshotName {
  readonly name: string;
  readonly index: LogIndex;
  readonly term: Term;
}

/** The files of a directory by kind. Unknown names are ignored. */
export interface DirectoryListing {
  readonly hasIdentity: boolean;
  readonly hasLogEnd: boolean;
  /** The segments' sequence numbers, in ascending order. */
  readonly segments: readonly number[];
  /** The snapshots, newest first. */
  readonly snapshots: readonly SnapshotName[];
  readonly parts: readonly string[];
}

const SEGMENT_FORM = /^segment-(\d{16})$/;
const SNAPSHOT_FORM = /^snapshot-(\d{16})-(\d{16})$/;

export function sortNames(names: readonly string[]): DirectoryListing {
  const segments: number[] = [];
  const snapshots: SnapshotName[] = [];
  for (const name of names) {
    const segment = SEGMENT_FORM.exec(name);
    const sequence = Number(segment?.[1]);
    if (Number.isSafeInteger(sequence)) segments.push(sequence);
    const snapshot = SNAPSHOT_FORM.exec(name);
    if (snapshot === null) continue;
    const index = Number(snapshot[1]);
    const atTerm = Number(snapshot[2]);
    if (!Number.isSafeInteger(index) || !Number.isSafeInteger(atTerm)) continue;
    snapshots.push({ name, index: logIndex(index), term: term(atTerm) });
  }
  segments.sort((a, b) => a - b);
  snapshots.sort((a, b) => b.index - a.index || b.term - a.term);
  return {
    hasIdentity: names.includes(IDENTITY_NAME),
    hasLogEnd: names.includes(LOG_END_NAME),
    segments,
    snapshots,
    parts: names.filter(name => name.endsWith(PART_SUFFIX)),
  };
}
