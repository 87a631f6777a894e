/**
 * Temporary data about the log entry that is being applied. This data is not part of the replicated
 * state.
 */

import type { LockQueue } from "../core/lock/lock-queue.js";
import type { WorkQueue } from "../features/queues/work-queue.js";
import { NOBODY } from "./caller.js";
import { type Refusal, refuse } from "./command/result.js";
import { SINCE } from "./formats.js";
import { type MachineOutput, SILENT } from "./output.js";
import { FREE_WORK, MAX_WORK } from "./work.js";

/** Creates the refusal that a command receives when its log entry has used up the work budget. */
export const overBudget = (): Refusal => refuse("STATE_FULL", { work: MAX_WORK });

export class ApplyContext {
  /**
   * The format in which the entry was written. The format decides which rules apply to the entry's
   * commands.
   */
  format = 0;
  out: MachineOutput = SILENT;
  /** The wall-clock time of the preceding entry. */
  previousWallMs = 0;
  /** The user who sent the current command. */
  user = NOBODY.user;
  /** The prefix of the namespace that the current command carries, or "". */
  namespace = "";
  /**
   * The number of queued requests that deadlock detection has examined in this entry
   * (`lock/deadlock.ts`).
   */
  examinedForDeadlocks = 0;
  /** The position of the next change within the current write. */
  sub = 0;
  /** Lock queues that may have a request to grant when the command finishes. */
  readonly touched: LockQueue[] = [];
  /** Work queues that may have claimable items when the command finishes. */
  readonly queuesToWake = new Set<WorkQueue>();
  /** Private leases whose key this command has deleted or moved to another lease. */
  readonly detachedPrivateLeases: string[] = [];
  /** The leases whose keys a cascade is removing. A leader must not renew them between slices. */
  readonly endingLeases = new Set<string>();
  /**
   * The number of keys that were deleted in cascades, either by the current command or by the
   * deadline handling that precedes the commands.
   */
  cascadeSize = 0;
  /**
   * The sum of the earlier values of `cascadeSize` in this log entry, up to the start of the
   * current command.
   */
  earlierCascadeSize = 0;
  /** The size up to which the state may grow in this entry, even if that exceeds its limit. */
  allowedStateBytes = 0;
  #work = 0;
  #workBefore = 0;

  begin(format: number, out: MachineOutput): void {
    this.format = format;
    this.out = out;
    this.examinedForDeadlocks = 0;
    this.cascadeSize = 0;
    this.earlierCascadeSize = 0;
    this.#work = 0;
    this.#workBefore = 0;
  }

  /**
   * Starts the next command. If the entry is still within its work budget at this point, the
   * command is allowed to complete.
   */
  beginCommand(user: number, namespace: string): void {
    this.user = user;
    this.namespace = namespace;
    this.earlierCascadeSize += this.cascadeSize;
    this.cascadeSize = 0;
    this.#workBefore = this.#work;
  }

  end(): void {
    this.out = SILENT;
    this.allowedStateBytes = 0;
  }

  get work(): number {
    return this.#work;
  }

  /** Whether the entry has used up its budget. Entries before format 3 have no budget. */
  get isSpent(): boolean {
    return this.#work >= MAX_WORK && this.format >= SINCE.workBudget;
  }

  /**
   * Whether the current command will be rejected if it needs more work than `FREE_WORK`. Before
   * format 5, such a command was rejected only after it had been planned in full.
   */
  get allowsOnlyFreeWork(): boolean {
    return this.#workBefore >= MAX_WORK && this.format >= SINCE.rejectedWork;
  }

  /**
   * Counts work that was done without changing the state. Before format 5, such work was not
   * counted.
   */
  waste(work: number): void {
    if (this.format >= SINCE.rejectedWork && work > FREE_WORK) this.#work += work;
  }

  /** Counts work that must be done even if the budget is used up. */
  spend(work: number): void {
    this.#work += work;
  }

  /**
   * Counts work for the current command. Returns a refusal instead if earlier commands used up the
   * entry's budget and the current command needs more than `FREE_WORK` in total.
   */
  take(work: number): Refusal | null {
    this.#work += work;
    const own = this.#work - this.#workBefore;
    const isRefused =
      this.format >= SINCE.workBudget && this.#workBefore >= MAX_WORK && own > FREE_WORK;
    if (!isRefused) return null;
    this.#work -= work;
    return overBudget();
  }
}
