/**
 * Recovers from a committed command that throws when it is applied. All nodes apply the same log,
 * so all of them would crash, and would crash again on every restart. To allow recovery, the error
 * identifies the command, and operators can make every member skip exactly that command:
 *
 *     entry 70 has three commands, and the second throws on n1, n2 and n3
 *     each node exits with "70.2.5f3a9c01" (entry, position, checksum of the command)
 *     restarted with that id, each node rejects the second command and applies the other two
 *
 * The list of skipped commands is part of the state. Members compare their lists (see
 * `src/replica/host/skipping/`), and snapshots carry the list to members that never saw the entry.
 */

import { postponeJobs } from "../features/jobs/due.js";
import { postponePlans } from "../features/partitions/assign.js";
import type { Command } from "../kernel/command/command.js";
import { type Refusal, refuse } from "../kernel/command/result.js";
import { SINCE } from "../kernel/formats.js";
import { StateDigest } from "../kernel/snapshot/digest.js";
import type { ReplicatedState } from "./replicated-state.js";
import { CLUSTER_ID } from "./system/cluster-id.js";

/**
 * The error that is thrown when applying a command fails. The state may be partly modified, so the
 * process must exit.
 */
export class CommandFailure extends Error {
  override readonly name = "CommandFailure";
  /** The log entry's index. */
  readonly index: number;
  /**
   * The kind of the command. If the failure occurred outside a command, a description of the step
   * that failed.
   */
  readonly kind: string;
  /** The id to pass to `StateMachine.skip`. */
  readonly id: string;

  constructor(index: number, kind: string, id: string, cause: unknown) {
    super(`entry ${index}: ${kind} cannot be applied: ${String(cause)}`, { cause });
    this.index = index;
    this.kind = kind;
    this.id = id;
  }
}

/**
 * The id suffix for a command that throws even when skipped. Such a command is ignored entirely.
 */
const UNRECORDED = ".unrecorded";
const ID_FORM = /^([1-9][0-9]{0,15})\.([0-9]{1,6})\.[0-9a-f]{8}(\.unrecorded)?$/;
/** The number of most recent skips that are remembered. In practice, skips are years apart. */
export const MAX_SKIPPED = 1_000;
/**
 * How long automatic work is postponed after it was skipped. The cluster issues some commands
 * itself, such as lease expiries. Without a delay, the cluster would issue a skipped command again
 * immediately and crash again. The delay gives an operator time to remove the cause.
 */
const POSTPONED_MS = 3_600_000;

/**
 * The cluster times until which each kind of automatic work is postponed. The object is immutable
 * and part of the replicated state.
 */
export interface Postponed {
  /** Postpones the processing of deadlines. */
  readonly deadlinesMs: number;
  /** Postpones the removal of data whose retention period has passed. */
  readonly forgettingMs: number;
  /** Postpones the expiry of `leases`. */
  readonly expiryMs: number;
  readonly leases: ReadonlySet<string>;
  /** Postpones changes to the replicated limits. */
  readonly limitsMs: number;
}

export const NOTHING_POSTPONED: Postponed = {
  deadlinesMs: 0,
  forgettingMs: 0,
  expiryMs: 0,
  leases: new Set(),
  limitsMs: 0,
};

/** Returns the log index in a skip id, or null if the id is malformed. */
export function entryOfSkipped(id: string): number | null {
  const found = ID_FORM.exec(id);
  return found === null ? null : Number(found[1]);
}

/**
 * Returns a skip id without the `UNRECORDED` suffix, which marks a command that throws even when it
 * is skipped.
 */
export const withoutSkipSuffix = (id: string): string =>
  id.endsWith(UNRECORDED) ? id.slice(0, -UNRECORDED.length) : id;

