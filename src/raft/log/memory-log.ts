/**
 * The in-memory part of the log, and the indexes up to which it has been stored, committed and
 * applied. This class never reads from disk. Entries that were dropped from the front exist only on
 * disk. `baseIndex` and `baseTerm` identify the entry just before the first remaining entry.
 *
 *   baseIndex <= applied <= applying <= committed <= lastIndex
 *   submittedToStorage <= lastIndex
 *
 * The exception is that `applied` may be below `baseIndex` while the caller loads a snapshot, or
 * applies entries from its disk.
 *
 * Each entry is stored with the cumulative size of the log up to that entry, so the size of any
 * range of entries can be computed with one subtraction.
 */
import { assert } from "../../base/assert.js";
import { type LogIndex, logIndex, type Term, term } from "../../base/ids.js";
import { ENTRY_KIND, type Entry } from "../message/entry.js";

/** The number of bytes that is added to the payload size when the size of an entry is counted. */
const ENTRY_OVERHEAD_BYTES = 64;
const NONE: readonly Entry[] = [];
/** Replaces a dropped entry, so that its payload can be garbage-collected. */
const DROPPED: Entry = {
  term: term(0),
  index: logIndex(0),
  kind: ENTRY_KIND.normal,
  payload: new Uint8Array(0),
};

export class MemoryLog {
  baseIndex: LogIndex;
  baseTerm: Term;
  /** The last entry that is durable on a quorum, and therefore final. Never decreases. */
  committed: LogIndex;
  /** The last committed entry that was passed to the caller to be applied. */
  applying: LogIndex;
  /** The last entry that the caller has applied. */
  applied: LogIndex;
  /** The last entry passed to storage, whether or not it is durable yet. */
  submittedToStorage: LogIndex;

  private entries: Entry[] = [];
  /** ends[i] is the total size of all entries up to and including entries[i]. */
  private ends: number[] = [];
  /** The position of entry `baseIndex` + 1 in the `entries` and `ends` arrays. */
  private head = 0;
  private baseEnd = 0;

  private cachedFrom = 0;
  private cachedTo = 0;
  private cached: readonly Entry[] = NONE;

  constructor(index: LogIndex, at: Term, entries: readonly Entry[]) {
    this.baseIndex = index;
    this.baseTerm = at;
    this.committed = index;
    this.applying = index;
    this.applied = index;
    for (const entry of entries) this.append(entry);
    this.submittedToStorage = this.lastIndex;
  }

  get lastIndex(): LogIndex {
    return (this.baseIndex + this.entries.length - this.head) as LogIndex;
  }

  get lastTerm(): Term {
    const last = this.entries[this.entries.length - 1];
    return last === undefined || this.entries.length === this.head ? this.baseTerm : last.term;
  }

  /** The term of the entry at `index`, or null if the entry was dropped or does not exist yet. */
  termAt(index: number): Term | null {
    if (index === this.baseIndex) return this.baseTerm;
    if (index < this.baseIndex) return null;
    return this.entries[this.head + index - this.baseIndex - 1]?.term ?? null;
  }

  /** The entry at `index`, which must be in memory. */
  at(index: number): Entry {
    const entry = index > this.baseIndex ? this.entries[this.position(index)] : undefined;
    assert(entry !== undefined, "a requested entry is in memory");
    return entry;
  }

