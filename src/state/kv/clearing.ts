/**
 * What is left to delete below directories whose leases have ended. One write deletes a limited
 * number of keys there, and later log entries the others, some in each: nobody else is served while
 * an entry is applied.
 */
import type { StateLimits } from "../limits.js";
import type { ReplicatedState } from "../replicated-state.js";
import type { Removal } from "./removal.js";

export interface Clearing {
  readonly directory: string;
  /** The first key that was not looked at yet. */
  readonly from: string;
  /** The write that ended the lease. What was written below since then stays. */
  readonly revision: number;
  readonly isExpired: boolean;
}

const CLEARING_BYTES = 100;

/**
 * How many keys the end of a lease or lock takes along before it leaves directories to later
 * entries: at least those on the lease itself. About 40 ms of work.
 */
export const maxAtOnce = ({ maxKeysPerLease }: StateLimits): number => 2 * maxKeysPerLease;

/** How many keys each later entry deletes: about 10 ms of work. */
export const maxLater = ({ maxKeysPerLease }: StateLimits): number =>
  Math.ceil(maxKeysPerLease / 2);

/** Adds it to those that are left, of which a snapshot has all. */
export function clearLater(state: ReplicatedState, clearing: Clearing): void {
  state.clearings.push(clearing);
  state.bytes += clearingBytes(clearing);
}

/** The next one, which the caller goes on with. */
export function takeClearing(state: ReplicatedState): Clearing | undefined {
  const clearing = state.clearings.first();
  if (clearing === undefined) return undefined;
  state.clearings.shift();
  state.bytes -= clearingBytes(clearing);
  return clearing;
}

const clearingBytes = ({ directory, from }: Clearing): number =>
  CLEARING_BYTES + directory.length + from.length;

export const removalOf = ({ isExpired }: Clearing): Removal => ({
  cause: isExpired ? "expired" : "deleted",
});
