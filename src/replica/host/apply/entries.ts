/**
 * Applies committed entries to the state machine. If a large command leaves its entry half applied,
 * this class closes the gate, serves keep-alives between the slices, and opens the gate afterwards.
 */
import { assert } from "../../../base/assert.js";
import type { LogIndex, Term } from "../../../base/ids.js";
import type { TimeBudget } from "../../../base/time-budget.js";
import type { LogFailure } from "../../../log/port/index.js";
import { CommandFailure, ENTRY_WORK, type StateStop } from "../../../state/index.js";
import type { PostponedGrants } from "../../features/locks/postponed-grants.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { SliceTimer } from "../../kernel/gate/slice-timer.js";
import type { EntryBatcher } from "../../kernel/proposals/entry-batcher.js";
import type { LeaderDuties } from "../leader/leader-duties.js";
import type { SkippedCommands } from "../skipping/skipped-commands.js";
import { stopped } from "../snapshots/restoring.js";
import { Applier } from "./applier.js";

/**
 * Other members keep committing at their own pace, so a node with more client load would fall ever
 * further behind. After this long with a backlog, applying therefore gets the share `catchUp`.
 */
const CATCH_UP_AFTER_MS = 250;

interface EntryParts {
  readonly core: ReplicaCore;
  readonly batcher: EntryBatcher;
  readonly leader: LeaderDuties;
  readonly skipped: SkippedCommands;
  readonly fatal: (failure: LogFailure) => void;
  readonly grants: PostponedGrants;
}

export class Entries {
  readonly #parts: EntryParts;
  readonly #timer: SliceTimer;
  readonly #applier: Applier;
  readonly #usualBudget: TimeBudget;
  readonly #catchUpBudget: TimeBudget;
  #budget: TimeBudget;
  /** Since when applying has used up its budget in every iteration. */
  #busySinceMs: number | null = null;
  /** The work done by the entries applied in this iteration. See `src/state/kernel/work.ts`. */
  #work = 0;
  applied = 0;

  constructor(parts: EntryParts) {
    const { core, leader, grants } = parts;
    this.#parts = parts;
    this.#timer = new SliceTimer(core.time, core.limits);
    this.#applier = new Applier(core, leader, grants, this.#timer);
    this.#usualBudget = core.time.budget("entries");
    this.#catchUpBudget = core.time.budget("catchUp");
    this.#budget = this.#usualBudget;
  }

  /** Whether further entries must wait for the log's next pass. */
  get isBusy(): boolean {
    return (this.#budget === this.#usualBudget && this.#work >= ENTRY_WORK) || this.#budget.isSpent;
  }

  turnEnded(): void {
    this.#budget = this.#isFallingBehind() ? this.#catchUpBudget : this.#usualBudget;
    this.#work = 0;
    this.#budget.renew();
  }

  #isFallingBehind(): boolean {
    if (!this.isBusy) {
      this.#busySinceMs = null;
      return false;
    }
    const nowMs = this.#parts.core.time.nowMs();
    this.#busySinceMs ??= nowMs;
    return nowMs - this.#busySinceMs >= CATCH_UP_AFTER_MS;
  }

  committed(index: LogIndex, term: Term, payload: Uint8Array): void {
    const { core, batcher, skipped } = this.#parts;
    assert(!core.gate.isClosed, "the gate opens before the next entry");
    this.applied++;
    core.copies.appliedBytes += payload.length;
    // The log calls `turnEnded` after the entries of an iteration, which flushes the outbox.
    core.outbox.expectFlush();
    batcher.committed(index);
    batcher.entryOf(term);
    core.proposals.entryOf(term);
    this.#budget.start();
    this.#applier.commandBeganMs = core.time.nowMs();
    skipped.applying(index);
    const stop = this.#slice(index, payload);
    if (stop !== null) this.#parts.fatal(stopped(stop));
    if (payload.length > 0) this.#work += core.machine.workOfEntry;
  }

  resume(): void {
    this.#slice(0, null);
  }

  /** Begins the entry, or resumes the half-applied entry if `payload` is null. */
  #slice(index: number, payload: Uint8Array | null): StateStop | null {
    const { core, leader } = this.#parts;
    const { machine, gate, outbox, life, clusterTime } = core;
    const posted = outbox.posted;
    // A starting node ends slices too, because the majority may need its heartbeats and votes.
    this.#timer.begin(life.phase !== "stopping");
    const stop = this.#apply(index, payload);
    clusterTime.applied(machine.clusterTimeMs);
    if (!machine.isHalfApplied) core.fingerprints.applied();
    // A deadline can cause a grant in an entry that has no command whose answer would reset this.
    if (!machine.isHalfApplied) core.justGranted = "";
    else if (!gate.isClosed) {
      gate.close();
      leader.leaseClock.entryInterrupted();
    }
    // The entry may still crash the node and then be skipped, so no client may learn of it yet.
    if (gate.isClosed) outbox.withhold(posted);
    return stop;
  }

  #apply(index: number, payload: Uint8Array | null): StateStop | null {
    const { machine } = this.#parts.core;
    try {
      if (payload !== null) return machine.apply(index, payload, this.#applier);
      machine.resume();
      return null;
    } catch (error) {
      if (error instanceof CommandFailure) this.#parts.skipped.failed(error.id);
      throw error;
    }
  }

  /** Runs at the end of the log's pass while the gate is closed. */
  sliceEnded(): void {
    const { core, leader } = this.#parts;
    const { machine, keepAlives, outbox, gate, time } = core;
    if (machine.isHalfApplied) {
      // No tick runs between slices, so this call ends the keep-alives' wait for a break.
      leader.keepAlives.applied();
      keepAlives.tick(time.nowMs());
      outbox.flushNew();
      return;
    }
    leader.leaseClock.resume();
    outbox.release();
    gate.open();
  }

  /** The flush phases while the gate is closed. */
  flushKeepAlives(): void {
    const { core, leader } = this.#parts;
    core.keepAlives.flush();
    leader.keepAlives.flush();
    core.outbox.flush();
  }
}