/** The result of a command that is skipped. */
export function skip(state: ReplicatedState, command: Command): Refusal {
  if (command.kind === "lease.expire") postponeExpiry(state, command.leases);
  if (command.kind === "job.due" && state.applying.format >= SINCE.postponedJobs)
    postponeJobs(state, command, POSTPONED_MS);
  if (command.kind === "partition.assign") postponePlans(state, command.name, POSTPONED_MS);
  if (command.kind === "system.configure")
    state.postponed = { ...state.postponed, limitsMs: state.clusterTimeMs + POSTPONED_MS };
  // Nothing is served without an ID, so the cluster falls back to the derived ID.
  if (command.kind === "system.identify" && state.clusterId === CLUSTER_ID.pending)
    state.clusterId = CLUSTER_ID.derived;
  return refuse("INVALID_PARAMETER", {
    parameter: "command",
    problem: "it stopped the members of the cluster, and an operator had them skip it",
  });
}

function postponeExpiry(state: ReplicatedState, leases: readonly string[]): void {
  const { clusterTimeMs, postponed } = state;
  const before = postponed.expiryMs > clusterTimeMs ? postponed.leases : [];
  const expiryMs = clusterTimeMs + POSTPONED_MS;
  state.postponed = { ...postponed, expiryMs, leases: new Set([...before, ...leases]) };
}

/** Tracks the position within the current entry, and decides which commands are skipped. */
export class Skipping {
  readonly #bytesOf: () => Uint8Array;
  readonly #byEntry = new Map<number, Set<string>>();
  #ids: ReadonlySet<string> | null = null;
  #index = 0;
  /** Position 0 is the work that an entry does before its first command. */
  #position = 0;
  /** Whether the current command is rejected instead of executed. */
  isRefused = false;

  /** `bytesOf` returns the current command's bytes, or the whole entry at position 0. */
  constructor(bytesOf: () => Uint8Array) {
    this.#bytesOf = bytesOf;
  }

  add(ids: readonly string[]): void {
    for (const id of ids) {
      const index = entryOfSkipped(id);
      if (index === null) continue;
      const known = this.#byEntry.get(index);
      if (known === undefined) this.#byEntry.set(index, new Set([id]));
      else known.add(id);
    }
  }

  /** Called at the start of each entry. */
  begin(index: number, state: ReplicatedState): void {
    this.#index = index;
    this.#position = 0;
    this.isRefused = false;
    this.#ids = this.#byEntry.size === 0 ? null : (this.#byEntry.get(index) ?? null);
    if (this.#ids === null) return;
    const id = this.#id();
    const untilMs = state.clusterTimeMs + POSTPONED_MS;
    const isUnrecorded = this.#ids.has(id + UNRECORDED);
    this.isRefused = this.#ids.has(id);
    if (isUnrecorded) {
      note(state, id + UNRECORDED);
      state.postponed = { ...state.postponed, deadlinesMs: untilMs, forgettingMs: untilMs };
    } else if (this.isRefused) {
      note(state, id);
      state.postponed = { ...state.postponed, deadlinesMs: untilMs };
    }
  }

  /** Moves to the next command. Returns false if the command must be ignored entirely. */
  next(state: ReplicatedState): boolean {
    this.#position++;
    if (this.#ids === null) return true;
    const id = this.#id();
    const isUnrecorded = this.#ids.has(id + UNRECORDED);
    this.isRefused = this.#ids.has(id);
    if (isUnrecorded) note(state, id + UNRECORDED);
    else if (this.isRefused) note(state, id);
    return !isUnrecorded;
  }

  /** Wraps an error that the current step threw. */
  failure(kind: string, cause: unknown): CommandFailure {
    const id = this.#id() + (this.isRefused ? UNRECORDED : "");
    const what = this.#position === 0 ? "what is due" : kind;
    return new CommandFailure(this.#index, what, id, cause);
  }

  #id(): string {
    const digest = new StateDigest();
    digest.add(this.#bytesOf());
    return `${this.#index}.${this.#position}.${digest.toString().slice(0, 8)}`;
  }
}

/**
 * Records a skip, and raises the state's entry format. Older programs cannot skip commands, so
 * their state would diverge. Later entries are written in the raised format, which older programs
 * cannot read, so those programs stop instead.
 */
function note(state: ReplicatedState, id: string): void {
  if (state.entryFormat < SINCE.skippedCommands) state.upgrade(SINCE.skippedCommands);
  state.skipped = [...state.skipped, id].slice(-MAX_SKIPPED);
}
