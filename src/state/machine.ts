/**
 * The state machine applies log entries. The feature folders implement the commands. This file
 * defines the order of execution and the steps around each command. Deduplication and the
 * permission check run before the command, and waiters are granted after the command.
 */

import { assert } from "../base/assert.js";
import type { Bytes } from "../base/ports.js";
import type { Access } from "./access/access.js";
import { keysOf } from "./access/request-keys.js";
import { withoutHiddenLocks } from "./access/shown-deadlock.js";
import type { Command, CommandOf } from "./command/command.js";
import { EntryReader } from "./command/entry.js";
import { ENTRY_FORMAT } from "./command/number.js";
import {
  type CommandResult,
  type Refusal,
  refuse,
  requestKeyOf,
  type TxnResult,
} from "./command/result.js";
import { checkPermission, execute } from "./command/table.js";
import { type StateCounters, stateCounters } from "./counters.js";
import { doWhatIsDue } from "./due.js";
import type { RangeQuery, TxnCommand } from "./kv/command-types.js";
import type { RangeResult } from "./kv/declarations.js";
import type { KeyspaceView } from "./kv/keyspace-stream.js";
import { KeyspaceStream } from "./kv/keyspace-stream.js";
import { checkPast, readRange } from "./kv/range.js";
import { isActiveRequest } from "./kv/record.js";
import { readTxn } from "./kv/txn.js";
import { STATE_LIMITS, type StateLimits } from "./limits.js";
import { maxEndedTextBytes } from "./lock/ended.js";
import { requestStatus } from "./lock/grant-status.js";
import { type MachineOutput, requestIdOf, type StateStop } from "./output.js";
import { type ReadonlyState, ReplicatedState } from "./replicated-state.js";
import { updateRanking } from "./run-history/ranking.js";
import { trimAfterCommand } from "./run-history/trim.js";
import { settle } from "./settle.js";
import { Skipping, skip } from "./skipping.js";
import { StateDigest } from "./snapshot/digest.js";
import type { StateView } from "./snapshot/stream.js";
import { SnapshotStream } from "./snapshot/stream.js";
import { performJump } from "./system/jump.js";
import { claimedItems } from "./work-queue/read.js";

const MAX_CLUSTER_TIME_MS = 2 ** 52;

export class StateMachine {
  readonly #bytes: Bytes;
  readonly #state: ReplicatedState;
  readonly #entry: EntryReader;
  readonly #skipping: Skipping;
  readonly #isLive: (result: CommandResult) => boolean;
  #stop: StateStop | null = null;

