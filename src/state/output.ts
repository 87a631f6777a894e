/**
 * The events that `apply` reports, as method calls in order. The objects belong to the state; they
 * never change and may be kept. Implemented by the replica and by tests. Methods may read from the
 * machine, but must not call `apply`.
 */
import type { CommandResult, EndReason } from "./command/result.js";
import type { Blame } from "./lock/ended.js";
import type { Grant } from "./lock/views.js";
import type { Change } from "./watch/change.js";

/** A live lease. Its timer runs on the leader. */
export interface LeaseView {
  readonly id: string;
  readonly ttlMs: number;
  readonly owner: string;
  readonly labels: Readonly<Record<string, string>>;
  /** A private lease: the key of the lock request that it belongs to; else "". */
  readonly belongsTo: string;
  /** The number of the user who made it; 0: nobody that was known. */
  readonly user: number;
}

/** A request left its queue. */
export interface RequestEnd {
  readonly name: string;
  readonly key: string;
  readonly token: number;
  readonly lease: string;
  readonly reason: EndReason;
  /** The revision that removed it. */
  readonly revision: number;
  /** How long it held or waited, in cluster time. */
  readonly heldMs: number;
  /** Who ended it, if another client did. */
  readonly blame?: Blame;
  /** It was broken, since its user has lost the right to it. */
  readonly isDenied?: true;
}

/** A holder was asked to release the lock. */
export interface YieldAsk {
  readonly name: string;
  readonly key: string;
  readonly lease: string;
  readonly by: string;
  readonly why: string;
  readonly graceMs: number;
}

/** A waiting request was requeued for a chosen successor, and has a new key. */
export interface Move {
  readonly name: string;
  readonly key: string;
  readonly newKey: string;
  readonly newToken: number;
  readonly lease: string;
}

/** A claim on an item of a work queue has ended before its lease, and not by its worker. */
export interface ClaimEnd {
  readonly queue: string;
  readonly token: number;
  readonly lease: string;
  readonly reason: "overdue" | "deleted" | "denied";
}

export interface MachineOutput {
  /** The result of a command. Called once for each command, after all its events. */
  answer(originBoot: number, originNumber: number, result: CommandResult): void;
  /** One change of a key, in (revision, sub) order. */
  wrote(change: Change): void;
  leaseGranted(lease: LeaseView): void;
  leaseEnded(lease: LeaseView, reason: EndReason): void;
  /** A request is granted, at its creation or after waiting. */
  granted(grant: Grant): void;
  /** A grant has ended, for whatever reason. */
  grantEnded(end: RequestEnd): void;
  /** A request left its queue without having been granted. */
  waitEnded(end: RequestEnd): void;
  yieldAsked(ask: YieldAsk): void;
  /** After `waitEnded` of the old key, with reason `moved`. */
  moved(move: Move): void;
  /** Items of this work queue can be claimed now. */
  itemsClaimable(queue: string): void;
  claimEnded(end: ClaimEnd): void;
  /**
   * These may do less than before, so what they have open is to be checked again. `from`: numbers
   * of users and tokens; null: perhaps everybody.
   */
  permissionsRevoked(from: readonly number[] | null): void;
}

/** Ignores all events. */
export const SILENT: MachineOutput = {
  answer() {},
  wrote() {},
  leaseGranted() {},
  leaseEnded() {},
  granted() {},
  grantEnded() {},
  waitEnded() {},
  yieldAsked() {},
  moved() {},
  itemsClaimable() {},
  claimEnded() {},
  permissionsRevoked() {},
};

/** This program cannot apply further entries: the process must log why and stop. */
export interface StateStop {
  readonly code: "STATE_FORMAT_TOO_NEW";
  readonly message: string;
}
