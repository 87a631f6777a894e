/**
 * The way out when applying a committed command throws. All nodes apply the same log, so all would
 * end, and end again at each start. The error therefore names the command, and operators can have
 * every member skip exactly that one:
 *
 *     entry 70 has three commands, and the second throws on n1, n2 and n3
 *     each ends with "70.2.5f3a9c01": entry, position, checksum of the command
 *     started with that id, each refuses the second command, and applies the other two
 *
 * What was skipped is part of the state: members compare it (`src/replica/skipping/`),
 * and a snapshot brings it to those that never saw the entry.
 */
import type { Command } from "./command/command.js";
import { type Refusal, refuse } from "./command/result.js";
import type { ReplicatedState } from "./replicated-state.js";
import { StateDigest } from "./snapshot/digest.js";

/** Applying a command has thrown. The state may be half changed: the process must end at once. */
export class CommandFailure extends Error {
  override readonly name = "CommandFailure";
  /** The log entry's index. */
  readonly index: number;
  /** The kind of the command, or what else the entry was doing. */
  readonly kind: string;
  /** What `skip` takes. */
  readonly id: string;

  constructor(index: number, kind: string, id: string, cause: unknown) {
    super(`entry ${index}: ${kind} cannot be applied: ${String(cause)}`, { cause });
    this.index = index;
    this.kind = kind;
    this.id = id;
  }
}

/** Of an id, after something that throws although it is skipped: nothing at all is done with it. */
const UNRECORDED = ".unrecorded";
const ID_FORM = /^([1-9][0-9]{0,15})\.([0-9]{1,6})\.[0-9a-f]{8}(\.unrecorded)?$/;
const SINCE_FORMAT = 4;
/** So many are remembered, the newest: operators skip one in years. */
export const MAX_SKIPPED = 1_000;
/**
 * What the cluster does by itself would be tried again at once, and throw again. So it waits for so
 * long: the time to remove what it belongs to.
 */
const POSTPONED_MS = 3_600_000;

/** What must wait, until which cluster time; usually nothing. Part of the state. Immutable. */
export interface Postponed {
  /** To end what is due. */
  readonly deadlinesMs: number;
  /** To forget what was kept for a time. */
  readonly forgettingMs: number;
  /** To expire these leases. */
  readonly expiryMs: number;
  readonly leases: ReadonlySet<string>;
  /** To change the replicated limits. */
  readonly limitsMs: number;
}

export const NOTHING_POSTPONED: Postponed = {
  deadlinesMs: 0,
  forgettingMs: 0,
  expiryMs: 0,
  leases: new Set(),
  limitsMs: 0,
};

/** The log entry that an id names; null: it is no id. */
export function entryOfSkipped(id: string): number | null {
  const found = ID_FORM.exec(id);
  return found === null ? null : Number(found[1]);
}

/** Removes the suffix of a command that throws even when it is skipped. */
export const withoutSkipSuffix = (id: string): string =>
  id.endsWith(UNRECORDED) ? id.slice(0, -UNRECORDED.length) : id;

/** The result of a command that is skipped. */
export function skip(state: ReplicatedState, command: Command): Refusal {
  if (command.kind === "lease.expire") postponeExpiry(state, command.leases);
  if (command.kind === "system.configure")
    state.postponed = { ...state.postponed, limitsMs: state.clusterTimeMs + POSTPONED_MS };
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

/** Follows the commands of one entry after the other, and knows which are to be skipped. */
export class Skipping {
  readonly #bytesOf: () => Uint8Array;
  readonly #byEntry = new Map<number, Set<string>>();
  #ids: ReadonlySet<string> | null = null;
  #index = 0;
  /** 0: what the entry does before its first command. */
  #position = 0;
  /** The present command is refused instead of executed. */
  isRefused = false;

  /** `bytesOf`: of the present command, or at position 0 of the entry. */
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

  /** An entry begins. */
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

  /** The next command of the entry begins. Returns whether anything is to be done with it. */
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

  /** The error to be thrown for what was thrown by the present step. */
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

/** Programs that cannot skip a command stop at the next entry, since their state differs. */
function note(state: ReplicatedState, id: string): void {
  if (state.entryFormat < SINCE_FORMAT) state.upgrade(SINCE_FORMAT);
  state.skipped = [...state.skipped, id].slice(-MAX_SKIPPED);
}
