/**
 * The snapshot format: items in one canonical order, each prefixed by its length. The first is the
 * header, the last has their number. Shared by the stream and the loader.
 */
import type { Reader, Writer } from "../../base/codec.js";
import type { Labels } from "../command/command.js";
import { PUT_CAUSES } from "../command/number.js";
import {
  type Asked,
  DEFAULTS,
  KvRecord,
  type LockMode,
  LockRequest,
  type LockRequestOptions,
  PLAIN_KEY,
  type SlotClaim,
} from "../kv/record.js";
import type { SlotOutcome } from "../slot/slots.js";
import { Timestamp } from "../timestamp.js";
import type { Cause } from "../watch/change.js";

export const STATE_MAGIC = "HFSTATE";
/**
 * The newest state format that this program reads. A state is written in the format of the newest
 * log entry that it has applied (`ReplicatedState.entryFormat`), so a node that can read the log
 * can read the snapshot.
 */
export const STATE_FORMAT = 5;

export const ITEM = {
  header: 0,
  meta: 1,
  record: 2,
  lease: 3,
  endedLease: 4,
  endedEntry: 5,
  change: 6,
  window: 7,
  answer: 8,
  idempotent: 9,
  end: 10,
  rule: 11,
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
  /** Since format 4, if the cluster has skipped a command: `skipping.ts`. */
  skipped: 24,
  /** Since format 4. */
  clearing: 25,
} as const;

// The index of a word is its code in the format: append only.
export const OUTCOMES: readonly SlotOutcome[] = ["done", "failed", "abandoned"];
export const MODES: readonly LockMode[] = ["exclusive", "shared", "permit"];
export const CAUSES: readonly Cause[] = [
  "put",
  "deleted",
  "released",
  "cancelled",
  "expired",
  "revoked",
  "broken",
  "overdue",
  "moved",
  // Since format 3.
  ...PUT_CAUSES,
];

const TEXT = 16 * 1024 * 1024;

export function text(from: Reader, what: string): string {
  return from.string(what, TEXT);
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
  for (let i = 0; i < size; i++) labels.push([text(from, "label"), text(from, "label")]);
  return Object.fromEntries(labels);
}

export function writeRecord(into: Writer, record: KvRecord): void {
  into.string(record.key);
  into.string(record.value);
  into.count(record.createRevision);
  into.count(record.modRevision);
  into.count(record.version);
  into.string(record.lease);
  into.string(record.tag);
  into.boolean(record.request !== null);
  if (record.request !== null) writeDetail(into, record.request);
}

/** Reads a record as this format writes it. */
export function readRecord(from: Reader): KvRecord {
  const key = text(from, "key");
  const value = text(from, "value");
  const createRevision = from.count("createRevision");
  const modRevision = from.count("modRevision");
  const version = from.count("version");
  const lease = text(from, "lease");
  const tag = text(from, "tag");
  const request = from.boolean("entry") ? readDetail(from) : null;
  return new KvRecord({
    key,
    value,
    createRevision,
    modRevision,
    version,
    lease,
    tag,
    request,
  });
}

function writeDetail(into: Writer, request: LockRequest): void {
  into.string(request.name);
  into.count(request.sub);
  into.string(request.owner);
  into.boolean(request.labels !== null);
  if (request.labels !== null) writeLabels(into, request.labels);
  into.string(request.actor);
  into.boolean(request.ownsLease);
  into.count(request.enteredMs);
  into.count(request.enteredWallMs);
  into.count(request.grantRevision);
  into.count(request.grantedMs);
  into.count(request.grantedWallMs);
  writeWord(into, MODES, request.mode);
  writeExtra(into, request.extra);
}

/** `timed`, since format 4: it is known when the progress changed. */
const EXTRA = { none: 0, foreign: 1, some: 2, timed: 3 } as const;

