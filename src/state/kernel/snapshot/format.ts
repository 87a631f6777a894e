/**
 * The snapshot format is a sequence of length-prefixed items in a canonical order. The first item
 * is the header, and the last item holds the number of items. Each feature encodes its own items in
 * its `snapshot.ts`.
 */
import type { Reader, Writer } from "../../../base/codec.js";
import type { Labels } from "../command/command.js";
import { ENTRY_FORMAT } from "../command/number.js";

export const STATE_MAGIC = "HFSTATE";
/**
 * The newest state format that this program reads. A state is written in the format of the newest
 * log entry that was applied to it (`ReplicatedState.entryFormat`), so a node that can read the log
 * can also read the snapshot.
 */
export const STATE_FORMAT = ENTRY_FORMAT;

export const ITEM = {
  header: 0,
  meta: 1,
  record: 2,
  lease: 3,
  endedLease: 4,
  endedRequest: 5,
  change: 6,
  window: 7,
  answer: 8,
  idempotent: 9,
  end: 10,
  lockSettings: 11,
  job: 12,
  slot: 13,
  // Since format 3.
  counter: 14,
  workQueue: 15,
  queueItem: 16,
  takenKey: 17,
  sequence: 18,
  quietTime: 19,
  access: 20,
  user: 21,
  role: 22,
  apiToken: 23,
  /** Since format 4, and only if the cluster has skipped a command (see `skipping.ts`). */
  skipped: 24,
  /** Since format 4. */
  clearing: 25,
  // Since format 5.
  expectation: 50,
  mute: 51,
  durations: 52,
  durationsSwept: 53,
  jobDefinition: 40,
  jobGap: 41,
  jobAttempt: 42,
  /** Since format 6. */
  pendingJump: 70,
  jobDescription: 76,
  jobOutputs: 77,
  droppedOutput: 78,
  jobReports: 81,
  // Since format 7.
  partitionSet: 82,
  partitionWorker: 83,
  sequenceKey: 92,
  /** Since format 8. */
  restore: 110,
  /** Since format 9. */
  tenant: 111,
  /** Since format 13. */
  clusterId: 113,
  longestTtl: 114,
} as const;

const MAX_STRING_BYTES = 16 * 1024 * 1024;

export function readText(from: Reader, what: string): string {
  return from.string(what, MAX_STRING_BYTES);
}

export function writeLabels(into: Writer, labels: Labels): void {
  const names = Object.keys(labels).sort();
  into.count(names.length);
  for (const name of names) {
    into.string(name);
    into.string(labels[name] ?? "");
  }
}

export function readLabels(from: Reader): Labels {
  const labels: [string, string][] = [];
  const size = from.items("labels", 100_000, 2);
  for (let i = 0; i < size; i++) labels.push([readText(from, "label"), readText(from, "label")]);
  return Object.fromEntries(labels);
}

export function writeWord<T extends string>(into: Writer, words: readonly T[], word: T): void {
  into.u8(words.indexOf(word));
}

export function readWord<T extends string>(from: Reader, words: readonly T[], what: string): T {
  const word = words[from.u8(what)];
  if (word === undefined) throw from.error(what, "is unknown to this format");
  return word;
}
