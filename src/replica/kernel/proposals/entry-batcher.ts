/**
 * Group commit on the leader. All local and forwarded commands that arrive in one event-loop
 * iteration become one log entry, in order of arrival. The commands are split into several entries
 * if a single entry would exceed the limits. Forwarded commands are not decoded. After an append is
 * rejected, no more commands are accepted in that iteration. A later command could otherwise enter
 * the log ahead of a rejected command that is retried.
 *
 * Each entry costs every node a write, a sync and several system calls, however many commands the
 * entry contains. Under load, an entry is therefore held back to collect more commands. The entry
 * is appended once it contains at least as many commands as the uncommitted entries do, or at the
 * latest when those entries commit or `MAX_HELD_MS` after the previous entry. A lone client that
 * sends one command at a time is never delayed. See docs/internals/adr/0002-group-commit.md.
 *
 * In this file, a break is any command that can impose a deadline on a holder (`imposesDeadline`).
 */

import { assert } from "../../../base/assert.js";
import type { LogIndex, Term } from "../../../base/ids.js";
import { SHARED_LIMITS } from "../../../base/limits.js";
import { Ring } from "../../../base/ring.js";
import type { AppendRefusal, ReplicatedLog } from "../../../log/port/index.js";
import type { CommandHead, EntryBuilder } from "../../../state/index.js";
import type { BreakEntry, UnappliedBreaks } from "../../features/leases/unapplied-breaks.js";
import type { ReplicaLimits } from "../limits.js";

/**
 * A source of commands. The source is notified once for each entry that contains its commands, in
 * order.
 */
export interface BatchSource {
  /**
   * Called when the source's next `count` commands have been appended in order in the requested
   * term, or have been rejected.
   */
  appended(count: number, refusal: AppendRefusal | null): void;
}

/** Provides the timestamps for a new entry. */
export interface EntryClock {
  clusterTimeMs(): number;
  wallMs(): number;
  /** The format of the next entry. */
  format(): number;
  /** Causes a flush after at most `delayMs`. Without it, a held entry waits for other activity. */
  flushAfter?(delayMs: number): void;
}

/** An appended entry that is not committed yet. */
interface UncommittedEntry {
  readonly index: LogIndex;
  readonly commands: number;
}

/**
 * An entry of this size accepts no more commands. All commands in an entry are committed together,
 * so a larger entry would delay each of its commands.
 */
const FULL_BYTES = 512 * 1024;
/** An upper bound of an entry's header, which can still grow, and of one command's length prefix. */
const FRAMING_BYTES = 32;
/** A command can be larger than its request, because it has full names and both ends of each range. */
export const MAX_COMMAND_BYTES = SHARED_LIMITS.maxEntryBytes - FRAMING_BYTES;
/**
 * Entries are not held back if their commands are larger than this on average. The overhead of
 * another entry is small compared with such commands.
 */
const SMALL_COMMAND_BYTES = 4 * 1024;
/**
 * Entries at this interval cost little, so a longer wait would save nothing. Between distant nodes,
 * waiting for the commit would add up to a round trip to each write.
 */
const MAX_HELD_MS = 4;

export class EntryBatcher {
  readonly #log: Pick<ReplicatedLog, "append">;
  readonly #builder: EntryBuilder;
  readonly #clock: EntryClock;
  readonly #limits: ReplicaLimits;
  readonly #breaks: UnappliedBreaks;
  readonly #contributors: BatchSource[] = [];
  readonly #counts: number[] = [];
  #term: Term | null = null;
  #commands = 0;
  #refusal: AppendRefusal | null = null;
  /** True if the current entry was started in an earlier event-loop iteration and is held back. */
  #held = false;
  readonly #uncommitted = new Ring<UncommittedEntry>();
  #uncommittedCommands = 0;
  /** The cluster time and the wall time at which the current entry was started. */
  #stampMs = 0;
  #wallMs = 0;
  /** The wall time of the last append. */
  #appendedMs = 0;
  /** Null unless the current entry contains a break. */
  #breakEntry: BreakEntry | null = null;
  entriesAppended = 0;
  commandsAppended = 0;

  constructor(
    log: Pick<ReplicatedLog, "append">,
    builder: EntryBuilder,
    clock: EntryClock,
    limits: ReplicaLimits,
    breaks: UnappliedBreaks,
  ) {
    this.#log = log;
    this.#builder = builder;
    this.#clock = clock;
    this.#limits = limits;
    this.#breaks = breaks;
  }

