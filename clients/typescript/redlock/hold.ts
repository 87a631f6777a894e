/**
 * The interface behind a `Lock`. It is implemented by a Holdfast grant (`grant.ts`), and by a grant
 * combined with a Redis lock (`both.ts`).
 */
import type { Attempts, ExecutionStats, RedlockAbortSignal, Settings } from "./types.js";

/** A lock that is held until it expires, is released, or is lost. */
export interface Hold {
  /** A value that is unique to this lock. */
  readonly value: string;
  /** The fencing token of the cluster. */
  readonly token: number;
  /**
   * The `Date.now()` value until which the lock is currently guaranteed, or 0 if it is no longer
   * held.
   */
  readonly expiration: number;
  /** Fires when the lock is lost or expires, but not when it is released. */
  readonly signal: RedlockAbortSignal;
  /** Fires the signal although the lock is still held. */
  abort(reason: Error): void;
  /** Makes the lock expire `durationMs` from now. */
  lapseAfter(durationMs: number): void;
  /**
   * Checks that the lock is still held. If the lock has an expiry, moves the expiry to `durationMs`
   * from now. Rejects with an `ExecutionError` on failure.
   */
  prolong(durationMs: number, settings: Settings): Promise<Attempts>;
  /**
   * Releases the lock. Rejects with an `ExecutionError` if the lock was lost earlier or the release
   * is not confirmed.
   */
  giveBack(settings: Settings): Promise<Attempts>;
}

export interface Taken {
  readonly hold: Hold;
  readonly attempts: Attempts;
}

export interface Wanted {
  readonly resources: readonly string[];
  readonly durationMs: number;
  readonly settings: Settings;
  /** The safety margin. The lock counts as lost this long before its lease expires. */
  readonly marginMs: number;
}

export interface Taker {
  /** Rejects with an `ExecutionError`, or with a `HoldfastError` for invalid arguments. */
  take(wanted: Wanted): Promise<Taken>;
  close(): Promise<void>;
}

/** Returns the result of one attempt. The cluster casts one vote, in favour if `error` is null. */
export function attemptAt(cluster: unknown, error: Error | null): Promise<ExecutionStats> {
  return Promise.resolve({
    membershipSize: 1,
    quorumSize: 1,
    votesFor: new Set(error === null ? [cluster] : []),
    votesAgainst: new Map(error === null ? [] : [[cluster, error]]),
  });
}
