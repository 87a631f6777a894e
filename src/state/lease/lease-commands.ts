/**
 * `lease.grant`, `lease.revoke`, `lease.expire`. The end of a lease is one write for all its
 * keys.
 */

import { isLeaseId } from "../../base/ids.js";
import type { CommandOf, Labels, PrivateLease } from "../command/command.js";
import { type CommandResult, type Refusal, refuse } from "../command/result.js";
import { checkRoom, invalid } from "../kv/check.js";
import { endLeaseWithin, keysBelowDirectories } from "../kv/remove.js";
import { leaseBytes } from "../kv/write.js";
import type { ReplicatedState } from "../replicated-state.js";
import { WORK } from "../work.js";
import { Lease } from "./lease.js";

const NO_LABELS: Labels = {};

export function applyLeaseGrant(
  state: ReplicatedState,
  command: CommandOf<"lease.grant">,
): CommandResult {
  const { lease: id, ttlMs } = command;
  const owner = command.owner ?? "";
  const labels = command.labels ?? {};
  const lease = newLease(state, { id, ttlMs }, "", { owner, labels });
  const refused = checkNewLease(state, id, ttlMs) ?? checkShown(state, owner, labels);
  if (refused !== null) return refused;
  const full = checkRoom(state, leaseBytes(lease));
  if (full !== null) return full;
  addLease(state, lease);
  return { kind: "leaseGranted", lease: id, ttlMs };
}

/** A lease that is made by this command. It exists after `addLease`. */
export function newLease(
  { applying, appliedIndex }: ReplicatedState,
  { id, ttlMs }: PrivateLease,
  belongsTo: string,
  { owner = "", labels = NO_LABELS }: { readonly owner?: string; readonly labels?: Labels } = {},
): Lease {
  const { user } = applying;
  return new Lease({ id, ttlMs, owner, labels, belongsTo, user, sinceIndex: appliedIndex });
}

export function addLease(state: ReplicatedState, lease: Lease): void {
  state.leases.set(lease.id, lease);
  state.bytes += leaseBytes(lease);
  state.applying.out.leaseGranted(lease);
}

/** `more`: the number of other leases that are created with it. */
export function checkNewLease(
  state: ReplicatedState,
  id: string,
  ttlMs: number,
  more = 0,
): Refusal | null {
  const { minTtlMs, maxTtlMs, maxLeases } = state.limits;
  if (!isLeaseId(id)) return invalid("lease");
  if (ttlMs < minTtlMs || ttlMs > maxTtlMs) return invalid("ttlMs");
  if (state.leases.has(id)) return refuse("LEASE_EXISTS", { lease: id });
  if (state.leases.size + more >= maxLeases) return refuse("STATE_FULL", { limit: maxLeases });
  return null;
}

/** Owner and labels are shown to people and must be short. */
export function checkShown(state: ReplicatedState, owner: string, labels: Labels): Refusal | null {
  const { maxOwnerBytes, maxLabels, maxLabelNameBytes, maxLabelValueBytes } = state.limits;
  if (owner.length > maxOwnerBytes) return invalid("owner");
  const names = Object.keys(labels);
  if (names.length > maxLabels) return invalid("labels");
  for (const name of names) {
    const value = labels[name] ?? "";
    if (name.length > maxLabelNameBytes || value.length > maxLabelValueBytes) {
      return invalid("labels");
    }
  }
  return null;
}

export function applyLeaseRevoke(
  state: ReplicatedState,
  command: CommandOf<"lease.revoke">,
): CommandResult {
  const { lease } = command;
  if (state.leases.has(lease)) {
    endLease(state, lease, "revoked");
    return { kind: "leaseRevoked", lease, revoked: true };
  }
  const ended = state.endedLeases.get(lease);
  if (ended === undefined) return refuse("NO_SUCH_LEASE", { lease });
  return { kind: "leaseRevoked", lease, revoked: false, ended: { reason: ended.reason } };
}

/**
 * Ends the given leases, in order, except those renewed since this was proposed. Ends as many as
 * one command's keys and the entry's work allow, and always at least one; `leaseEnded` reports
 * which. The leader proposes the others again. Heads are admitted only when all of them are gone,
 * so that no lock is granted on a lease that is about to end.
 */
export function applyLeaseExpire(
  state: ReplicatedState,
  command: CommandOf<"lease.expire">,
): CommandResult {
  const { maxKeysPerCommand } = state.limits;
  let count = 0;
  let keys = 0;
  for (const lease of command.leases) {
    const { sinceIndex } = state.leases.get(lease) ?? { sinceIndex: Number.POSITIVE_INFINITY };
    if (sinceIndex > command.asOfIndex) continue;
    keys += foreseenKeys(state, lease) + state.workQueues.countClaims(lease);
    if (count > 0 && (keys > maxKeysPerCommand || state.applying.isSpent)) break;
    endLease(state, lease, "expired");
    count++;
  }
  return { kind: "leasesExpired", count };
}

/** Since format 4 one command deletes a limited number of keys below directories. */
const foreseenKeys = (state: ReplicatedState, lease: string): number =>
  state.leaseKeys.count(lease) +
  (state.applying.format >= 4 ? 0 : keysBelowDirectories(state, lease));

function endLease(state: ReplicatedState, lease: string, reason: "expired" | "revoked"): void {
  const { applying, leaseKeys, workQueues } = state;
  const foreseen = foreseenKeys(state, lease);
  const claims = workQueues.countClaims(lease);
  if (leaseKeys.count(lease) > 0) state.beginWrite();
  const gone = endLeaseWithin(state, lease, { cause: reason });
  const keys = applying.format >= 4 ? gone : foreseen;
  applying.spend((1 + keys + claims) * WORK.endedKey);
}
