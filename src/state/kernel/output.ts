/**
 * The interface through which `apply` reports events, as method calls in order. The replica and
 * tests implement this interface. An implementation may read from the machine, but must not call
 * `apply`.
 *
 * The objects in the events belong to the state. These objects are immutable, so the receiver may
 * keep them.
 */

import type { ActiveRequest } from "../core/kv/record.js";
import type { Blame } from "../core/lock/ended.js";
import type { Grant } from "../core/lock/views.js";
import type { Change } from "../core/watch/change.js";
import type { CommandResult, EndReason } from "./command/result.js";

/** A live lease. Its timer runs on the leader. */
export interface LeaseView {
  readonly id: string;
  readonly ttlMs: number;
  readonly owner: string;
  readonly labels: Readonly<Record<string, string>>;
  /** For a private lease, the key or claim that owns it. Otherwise "". */
  readonly belongsTo: string;
  /** The id of the user who created the lease, or 0 for an unauthenticated caller. */
  readonly user: number;
  /** True if `lease.lengthen` has raised the TTL. */
  readonly isLengthened?: boolean;
}

/** A request left its queue. */
export interface RequestEnd {
  readonly name: string;
  readonly key: string;
  readonly token: number;
  readonly lease: string;
  readonly reason: EndReason;
  /** The revision that removed the request. */
  readonly revision: number;
  /** How long the request held the lock or waited, in cluster time. */
  readonly heldMs: number;
  /** How long the lock had been held when its progress last changed. Absent without progress. */
  readonly progressAfterMs?: number;
  /** The holder's last note. */
  readonly progress?: string;
  /** Set if a holder with a note had been asked to release the lock. */
  readonly wasAsked?: true;
  /** Set if a holder with a note published a value, as the leader of an election does. */
  readonly hasValue?: true;
  /** Who broke the lock, if it was broken. */
  readonly blame?: Blame;
  /** Set if the lock was broken because its user lost the permission for it. */
  readonly isDenied?: true;
}

/** A holder has replaced its progress note. */
export interface NoteChange {
  readonly name: string;
  readonly key: string;
  readonly before: Pick<RequestEnd, "progress" | "progressAfterMs">;
}

/** A holder was asked to release the lock. */
export interface YieldAsk {
  readonly name: string;
  readonly key: string;
  readonly lease: string;
  readonly by: string;
  readonly why: string;
  readonly graceMs: number;
  /** Set if a break is pending and the grant ends when `graceMs` has elapsed. */
  readonly breaks?: true;
  /** Set if the lock is the claim on a run that is being stopped. */
  readonly stop?: true;
}

/**
 * A waiting request was requeued so that a chosen successor can go first. The request has a new
 * key.
 */
export interface Move {
  readonly name: string;
  readonly key: string;
  readonly newKey: string;
  readonly newToken: number;
  readonly lease: string;
}

/** A claim on a work queue item was taken from its worker while the lease was still live. */
export interface ClaimEnd {
  readonly queue: string;
  readonly token: number;
  readonly lease: string;
  readonly reason: "overdue" | "deleted" | "denied";
}

/**
 * A claim with a request identity was executed. A client that has resent the request may have other
 * copies of it waiting, on any node.
 */
export interface ExecutedClaim {
  readonly kind: "queue.claim" | "job.claim";
  /** The request's identity, as returned by `requestIdOf`. */
  readonly request: string;
  readonly user: number;
  /**
   * True if the claim found no work and keeps waiting. Otherwise its result is final and stored.
   */
  readonly isOpen: boolean;
}

/** Converts a request's identity to a string. A client ID is never empty, so the forms differ. */
export const requestIdOf = (
  identity: { readonly client: string; readonly number: number } | { readonly key: string },
): string => ("key" in identity ? `/${identity.key}` : `${identity.client}/${identity.number}`);

/** How an attempt to process an item ended, or null if the change did not end an attempt. */
export type ItemOutcome = "done" | "failed" | "dead" | null;

/** A worker has completed or failed an item, or an item was deleted. Returns are not reported. */
export interface AttemptEnd {
  readonly queue: string;
  readonly id: number;
  readonly attempt: number;
  /** The lease of the claim, or "" for a deleted item that was not claimed. */
  readonly lease: string;
  /** The cluster time at which the attempt began. Meaningless for a deleted item. */
  readonly claimedMs: number;
  readonly outcome: NonNullable<ItemOutcome> | "deleted";
  /** The error that the worker reported, or "". */
  readonly error: string;
}