  /**
   * Adds a command to an entry of `term`, in which this node must be the serving leader. Returns
   * false if the command is rejected immediately. Otherwise the source is notified when the entry
   * is appended. Unless the entry is held back, that happens no later than the flush at the end of
   * this event-loop iteration. The caller must schedule that flush.
   */
  add(term: Term, command: Uint8Array, contributor: BatchSource): boolean {
    const head = this.#builder.headOf(command);
    if (this.#term !== term || this.#full(command, head)) this.#open(term);
    if (this.#refusal !== null) return false;
    if (head.imposesDeadline) this.#breakEntry ??= this.#breaks.add(this.#clock.clusterTimeMs());
    this.#builder.add(command, head);
    this.#commands++;
    const last = this.#contributors.length - 1;
    if (last >= 0 && this.#contributors[last] === contributor) {
      this.#counts[last] = (this.#counts[last] ?? 0) + 1;
    } else {
      this.#contributors.push(contributor);
      this.#counts.push(1);
    }
    return true;
  }

  /**
   * Runs at the end of an event-loop iteration. Appends the current entry unless it should be held
   * back, and starts accepting commands again.
   */
  flush(): void {
    const waitMs = this.#waitMs();
    this.#held = waitMs > 0;
    if (this.#held) this.#clock.flushAfter?.(waitMs);
    else if (this.#term !== null) this.#append();
    this.#refusal = null;
  }

  /**
   * Called after entries may have been committed. Appends the entry that was held back, unless that
   * entry still has to wait.
   */
  flushHeld(): void {
    if (this.#held) this.flush();
  }

  /**
   * Records that the entry with this index is committed. The next `flushHeld` appends any entry
   * that was held back.
   */
  committed(index: LogIndex): void {
    for (
      let first = this.#uncommitted.peek();
      first !== undefined;
      first = this.#uncommitted.peek()
    ) {
      if (first.index > index) return;
      this.#uncommitted.shift();
      this.#uncommittedCommands -= first.commands;
    }
  }

  /**
   * Called before an entry of this term is applied. An unfinished entry for an earlier term can no
   * longer be appended, so its sources are notified now, before their commands are submitted again.
   */
  entryOf(term: number): void {
    if (this.#term !== null && term > this.#term) this.#append();
  }

  /** After a leadership change, uncommitted entries may never commit, so stop waiting for them. */
  leadershipChanged(): void {
    this.#uncommitted.clear();
    this.#uncommittedCommands = 0;
  }

  /**
   * Appends an entry that contains only the time, so that deadlines in cluster time can pass. Does
   * nothing if other entries are in flight, because those entries also contain the time.
   */
  appendTime(term: Term, wallMs?: number): void {
    if (this.#term !== null || this.#uncommitted.length > 0) return;
    this.#open(term, wallMs);
    if (this.#term !== null) this.#append();
    this.#refusal = null;
  }

  /** Appends an empty entry in `format`, after the current entry. Returns false if it is rejected. */
  appendInFormat(term: Term, format: number): boolean {
    this.#open(term, undefined, format);
    // The rejection of earlier commands must last until their flush.
    if (this.#term === null) return false;
    this.#append();
    const isAppended = this.#refusal === null;
    this.#refusal = null;
    return isAppended;
  }

  /** Returns how long the current entry may still wait for more commands. */
  #waitMs(): number {
    const isSmaller = this.#commands > 0 && this.#commands < this.#uncommittedCommands;
    if (!isSmaller || this.#breakEntry !== null) return 0;
    // Cluster time can stop. The wall clock can step back, which also ends the wait.
    return MAX_HELD_MS - Math.abs(this.#clock.wallMs() - this.#appendedMs);
  }

  /** Appends the current entry immediately, without waiting for the end of the iteration. */
  appendNow(): void {
    if (this.#term !== null && this.#commands > 0) this.#append();
  }

  #open(term: Term, wallMs?: number, format?: number): void {
    if (this.#term !== null) this.#append();
    if (this.#refusal !== null) return;
    this.#term = term;
    this.#stampMs = this.#clock.clusterTimeMs();
    this.#wallMs = wallMs ?? this.#clock.wallMs();
    this.#builder.begin(this.#stampMs, this.#wallMs, format ?? this.#clock.format());
  }

  /**
   * Delays and deadlines count from the time in the entry's header, so that time must not precede
   * the arrival of any command in the entry. Otherwise a delay would elapse early, and a holder
   * would be told that it has more time than it does.
   */
  #updateStamp(): void {
    const [nowMs, wallMs] = [this.#clock.clusterTimeMs(), this.#clock.wallMs()];
    // Cluster time can stop while an entry is held back, but the wall time continues.
    if (nowMs > this.#stampMs || wallMs > this.#wallMs) this.#builder.restamp(nowMs, wallMs);
  }

  #full(more: Uint8Array, head: CommandHead): boolean {
    if (this.#commands === 0) return false;
    return (
      this.#builder.length >= FULL_BYTES ||
      this.#commands >= this.#limits.maxCommandsPerEntry ||
      this.#builder.length + more.length + FRAMING_BYTES > this.#limits.maxEntryBytes ||
      !this.#builder.hasRoomFor(head)
    );
  }

  #append(): void {
    const term = this.#term;
    assert(term !== null, "an entry must have been begun");
    if (this.#commands > 0) this.#updateStamp();
    const isSmall = this.#builder.length <= this.#commands * SMALL_COMMAND_BYTES;
    const outcome = this.#log.append(this.#builder.finish(), term);
    const refusal = outcome.ok ? null : outcome.refusal;
    if (outcome.ok) {
      this.#appendedMs = this.#clock.wallMs();
      this.entriesAppended++;
      this.commandsAppended += this.#commands;
      const commands = isSmall ? this.#commands : 0;
      this.#uncommitted.push({ index: outcome.index, commands });
      this.#uncommittedCommands += commands;
    } else {
      this.#refusal = refusal;
    }
    this.#term = null;
    this.#commands = 0;
    if (this.#breakEntry !== null) this.#breakEntry.index = outcome.ok ? outcome.index : 0;
    this.#breakEntry = null;
    this.#notify(refusal);
  }

  #notify(refusal: AppendRefusal | null): void {
    const contributors = this.#contributors.splice(0);
    const counts = this.#counts.splice(0);
    for (let i = 0; i < contributors.length; i++) {
      contributors[i]?.appended(counts[i] ?? 0, refusal);
    }
  }
}
