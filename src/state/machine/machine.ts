/**
 * The state machine applies log entries. The feature folders implement the commands. This file
 * defines the order of execution and the steps around each command. Deduplication and the
 * permission check run before the command, and waiters are granted after the command.
 *
 * A large command can be applied in slices (`steps.ts`). In between, the state is half applied, and
 * every member that could reveal such a state fails an assertion until `resume` has finished the
 * entry.
 */

import { assert } from "../../base/assert.js";
import type { Bytes } from "../../base/ports.js";
import type { Access } from "../core/access/access.js";
import { withoutHiddenLocks } from "../core/access/shown-deadlock.js";
import { admitUpTo } from "../core/budget/admitted.js";
import type { TxnCommand } from "../core/kv/command-types.js";
import type { RangeResult } from "../core/kv/declarations.js";
import type { KeyspaceView } from "../core/kv/keyspace-stream.js";
import { KeyspaceStream } from "../core/kv/keyspace-stream.js";
import { checkPast, type MarkedQuery, readRange } from "../core/kv/range.js";
import { readTxn } from "../core/kv/txn.js";
import { updateRanking } from "../features/jobs/run-history/ranking.js";
import { trimAfterCommand } from "../features/jobs/run-history/trim.js";
import { checkBoundary, targetsOf } from "../features/namespaces/boundary.js";
import { listIfHeld } from "../features/queues/sequences/restored.js";
import { flushWakeUps } from "../features/queues/transition.js";
import type { Caller, Command } from "../kernel/command/command.js";
import { ENTRY_FORMAT } from "../kernel/command/number.js";
import {
  type CommandResult,
  type Refusal,
  refuse,
  type TxnResult,
} from "../kernel/command/result.js";
import { SINCE } from "../kernel/formats.js";
import { STATE_LIMITS, type StateLimits } from "../kernel/limits.js";
import type { MachineOutput, StateStop } from "../kernel/output.js";
import { StateDigest } from "../kernel/snapshot/digest.js";
import { type InSteps, inSteps, type Steps } from "../kernel/steps.js";
import { EntryReader } from "./command/entry.js";
import { checkPermission, execute } from "./command/table.js";
import { type StateCounters, stateCounters } from "./counters.js";
import { processDeadlines } from "./due.js";
import { MachineState, type ObservedState } from "./observed-state.js";
import type { ReadonlyState } from "./replicated-state.js";
import { Responses } from "./responses.js";
import { forgetEnded, forgetExcess, forgetSequenceKeys, hasExcess } from "./retention.js";
import { settle, settleInSteps } from "./settle.js";
import { Skipping, skip } from "./skipping.js";
import type { StateView } from "./snapshot/stream.js";
import { SnapshotStream } from "./snapshot/stream.js";
import { CLUSTER_ID } from "./system/cluster-id.js";
import { performJump } from "./system/jump.js";

const MAX_CLUSTER_TIME_MS = 2 ** 52;

export class StateMachine {
  readonly #bytes: Bytes;
  readonly #state: MachineState;
  readonly #entry: EntryReader;
  readonly #skipping: Skipping;
  readonly #responses: Responses;
  #stop: StateStop | null = null;
  /** The remaining steps of the current command, or of the work before the first command. */
  #steps: Steps | null = null;
  #isHalfApplied = false;
  #indexBefore = 0;
  #revisionBefore = 0;
  /** The sizes of the history of runs before the current command. */
  #recordsBefore = 0;
  #unusedBefore = 0;

  /** Creates an empty state with these limits, or wraps a `state` that the loader has built. */
  constructor(bytes: Bytes, limits: StateLimits = STATE_LIMITS, state?: MachineState) {
    this.#bytes = bytes;
    const held = state ?? new MachineState(bytes, limits);
    this.#state = held;
    this.#entry = new EntryReader(bytes);
    this.#skipping = new Skipping(() => this.#entry.frame);
    this.#responses = new Responses(held, this.#entry);
  }

  /**
   * The read-only state, which is passed to every read function. Reads see exactly the entries that
   * have been applied so far.
   */
  get state(): ObservedState {
    return this.#whole();
  }
  get appliedIndex(): number {
    return this.#whole().appliedIndex;
  }
  /** The current revision. It is 1 if nothing was ever written. */
  get revision(): number {
    return this.#whole().revision;
  }