  /** Creates an empty state with these limits, or wraps a `state` that the loader has built. */
  constructor(bytes: Bytes, limits: StateLimits = STATE_LIMITS, state?: ReplicatedState) {
    this.#bytes = bytes;
    const held = state ?? new ReplicatedState(bytes, limits);
    this.#state = held;
    this.#entry = new EntryReader(bytes);
    this.#skipping = new Skipping(() => this.#entry.frame);
    this.#isLive = result => {
      if (result.kind === "claimed" && result.isOpen === true) return held.leases.has(result.lease);
      if (result.kind === "claimed") return claimedItems(held, result).length > 0;
      const key = requestKeyOf(result);
      return key !== "" && isActiveRequest(held.kv.get(held.movedKey(key)));
    };
  }

  /**
   * The read-only state, which is passed to every read function. Reads see exactly the entries that
   * have been applied so far.
   */
  get state(): ReadonlyState {
    return this.#state;
  }
  get appliedIndex(): number {
    return this.#state.appliedIndex;
  }
  /** The current revision. It is 1 if nothing was ever written. */
  get revision(): number {
    return this.#state.revision;
  }
  get clusterTimeMs(): number {
    return this.#state.clusterTimeMs;
  }
  get wallTimeMs(): number {
    return this.#state.wallTimeMs;
  }
  /** The first revision whose changes are all still in the history. */
  get oldestRevision(): number {
    return this.#state.history.oldestRevision;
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
   * returns the same `StateStop`.
   *
   * @throws CommandFailure if applying the entry hits a bug
   */
  apply(index: number, payload: Uint8Array, out: MachineOutput): StateStop | null {
    if (this.#stop !== null) return this.#stop;
    const state = this.#state;
    const entry = this.#entry;
    assert(index > state.appliedIndex, "entries are applied in order");
    const readable = payload.length > 0 && entry.open(payload);
    if (readable && entry.format > ENTRY_FORMAT) {
      const message = `entry ${index} has format ${entry.format}; this program reads up to ${ENTRY_FORMAT}: start a newer version of it`;
      this.#stop = { code: "STATE_FORMAT_TOO_NEW", message };
      return this.#stop;
    }
    state.appliedIndex = index;
    if (!readable) return null;
    state.applying.begin(entry.format, out);
    if (entry.format > state.entryFormat) state.upgrade(entry.format);
    this.#moveTime(entry.clusterTimeMs, entry.wallTimeMs);
    if (state.pendingJump !== null) performJump(state, state.pendingJump);
    this.#applyAll(index);
    state.applying.end();
    return null;
  }

  /** @throws CommandFailure after any error, which may leave the state partly modified */
  #applyAll(index: number): void {
    const state = this.#state;
    const entry = this.#entry;
    const skipping = this.#skipping;
    skipping.begin(index, state);
    const { clusterTimeMs: now, postponed } = state;
    try {
      if (now >= postponed.forgettingMs) this.#forget();
      if (now >= postponed.deadlinesMs) doWhatIsDue(state);
      while (entry.nextFrame()) {
        if (!skipping.next(state)) continue;
        entry.read();
        this.#applyOne();
      }
      updateRanking(state);
    } catch (error) {
      throw skipping.failure(entry.command?.kind ?? "a command", error);
    }
  }

  #moveTime(clusterTimeMs: number, wallTimeMs: number): void {
    const state = this.#state;
    // Cap the time, because larger values would make deadline arithmetic inexact. No real clock
    // reaches the cap.
    const timeMs = Math.min(clusterTimeMs, MAX_CLUSTER_TIME_MS);
    if (timeMs > state.clusterTimeMs) state.clusterTimeMs = timeMs;
    state.wallTimeMs = wallTimeMs;
  }

  /** Drops ended leases, ended requests and stored responses whose retention period has passed. */
  #forget(): void {
    const state = this.#state;
    const { limits, clusterTimeMs: now } = state;
    state.endedLeases.forget(now - limits.endedLeaseKeptMs, limits.endedLeasesKept);
    this.#forgetRequests(now - limits.endedEntryKeptMs);
    state.dedup.expire(now, limits, this.#isLive, state.applying.format);
  }

  #forgetRequests(beforeMs: number): void {
    const { endedRequests, lockQueues, limits, applying } = this.#state;
    const maxTextBytes = maxEndedTextBytes(limits.maxStateBytes, applying.format);
    for (let ended = endedRequests.first(); ended !== undefined; ended = endedRequests.first()) {
      const fits =
        endedRequests.size <= limits.endedEntriesKept && endedRequests.textBytes <= maxTextBytes;
      if (ended.endedMs > beforeMs && fits) return;
      endedRequests.shift();
      lockQueues.forget(ended);
    }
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
    const result = this.#once(command);
    this.#state.applying.out.answer(originBoot, originNumber, result);
  }

  /**
   * Executes the command, or returns the result of its first execution. Refusals are stored too,
   * because a rejected command must not succeed later. For example, a client receives `STATE_FULL`
   * and gives up. A duplicate of the client's command may arrive through another node when there is
   * space again, and that duplicate must not be executed.
   */
  #once(command: Command): CommandResult {
    const { client, idempotencyKey } = this.#entry;
    if (client !== "") return this.#onceByNumber(command);
    if (idempotencyKey !== "") return this.#onceByKey(command, idempotencyKey);
    return this.#execute(command);
  }

  #onceByNumber(command: Command): CommandResult {
    const state = this.#state;
    const { limits, clusterTimeMs } = state;
    const request = this.#entry;
    const { sessionLease } = request;
    const lease = sessionLease !== "" && state.leases.has(sessionLease) ? sessionLease : "";
    const { dedup } = state;
    const found = dedup.find(request, lease, clusterTimeMs, limits);
    if (found !== null) return this.#presentResult(found);
    const result = markOpen(command, this.#execute(command));
    dedup.keep(request, result, limits, this.#isLive);
    if (isWaitingClaim(command)) this.#reportClaim(command, result, requestIdOf(request));
    return result;
  }

  #onceByKey(command: Command, given: string): CommandResult {
    const { dedup, limits, clusterTimeMs, access } = this.#state;
    const { caller, keyFingerprint: fingerprint } = this.#entry;
    const { own, former } = keysOf(access, caller, given);
    const key = former !== null && dedup.hasKey(former) ? former : own;
    this.#entry.idempotencyKey = key;
    const found = dedup.findKey(this.#entry, clusterTimeMs, limits);
    if (found !== null) return this.#presentResult(found);
    const result = markOpen(command, this.#execute(command));
    if (!isOpenClaim(result)) dedup.keepKey(key, fingerprint, result, clusterTimeMs, limits);
    if (isWaitingClaim(command)) this.#reportClaim(command, result, requestIdOf({ key: given }));
    return result;
  }

  #reportClaim(command: WaitingClaim, result: CommandResult, request: string): void {
    const isOpen = isOpenClaim(result);
    const user = this.#entry.callerUser;
    this.#state.applying.out.claimExecuted({ kind: command.kind, request, user, isOpen });
  }

  /** Refreshes a stored result. A retried acquire receives the current status of its request. */
  #presentResult(first: CommandResult): CommandResult {
    const key = requestKeyOf(first);
    return key === "" ? first : requestStatus(this.#state, key);
  }

  #execute(command: Command): CommandResult {
    const state = this.#state;
    if (this.#skipping.isRefused) return skip(state, command);
    const before = state.revision;
    state.applying.beginCommand(this.#entry.callerUser);
    const caller = state.access.mode === "on" ? this.#entry.caller : null;
    const refused = caller === null ? null : checkPermission(state, caller, command);
    if (refused !== null) return refused;
    const historyBytes = state.runLedger.bytes;
    const result = execute(state, command);
    settle(state, before);
    trimAfterCommand(state, historyBytes);
    return caller === null ? result : withoutHiddenLocks(state, caller, result);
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
  range(query: RangeQuery): RangeResult | Refusal {
    return readRange(this.#state, query);
  }

  /** Evaluates a transaction that has no writes in any branch, as if it were applied. */
  readTxn(command: TxnCommand): TxnResult | Refusal {
    return readTxn(this.#state, command);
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

  /**
   * Captures a snapshot in O(1) time. The snapshot can be streamed while further entries are
   * applied.
   */
  snapshot(): StateView {
    return new SnapshotStream(this.#bytes, this.#state);
  }

  /** Like `snapshot`, but contains only the keys, as of a revision that is still readable. */
  keyspace(revision: number): KeyspaceView | Refusal {
    const gone = checkPast(this.#state, revision);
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

  counters(): StateCounters {
    return stateCounters(this.#state);
  }
}

type WaitingClaim = CommandOf<"queue.claim" | "job.claim">;

const isWaitingClaim = (command: Command): command is WaitingClaim =>
  command.kind === "queue.claim" || command.kind === "job.claim";

const isOpenClaim = (result: CommandResult): boolean =>
  result.kind === "claimed" && result.isOpen === true;

/**
 * Replaces the result of a claim that found no work, if its node will retry the claim under the
 * same request identity. The node keeps waiting only after such a placeholder, because any other
 * empty result is final and every retry would receive it again. The placeholder also reserves room
 * in the client's window, no matter how many other requests the client makes in the meantime.
 */
function markOpen(command: Command, result: CommandResult): CommandResult {
  if (!isWaitingClaim(command) || !command.asksAgain) return result;
  if (result.kind !== "claimed" || result.count > 0) return result;
  const lease = typeof command.lease === "string" ? command.lease : "";
  return { kind: "claimed", token: 0, count: 0, lease, ttlMs: 0, isOpen: true };
}
