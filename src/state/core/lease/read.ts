/** Reads of leases and their keys. */

import { ByteBudget } from "../../kernel/byte-budget.js";
import type { EndReason } from "../../kernel/command/result.js";
import type { LeaseView } from "../../kernel/output.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import { labelBytes } from "../kv/record.js";
import type { Lease } from "./lease.js";

export { sinceIndexOf } from "./lease.js";

export interface LeaseDetails {
  readonly lease: LeaseView;
  readonly keyCount: number;
}

export interface LeaseList {
  readonly leases: readonly LeaseDetails[];
  readonly more: boolean;
}

export interface LeaseKeyList {
  /** The first keys, in byte order. */
  readonly keys: readonly string[];
  readonly keyCount: number;
}

/** The fixed size that each lease or key adds to a response, apart from its strings. */
const LEASE_BYTES = 96;
const KEY_BYTES = 4;

/**
 * Lists up to `limit` leases whose ids follow `after`, in order of id. The list stops early if the
 * response is full.
 */
export function listLeases(state: ReadonlyState, after: string, limit: number): LeaseList {
  const leases: LeaseDetails[] = [];
  let more = false;
  const budget = new ByteBudget(state.limits.maxRangeBytes);
  state.leases.scan(after === "" ? "" : `${after}\0`, null, (id, lease) => {
    more = leases.length >= limit || !budget.take(viewBytes(lease));
    if (!more) leases.push({ lease, keyCount: state.leaseKeys.count(id) });
    return !more;
  });
  return { leases, more };
}

function viewBytes({ id, owner, labels }: Lease): number {
  return LEASE_BYTES + id.length + owner.length + labelBytes(labels);
}

/** Returns as many of a lease's keys as fit in a response, in byte order, and their total count. */
export function listLeaseKeys(state: ReadonlyState, id: string, prefix = ""): LeaseKeyList {
  const budget = new ByteBudget(state.limits.maxRangeBytes);
  const all = state.leaseKeys.sorted(id, key => key.startsWith(prefix));
  const end = all.findIndex(key => !budget.take(KEY_BYTES + key.length));
  return { keys: end < 0 ? all : all.slice(0, end), keyCount: all.length };
}

/** Returns the first `limit` keys of a lease in byte order, whatever their total size. */
export const leaseKeysOf = (state: ReadonlyState, id: string, limit: number): readonly string[] =>
  state.leaseKeys.sorted(id).slice(0, limit);

/** Returns why a lease ended, or undefined if it is live or no longer remembered. */
export const leaseEndReason = (state: ReadonlyState, id: string): EndReason | undefined =>
  state.leases.has(id) ? undefined : state.endedLeases.get(id)?.reason;
