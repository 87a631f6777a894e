/**
 * Applies committed entries to the state machine. If a large command pauses its entry, this class
 * closes the gate, serves keep-alives between the slices, and opens the gate afterwards.
 */

import { assert } from "../base/assert.js";
import type { LogIndex, Term } from "../base/ids.js";
import type { TimeBudget } from "../base/time-budget.js";
import type { LogFailure } from "../log/port/index.js";
import { CommandFailure, ENTRY_WORK, type StateStop } from "../state/index.js";
import { Applier } from "./applier.js";
import type { Assembly } from "./assembly.js";
import type { ReplicaCore } from "./core.js";
import type { LeaderDuties } from "./leader-duties.js";
import { SliceTimer } from "./pause/slice-timer.js";
import type { EntryBatcher } from "./proposals/entry-batcher.js";
import { stopped } from "./restoring.js";
import type { SkippedCommands } from "./skipping/skipped-commands.js";
import type { PostponedGrants } from "./waits/postponed-grants.js";

export class Entries {
  readonly #core: ReplicaCore;
  readonly #batcher: EntryBatcher;
  readonly #leader: LeaderDuties;
  readonly #skipped: SkippedCommands;
  readonly #fatal: (failure: LogFailure) => void;
  readonly #timer: SliceTimer;
  readonly #applier: Applier;
  readonly #budget: TimeBudget;
  /** The work done by the entries applied in this iteration. See `src/state/work.ts`. */
  #work = 0;
  applied = 0;

  constructor(
    { core, batcher, leader }: Assembly,
    grants: PostponedGrants,
    skipped: SkippedCommands,
    fatal: (failure: LogFailure) => void,
  ) {
    this.#core = core;
    this.#batcher = batcher;
    this.#leader = leader;
    this.#skipped = skipped;
    this.#fatal = fatal;
    this.#timer = new SliceTimer(core.time, core.limits);
    this.#applier = new Applier(core, leader, grants, this.#timer);
    this.#budget = core.time.budget("entries");
  }

  /** Whether further entries must wait for the log's next pass. */
  get isBusy(): boolean {
    return this.#work >= ENTRY_WORK || this.#budget.isSpent;
  }

  turnEnded(): void {
    this.#work = 0;
    this.#budget.renew();
  }

  committed(index: LogIndex, term: Term, payload: Uint8Array): void {
    assert(!this.#core.gate.isClosed, "the gate opens before the next entry");
    this.applied++;
    // The log calls `turnEnded` after the entries of an iteration, which flushes the outbox.
    this.#core.outbox.expectFlush();
    this.#batcher.committed(index);
    this.#batcher.entryOf(term);
    this.#core.proposals.entryOf(term);
    this.#budget.start();
    this.#skipped.applying(index);
    const stop = this.#slice(index, payload);
    if (stop !== null) this.#fatal(stopped(stop));
    if (payload.length > 0) this.#work += this.#core.machine.workOfEntry;
  }

  resume(): void {
    this.#slice(0, null);
  }

  /** Begins the entry, or resumes the paused entry if `payload` is null. */
  #slice(index: number, payload: Uint8Array | null): StateStop | null {
    const { machine, gate, outbox, life, clusterTime } = this.#core;
    const posted = outbox.posted;
    // A starting node pauses too, because the majority may need its heartbeats and votes.
    this.#timer.begin(life.phase !== "stopping");
    const stop = this.#apply(index, payload);
    clusterTime.applied(machine.clusterTimeMs);
    // A deadline can cause a grant in an entry that has no command whose answer would reset this.
    if (!machine.isPaused) this.#core.justGranted = "";
    else if (!gate.isClosed) {
      gate.close();
      this.#leader.leaseClock.pause();
    }
    // The entry may still crash the node and then be skipped, so no client may learn of it yet.
    if (gate.isClosed) outbox.withhold(posted);
    return stop;
  }

  #apply(index: number, payload: Uint8Array | null): StateStop | null {
    const { machine } = this.#core;
    try {
      if (payload !== null) return machine.apply(index, payload, this.#applier);
      machine.resume();
      return null;
    } catch (error) {
      if (error instanceof CommandFailure) this.#skipped.failed(error.id);
      throw error;
    }
  }

  /** Runs at the end of the log's pass while the gate is closed. */
  sliceEnded(): void {
    const { machine, keepAlives, outbox, gate, time } = this.#core;
    if (machine.isPaused) {
      // The pass that began this entry may have applied a break that keep-alives are waiting for.
      this.#leader.keepAlives.applied();
      keepAlives.tick(time.nowMs());
      outbox.flush();
      return;
    }
    this.#leader.leaseClock.resume();
    outbox.release();
    gate.open();
  }

  /** The flush phases while the gate is closed. */
  flushKeepAlives(): void {
    this.#core.keepAlives.flush();
    // A renewal must not overtake a break whose deadline has already been fixed.
    if (!this.#batcher.holdsBreak) this.#leader.keepAlives.flush();
    this.#core.outbox.flush();
  }
}