  append(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, "the log has no holes");
    assert(entry.term >= this.lastTerm, "terms in the log never fall");
    const before = this.endOf(this.lastIndex);
    this.entries.push(entry);
    this.ends.push(before + entry.payload.length + ENTRY_OVERHEAD_BYTES);
  }

  /** Removes all entries from `index` on. Committed entries are never removed. */
  cutFrom(index: LogIndex): void {
    assert(index > this.committed, "a committed entry is never cut");
    assert(index <= this.lastIndex, "a cut removes something");
    const keep = this.position(index);
    this.entries.length = keep;
    this.ends.length = keep;
    if (this.submittedToStorage >= index) this.submittedToStorage = logIndex(index - 1);
    this.cachedTo = 0;
  }

  /**
   * Compares this log with another log, whose last entry has the index `index` and the term `at`.
   * True if the other log is at least as up to date, as Raft defines it. In that case, the other
   * log contains every entry of this log that may be committed.
   */
  isCoveredBy(index: LogIndex, at: Term): boolean {
    return at > this.lastTerm || (at === this.lastTerm && index >= this.lastIndex);
  }

  /**
   * Returns the highest index, up to `index`, whose entry has a term of at most `at`. The search
   * stops at `baseIndex`.
   *
   * This method finds where this log may match another log that has the term `at` at `index`. Terms
   * never decrease within a log, so the other log's entries up to `index` have terms of at most
   * `at`. Entries of this log with a higher term therefore cannot match them.
   */
  lastNotPast(index: LogIndex, at: Term): LogIndex {
    let i: number = Math.min(index, this.lastIndex);
    while (i > this.baseIndex && (this.termAt(i) ?? 0) > at) i -= 1;
    return logIndex(Math.max(i, Math.min(index, this.baseIndex)));
  }

  /** The size in bytes of the entries from `after` + 1 to `to`, excluding dropped entries. */
  bytesBetween(after: LogIndex, to: LogIndex): number {
    return Math.max(0, this.endOf(to) - this.endOf(after));
  }

  /**
   * Returns the entries from `from` up to at most `to`. Their total size is limited to `maxBytes`,
   * but a single larger entry is still returned. The array is shared and must not be modified.
   */
  slice(from: number, to: number, maxBytes: number): readonly Entry[] {
    assert(from > this.baseIndex, "a slice begins within memory");
    if (from > to) return NONE;
    const start = this.position(from);
    let end = this.position(to);
    assert(end < this.entries.length, "a slice ends within the log");
    const limit = this.endOf(from - 1) + maxBytes;
    if ((this.ends[end] ?? 0) > limit) end = this.lastWithin(start, end, limit);
    const last = from + end - start;
    // Cache the slice, because storage and all followers at the same position request the same
    // slice within one event-loop iteration.
    if (this.cachedFrom !== from || this.cachedTo !== last) {
      this.cached = this.entries.slice(start, end + 1);
      this.cachedFrom = from;
      this.cachedTo = last;
    }
    return this.cached;
  }

  /**
   * Returns the last position from `start` to `end` whose cumulative size is within `limit`, or
   * `start` if there is none.
   */
  private lastWithin(start: number, end: number, limit: number): number {
    let low = start;
    let high = end;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.ends[middle] ?? 0) <= limit) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  commitTo(index: LogIndex): void {
    assert(index >= this.committed, "the commit index never falls");
    assert(index <= this.lastIndex, "only entries in the log are committed");
    this.committed = index;
  }

  /**
   * Returns the next committed entries to apply. Their size is limited to `maxBytes`, but a single
   * larger entry is still returned.
   */
  takeCommitted(maxBytes: number): readonly Entry[] {
    if (this.applying === this.committed) return NONE;
    const entries = this.slice(this.applying + 1, this.committed, maxBytes);
    this.applying = logIndex(this.applying + entries.length);
    return entries;
  }

  /** The entries that storage has not received yet. */
  takeForStorage(): readonly Entry[] {
    if (this.submittedToStorage === this.lastIndex) return NONE;
    const entries = this.slice(
      this.submittedToStorage + 1,
      this.lastIndex,
      Number.MAX_SAFE_INTEGER,
    );
    this.submittedToStorage = this.lastIndex;
    return entries;
  }

  appliedTo(index: LogIndex): void {
    assert(index <= this.applying, "only what was handed out is applied");
    if (index > this.applied) this.applied = index;
  }

  /**
   * Drops the oldest applied entries until at most `bytes` of log remain. Entries from index
   * `wanted` on are still needed by a follower, and are dropped only while more than `wantedBytes`
   * remain.
   */
  trim(bytes: number, wanted: LogIndex, wantedBytes: number): void {
    const lastEnd = this.endOf(this.lastIndex);
    if (lastEnd - this.baseEnd <= bytes) return;
    const limit = Math.min(this.applied, this.submittedToStorage);
    let to: number = this.baseIndex;
    while (to < limit && lastEnd - this.endOf(to) > (to + 1 < wanted ? bytes : wantedBytes))
      to += 1;
    this.drop(to);
  }

  /** Drops the applied entries up to `index`. */
  dropTo(index: LogIndex): void {
    this.drop(Math.min(index, this.applied, this.submittedToStorage));
  }

  unloadTo(index: LogIndex): void {
    assert(index <= this.applying, "only what was handed out is unloaded");
    this.drop(index);
  }

  private drop(to: number): void {
    if (to <= this.baseIndex) return;
    const last = this.position(to);
    const dropped = to - this.baseIndex;
    this.baseTerm = this.at(to).term;
    this.baseEnd = this.endOf(to);
    this.baseIndex = logIndex(to);
    this.head = last + 1;
    this.entries.fill(DROPPED, last + 1 - dropped, last + 1);
    // Compact the array only when half of it is unused, which costs one move per entry on average.
    if (this.head * 2 >= this.entries.length) {
      this.entries = this.entries.slice(this.head);
      this.ends = this.ends.slice(this.head);
      this.head = 0;
    }
    if (this.cachedFrom <= to) this.forgetSlice();
  }

  /** Replaces the whole log by a snapshot. */
  restore(index: LogIndex, at: Term): void {
    assert(index > this.committed, "a snapshot never takes the log back");
    this.baseEnd = this.endOf(this.lastIndex);
    this.baseIndex = index;
    this.baseTerm = term(at);
    this.entries = [];
    this.ends = [];
    this.head = 0;
    this.committed = index;
    this.applying = index;
    this.submittedToStorage = index;
    this.forgetSlice();
  }

  private forgetSlice(): void {
    this.cached = NONE;
    this.cachedFrom = 0;
    this.cachedTo = 0;
  }

  private position(index: number): number {
    return this.head + index - this.baseIndex - 1;
  }

  private endOf(index: number): number {
    if (index <= this.baseIndex) return this.baseEnd;
    const end = this.ends[this.position(index)];
    assert(end !== undefined, "bytes are known for every entry in memory");
    return end;
  }
}