function writeExtra(into: Writer, extra: LockRequestOptions): void {
  if (extra === DEFAULTS || extra === PLAIN_KEY) {
    into.u8(extra === DEFAULTS ? EXTRA.none : EXTRA.foreign);
    return;
  }
  into.u8(extra.progressMs === 0 ? EXTRA.some : EXTRA.timed);
  if (extra.progressMs > 0) into.count(extra.progressMs);
  into.boolean(extra.isPlainKey);
  into.count(extra.permits);
  into.count(extra.fence);
  into.count(extra.group.length);
  for (const key of extra.group) into.string(key);
  into.count(extra.deadlineMs);
  into.string(extra.progress);
  into.string(extra.was);
  into.boolean(extra.asked !== null);
  if (extra.asked !== null) writeAsked(into, extra.asked);
  into.boolean(extra.claim !== null);
  if (extra.claim === null) return;
  into.string(extra.claim.job);
  into.count(extra.claim.slot);
  into.boolean(extra.claim.onAbandon === "close");
}

function writeAsked(into: Writer, asked: Asked): void {
  into.string(asked.by);
  into.string(asked.why);
  into.count(asked.untilMs);
  into.string(asked.to);
  into.boolean(asked.breaks);
}

function readExtra(from: Reader): LockRequestOptions {
  const kind = from.u8("extra");
  if (kind === EXTRA.none) return DEFAULTS;
  if (kind === EXTRA.foreign) return PLAIN_KEY;
  if (kind !== EXTRA.some && kind !== EXTRA.timed)
    throw from.error("extra", "is unknown to this format");
  const progressMs = kind === EXTRA.timed ? from.count("progressMs") : 0;
  const isPlainKey = from.boolean("foreign");
  const permits = from.count("permits");
  const fence = from.count("fence");
  const size = from.items("group", 1_000, 1);
  const group: string[] = [];
  for (let i = 0; i < size; i++) group.push(text(from, "key"));
  const deadlineMs = from.count("deadlineMs");
  const progress = text(from, "progress");
  const was = text(from, "was");
  const asked = from.boolean("asked") ? readAsked(from) : null;
  const claim = from.boolean("claim") ? readClaim(from) : null;
  return { permits, fence, group, deadlineMs, progress, progressMs, asked, was, claim, isPlainKey };
}

function readClaim(from: Reader): SlotClaim {
  const job = text(from, "job");
  const slot = from.count("slot");
  return { job, slot, onAbandon: from.boolean("close") ? "close" : "reclaim" };
}

function readAsked(from: Reader): Asked {
  const by = text(from, "by");
  const why = text(from, "why");
  const untilMs = from.count("untilMs");
  const to = text(from, "to");
  return { by, why, untilMs, to, breaks: from.boolean("breaks") };
}

function readDetail(from: Reader): LockRequest {
  const name = text(from, "queue");
  const sub = from.count("sub");
  const owner = text(from, "owner");
  const labels = from.boolean("labels") ? readLabels(from) : null;
  const actor = text(from, "actor");
  const ownsLease = from.boolean("ownsLease");
  const enteredMs = from.count("enteredMs");
  const entered = new Timestamp(enteredMs, from.count("enteredWallMs"));
  const grantRevision = from.count("grantRevision");
  const grantedMs = from.count("grantedMs");
  const grantedAt = new Timestamp(grantedMs, from.count("grantedWallMs"));
  const mode = readWord(from, MODES, "mode");
  const extra = readExtra(from);
  return new LockRequest({
    name,
    sub,
    mode,
    owner,
    labels,
    actor,
    ownsLease,
    entered,
    grantRevision,
    grantedAt,
    extra,
  });
}

export function writeWord<T extends string>(into: Writer, words: readonly T[], word: T): void {
  into.u8(words.indexOf(word));
}

export function readWord<T extends string>(from: Reader, words: readonly T[], what: string): T {
  const word = words[from.u8(what)];
  if (word === undefined) throw from.error(what, "is unknown to this format");
  return word;
}