/** `expired` refers to `maxRunMs`, and `crashed` to any end of the worker's lease. */
export type ClaimOutcome = "succeeded" | "failed" | "returned" | "expired" | "crashed";

/** The claim on a tenant's item has ended. Deletions are not reported. */
export interface TenantClaimEnd {
  /** The tenant's number. */
  readonly tenant: number;
  readonly outcome: ClaimOutcome;
  /** The error that the worker reported for this claim, or "". */
  readonly error: string;
  /** The delay of a return for which the whole tenant must wait, or 0. */
  readonly delayMs: number;
  /** Whether the tenant still has items, or claims that count towards its rate. */
  readonly isActive: boolean;
}

/** A queue with tenants has accepted an item whose `labels` contain no value for `label`. */
export interface UnlabelledPush {
  /** The queue's number. */
  readonly queue: number;
  readonly label: string;
  readonly labels: Readonly<Record<string, string>> | null;
}

export interface MachineOutput {
  /**
   * The result of a command. Called once for each command, after all its events. `isStored` marks
   * the result of an earlier copy of the request, for which this copy's caller was not checked.
   */
  answer(originBoot: number, originNumber: number, result: CommandResult, isStored?: true): void;
  /**
   * Called after each step of a large command. If it returns true, the machine interrupts the entry
   * until `resume` is called.
   */
  shouldEndSlice?(): boolean;
  /** One change of a key, in (revision, sub) order. */
  wrote(change: Change): void;
  leaseGranted(lease: LeaseView): void;
  /** The lease has a longer TTL, which starts now. */
  leaseLengthened?(lease: LeaseView): void;
  leaseEnded(lease: LeaseView, reason: EndReason): void;
  /** A request was granted, either immediately or after waiting. */
  granted(grant: Grant): void;
  /**
   * Called before a waiting request for a single lock is reported as granted. If it returns true,
   * `granted` is not called, and the receiver must handle the grant later.
   */
  postponesGrant?(record: ActiveRequest): boolean;
  /** A grant has ended, for whatever reason. */
  grantEnded(end: RequestEnd): void;
  /** A request left its queue without having been granted. */
  waitEnded(end: RequestEnd): void;
  /** A request that does not wait was rejected. Called for each of its names, even a free one. */
  tryFailed?(name: string): void;
  /** The waiters for this lock are about to be granted, without a change to any key. */
  quietTimeEnded?(name: string): void;
  /** The number of requests that wait for this lock has changed. */
  waitersChanged(name: string, before: number, after: number): void;
  yieldAsked(ask: YieldAsk): void;
  noteReplaced?(change: NoteChange): void;
  /**
   * Reports a requeued request. This event follows a `waitEnded` event with the request's old key
   * and the reason `moved`.
   */
  moved(move: Move): void;
  /** Items of this work queue can be claimed now. */
  itemsClaimable(queue: string): void;
  claimExecuted(claim: ExecutedClaim): void;
  claimEnded(end: ClaimEnd): void;
  /** `token` is that of the first item, or 0 if the queue had no claimable item. */
  itemsClaimed?(queue: string, lease: string, token: number): void;
  attemptEnded?(end: AttemptEnd): void;
  tenantClaimEnded?(end: TenantClaimEnd): void;
  pushedUnlabelled?(push: UnlabelledPush): void;
  /** An item was added, removed or requeued, or it failed. The backlog excludes dead items. */
  backlogChanged(queue: string, before: number, after: number, outcome: ItemOutcome): void;
  /** The job's schedule or open runs have changed, or the job was forgotten. */
  jobChanged(job: string): void;
  /** A worker has joined or left this partition set, or the set's `settleMs` has changed. */
  setChanged(name: string): void;
  /** This worker of a partition set has joined, has left, or has a different share. */
  shareChanged(name: string, lease: string): void;
  /**
   * These callers may have lost permissions, so their open streams and waits must be rechecked.
   * `from` lists user and token ids, or is null if any caller may be affected.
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
  waitersChanged() {},
  yieldAsked() {},
  moved() {},
  itemsClaimable() {},
  claimExecuted() {},
  claimEnded() {},
  backlogChanged() {},
  jobChanged() {},
  setChanged() {},
  shareChanged() {},
  permissionsRevoked() {},
};

/**
 * Indicates that this program cannot apply further entries. The process must log the reason and
 * exit.
 */
export interface StateStop {
  readonly code: "STATE_FORMAT_TOO_NEW";
  readonly message: string;
}