  /** Whether an entry is half applied. Only `resume` may then change the state. */
  get isHalfApplied(): boolean {
    return this.#isHalfApplied;
  }
  /** Like `appliedIndex`, but a half-applied entry does not count. */
  get finishedIndex(): number {
    return this.#isHalfApplied ? this.#indexBefore : this.#state.appliedIndex;
  }
  /** Like `revision`, but a half-applied entry does not count. */
  get finishedRevision(): number {
    return this.#isHalfApplied ? this.#revisionBefore : this.#state.revision;
  }
  /**
   * The state, even if an entry is half applied. Keys and leases that the entry removes may or may
   * not still exist, and the indexes may disagree about them. Use it only for permissions,
   * keep-alives and estimates, which must not wait.
   */
  get possiblyHalfApplied(): ReadonlyState {
    return this.#state;
  }

  /**
   * Whether the half-applied entry has begun to end the lease. Some of its locks may be gone
   * already.
   */
  isLeaseEnding(lease: string): boolean {
    return this.#isHalfApplied && this.#state.applying.endingLeases.has(lease);
  }

  /**
   * Frees the state, to make room for a snapshot's state. From then on, the machine looks as if an
   * entry had deleted everything except the leases and the permissions, and were half applied
   * forever. The tables are replaced in place, because many objects refer to the machine.
   */
  discard(): void {
    const state = this.#whole();
    this.#indexBefore = state.appliedIndex;
    this.#revisionBefore = state.revision;
    this.#isHalfApplied = true;
    const { leases, access, restore, skipped } = state;
    // The bundles also enumerate private fields. The only such field is a cache.
    const empty = Object.entries(new MachineState(this.#bytes, state.limits));
    const tables = Object.fromEntries(empty.filter(([, value]) => typeof value === "object"));
    Object.assign(state, tables, { leases, access, restore, skipped });
  }

  #whole(): MachineState {
    assert(!this.#isHalfApplied, "a half-applied state is not read");
    return this.#state;
  }

  get clusterTimeMs(): number {
    return this.#state.clusterTimeMs;
  }
  get wallTimeMs(): number {
    return this.#state.wallTimeMs;
  }
  /** The first revision whose changes are all still in the history. */
  get oldestRevision(): number {
    return this.#whole().history.oldestRevision;
  }
  /** The newest log entry format applied so far. Every member can read it. */
  get entryFormat(): number {
    return this.#state.entryFormat;
  }
  get limits(): StateLimits {
    return this.#state.limits;
  }

  /**
   * Applies one committed entry. An empty payload only advances the index. If this program cannot
   * apply the entry, the method changes nothing and returns a `StateStop`. Every later call then
   * returns the same `StateStop`. If `out` ends a slice, `payload` must stay unchanged until
   * the entry is finished.
   *
   * @throws CommandFailure if applying the entry hits a bug
   */
  apply(index: number, payload: Uint8Array, out: MachineOutput): StateStop | null {
    if (this.#stop !== null) return this.#stop;
    const state = this.#whole();
    const entry = this.#entry;
    assert(index > state.appliedIndex, "entries are applied in order");
    const readable = payload.length > 0 && entry.open(payload);
    if (readable && entry.format > ENTRY_FORMAT) {
      const message = `entry ${index} has format ${entry.format}; this program reads up to ${ENTRY_FORMAT}: start a newer version of it`;
      this.#stop = { code: "STATE_FORMAT_TOO_NEW", message };
      return this.#stop;
    }
    this.#indexBefore = state.appliedIndex;
    this.#revisionBefore = state.revision;
    state.appliedIndex = index;
    if (!readable) return null;
    state.applying.begin(entry.format, out);
    const admittedBytes =
      state.entryFormat < SINCE.reserve ? Number.POSITIVE_INFINITY : state.admittedBytes;
    if (entry.format > state.entryFormat) state.upgrade(entry.format);
    if (admittedBytes > 0) admitUpTo(state, admittedBytes);
    this.#moveTime(entry.clusterTimeMs, entry.wallTimeMs);
    if (state.pendingJump !== null) performJump(state, state.pendingJump);
    this.#skipping.begin(index, state);
    this.#proceed(true);
    return null;
  }

  /**
   * Continues a half-applied entry, whose next slice may not be the last.
   *
   * @throws CommandFailure if applying the entry hits a bug
   */
  resume(): void {
    assert(this.#isHalfApplied, "only a half-applied entry is resumed");
    this.#isHalfApplied = false;
    this.#proceed(false);
  }

  /** @throws CommandFailure after any error, which may leave the state partly modified */
  #proceed(isStart: boolean): void {
    const state = this.#state;
    const entry = this.#entry;
    const skipping = this.#skipping;
    try {
      if (isStart) this.#steps = this.#beforeCommands();
      for (;;) {
        if (this.#steps !== null) this.#takeSteps(this.#steps);
        if (this.#isHalfApplied) return;
        if (!entry.nextFrame()) break;
        if (!skipping.next(state)) continue;
        entry.read();
        this.#applyOne();
      }
      updateRanking(state);
    } catch (error) {
      throw skipping.failure(entry.command?.kind ?? "a command", error);
    }
    state.applying.end();
  }

  #takeSteps(steps: Steps): void {
    const { out } = this.#state.applying;
    while (steps.next().done !== true) {
      this.#isHalfApplied = out.shouldEndSlice?.() === true;
      if (this.#isHalfApplied) return;
    }
    this.#steps = null;
  }

  *#beforeCommands(): Steps {
    const state = this.#state;
    const { clusterTimeMs: now, postponed, limits } = state;
    if (now >= postponed.forgettingMs) {
      if (hasExcess(state)) yield* forgetExcess(state);
      forgetEnded(state);
      forgetSequenceKeys(state);
      state.dedup.expire(now, limits, this.#responses.isLive, state.applying.format);
    }
    if (now >= postponed.deadlinesMs) yield* processDeadlines(state);
    flushWakeUps(state);
  }

  #moveTime(clusterTimeMs: number, wallTimeMs: number): void {
    const state = this.#state;
    // Cap the time, because larger values would make deadline arithmetic inexact. No real clock
    // reaches the cap.
    const timeMs = Math.min(clusterTimeMs, MAX_CLUSTER_TIME_MS);
    if (timeMs > state.clusterTimeMs) state.clusterTimeMs = timeMs;
    state.applying.previousWallMs = state.wallTimeMs;
    state.wallTimeMs = wallTimeMs;
  }

  #applyOne(): void {
    const { originBoot, originNumber, command, problem } = this.#entry;
    if (command === null) {
      if (problem === "") return;
      const details = { parameter: "command", problem };
      this.#state.applying.out.answer(
        originBoot,
        originNumber,
        refuse("INVALID_PARAMETER", details),
      );
      return;
    }
    const stored = this.#responses.storedResult();
    if (stored !== null) {
      this.#state.applying.out.answer(
        originBoot,
        originNumber,
        this.#responses.currentResult(stored),
        true,
      );
      return;
    }
    const result = this.#execute(command);
    if (result.kind === "steps") this.#steps = this.#answerAfter(command, result.steps);
    else this.#responses.answer(command, result);
  }

  *#answerAfter(command: Command, steps: Steps<CommandResult>): Steps {
    this.#responses.answer(command, yield* steps);
  }

