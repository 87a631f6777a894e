/**
 * Rebuilds the hard state, the peers and the end of the log from the log's records. Contradictory
 * records are reported and never repaired. Recovery calls this code, which has no side effects.
 */
import { type LogIndex, logIndex, type NodeId, type Term, term } from "../base/ids.js";
import { ENTRY_KIND, type Entry, type HardState } from "../raft/message/entry.js";
import { SECTOR_BYTES } from "./layout.js";
import type { LogRecord } from "./record.js";
import { TermRuns } from "./term-runs.js";

export class Replay {
  hardState: HardState = { term: term(0), votedFor: null };
  /** The highest recorded commit index. It may be lower than a snapshot's index. */
  committed: LogIndex = logIndex(0);
  readonly peers = new Map<NodeId, string>();
  readonly runs = new TermRuns();
  /**
   * The last valid entries after `keepAfter`, contiguous up to the end of the log. Their payloads
   * are views, which keep their segments in memory.
   */
  readonly entries: Entry[] = [];
  /** All valid configuration entries after `keepAfter`. Their payloads are copies. */
  configurations: Entry[] = [];
  /** A description of the first contradictory record, or null if there is none. */
  flaw: string | null = null;
  /** The last entry before the segment being read. */
  segmentStart: LogIndex = logIndex(0);
  segmentStartTerm: Term = term(0);
  /**
   * The index of the last entry before the oldest segment, or null until a batch of that segment
   * has been read. The entries up to this index were removed.
   */
  firstPlace: LogIndex | null = null;
  readonly #keepAfter: LogIndex;
  #knowsBaseTerm = true;
  #atSegmentStart = true;

  /** Entries up to `keepAfter` are in the snapshot; only their terms are kept. */
  constructor(keepAfter: LogIndex) {
    this.#keepAfter = keepAfter;
  }

  startSegment(): void {
    this.#atSegmentStart = true;
  }

  /** True if the log has an entry after `keepAfter`. */
  get isBeyondSnapshot(): boolean {
    return this.runs.lastIndex > this.#keepAfter;
  }

  /** Drops the committed entries that precede the last `tailBytes` of the log. */
  trim(tailBytes: number): void {
    const { entries } = this;
    let first = entries.length;
    for (let bytes = 0; first > 0; first -= 1) {
      // A small entry may have a whole sector of its segment to itself.
      bytes += (entries[first - 1] as Entry).payload.length + SECTOR_BYTES;
      if (bytes > tailBytes) break;
    }
    const committed = this.committed - (entries[0]?.index ?? 0) + 1;
    entries.splice(0, Math.min(first, committed));
  }

  take(record: LogRecord): void {
    if (this.flaw !== null) return;
    if (this.#atSegmentStart && record.type !== "position") {
      this.flaw = "the segment does not begin with a position record";
      return;
    }
    switch (record.type) {
      case "position":
        this.#position(record.index, record.term);
        return;
      case "reset":
        this.entries.length = 0;
        this.configurations = [];
        this.runs.reset(record.index, record.term);
        this.#knowsBaseTerm = true;
        return;
      case "hardState":
        this.#hardState(record.hardState);
        if (record.committed > this.committed) this.committed = record.committed;
        return;
      case "peer":
        this.peers.set(record.peer, record.incarnation);
        return;
      case "truncate":
        this.#truncate(record.from);
        return;
      case "entry":
        this.#entry(record.entry);
        return;
    }
  }

  #position(index: LogIndex, atTerm: Term): void {
    if (!this.#atSegmentStart) {
      this.flaw = "a segment has a position record in its middle";
      return;
    }
    this.#atSegmentStart = false;
    this.segmentStart = index;
    this.segmentStartTerm = atTerm;
    if (this.firstPlace === null) {
      this.firstPlace = index;
      this.runs.reset(index, atTerm);
    }
    const { baseIndex, lastIndex } = this.runs;
    if (!this.#knowsBaseTerm && index === baseIndex && lastIndex === baseIndex) {
      this.runs.reset(index, atTerm);
      this.#knowsBaseTerm = true;
    }
    if (lastIndex !== index || this.runs.lastTerm !== atTerm) {
      this.flaw = `the segment follows entry ${index} of term ${atTerm}, but the log before it ends at ${lastIndex}`;
    }
  }

  #hardState(state: HardState): void {
    if (state.term < this.hardState.term) this.flaw = "the term decreases";
    else this.hardState = state;
  }

  #truncate(from: LogIndex): void {
    const dropped = this.runs.lastIndex - from + 1;
    if (dropped <= 0) return;
    this.entries.length = Math.max(0, this.entries.length - dropped);
    this.configurations = this.configurations.filter(({ index }) => index < from);
    if (from > this.runs.baseIndex) this.runs.truncate(from);
    else this.#truncateBelowBase(from);
  }

  /**
   * Handles a truncation that starts before the oldest segment. The entries between `from` and that
   * segment were in removed segments and are covered by a snapshot. The only missing information is
   * the term of the entry before `from`.
   */
  #truncateBelowBase(from: LogIndex): void {
    if (from === 0) {
      this.flaw = "a truncation record has the invalid index 0";
      return;
    }
    this.runs.reset(logIndex(from - 1), term(0));
    this.#knowsBaseTerm = false;
  }

  #entry(entry: Entry): void {
    const { index } = entry;
    if (index > this.runs.lastIndex + 1) {
      this.flaw = `entry ${index} follows entry ${this.runs.lastIndex}`;
      return;
    }
    if (index <= this.runs.lastIndex) this.#truncate(index);
    if (this.flaw !== null) return;
    if (entry.term < this.runs.lastTerm) {
      this.flaw = `entry ${index} has a lower term than the previous entry`;
      return;
    }
    this.runs.push(logIndex(index), entry.term);
    if (index <= this.#keepAfter) return;
    this.entries.push(entry);
    if (entry.kind === ENTRY_KIND.configuration) this.configurations.push(copyOf(entry));
  }
}

export const copyOf = ({ term, index, kind, payload }: Entry): Entry => ({
  term,
  index,
  kind,
  payload: payload.slice(),
});