  #execute(command: Command): CommandResult | InSteps {
    const state = this.#state;
    if (this.#skipping.isRefused) return skip(state, command);
    const before = state.revision;
    const { callerUser, namespace } = this.#entry;
    state.applying.beginCommand(callerUser, namespace);
    const caller = state.access.mode === "on" ? this.#entry.caller : null;
    const refused = caller === null ? null : checkPermission(state, caller, command);
    if (refused !== null) return refused;
    const repeated = this.#responses.refusalOfRetry();
    if (repeated !== null) return repeated;
    const outside =
      namespace === "" ? null : checkBoundary(state, namespace, targetsOf(command, namespace));
    if (outside !== null) return outside;
    this.#recordsBefore = state.runLedger.bytes;
    this.#unusedBefore = state.runLedger.unusedBytes;
    const result = execute(state, command);
    if (result.kind === "steps") return inSteps(this.#settled(result.steps, before, caller));
    settle(state, before);
    return this.#finished(result, caller);
  }

  *#settled(
    steps: Steps<CommandResult>,
    before: number,
    caller: Caller | null,
  ): Steps<CommandResult> {
    const state = this.#state;
    const result = yield* steps;
    yield* settleInSteps(state, before);
    return this.#finished(result, caller);
  }

  #finished(result: CommandResult, caller: Caller | null): CommandResult {
    if (result.kind === "refused") listIfHeld(this.#state, result);
    trimAfterCommand(this.#state, this.#recordsBefore, this.#unusedBefore);
    flushWakeUps(this.#state);
    return caller === null ? result : withoutHiddenLocks(this.#state, caller, result);
  }

  /** Makes `apply` skip these commands from now on. The ids come from `CommandFailure`. */
  skip(ids: readonly string[]): void {
    this.#skipping.add(ids);
  }

  /** The last `MAX_SKIPPED` commands that were skipped, in log order. */
  get skipped(): readonly string[] {
    return this.#state.skipped;
  }

  /**
   * Whether the leader must wait before it expires this lease. The leader waits if an earlier
   * command to expire the lease was skipped, because a new attempt would probably crash the nodes
   * again.
   */
  isExpiryPostponed(lease: string): boolean {
    const { clusterTimeMs, postponed } = this.#state;
    return clusterTimeMs < postponed.expiryMs && postponed.leases.has(lease);
  }

  /**
   * Whether the leader must wait before it changes the replicated limits. The leader waits if an
   * earlier command to change the limits was skipped, because a new attempt would probably crash
   * the nodes again.
   */
  get areLimitsPostponed(): boolean {
    const { clusterTimeMs, postponed } = this.#state;
    return clusterTimeMs < postponed.limitsMs;
  }

  /**
   * The work of the last entry (see `work.ts`). Ordinary writes and lock commands count as 0 work.
   */
  get workOfEntry(): number {
    return this.#state.applying.work;
  }

  /** Users, roles and tokens. Callers must not modify them. */
  get access(): Access {
    return this.#state.access;
  }

  /**
   * Reads a range of keys. Most reads are plain functions, but `range` and `readTxn` are methods,
   * so that the simulator can intercept them and account for their CPU time.
   */
  range(query: MarkedQuery): RangeResult | Refusal {
    return readRange(this.#whole(), query);
  }

  /** Evaluates a transaction that has no writes in any branch, as if it were applied. */
  readTxn(command: TxnCommand): TxnResult | Refusal {
    return readTxn(this.#whole(), command);
  }

  /**
   * The time that remains of the quiet time after a restore. Nothing is granted during the quiet
   * time.
   */
  get quietForMs(): number {
    const { quietTime, clusterTimeMs } = this.#state;
    return Math.max(0, quietTime.untilMs - clusterTimeMs);
  }

  /** Whether the state was restored, and its revision will jump with the next entry. */
  get awaitsJump(): boolean {
    return this.#state.pendingJump !== null;
  }

  /** Whether the cluster has written no entry yet. */
  get isEmpty(): boolean {
    return this.#state.isEmpty;
  }

  /** Whether a later entry decides the cluster's ID. See `system/cluster-id.ts`. */
  get awaitsClusterId(): boolean {
    return this.isEmpty || this.#state.clusterId === CLUSTER_ID.pending;
  }

  /**
   * Captures a snapshot in O(1) time. The snapshot can be streamed while further entries are
   * applied.
   */
  snapshot(): StateView {
    return new SnapshotStream(this.#bytes, this.#whole());
  }

  /** Like `snapshot`, but contains only the keys, as of a revision that is still readable. */
  keyspace(revision: number): KeyspaceView | Refusal {
    const gone = checkPast(this.#whole(), revision);
    return gone ?? new KeyspaceStream(this.#bytes, this.#state, revision);
  }

  /**
   * Returns a hash of the snapshot bytes, as 16 hex digits. Takes time proportional to the size of
   * the state.
   */
  hash(): string {
    const digest = new StateDigest();
    const view = this.snapshot();
    for (let part = view.next(65_536); part !== null; part = view.next(65_536)) digest.add(part);
    return digest.toString();
  }

  /** The sizes include the effects of a half-applied entry so far. */
  counters(): StateCounters {
    return stateCounters(this.#state);
  }
}
