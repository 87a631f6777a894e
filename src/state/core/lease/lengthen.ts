/**
 * Raises the TTL of a lease. A TTL never becomes shorter, so everything that a client or a node
 * has computed from an earlier TTL is still a lower bound of the lease's life.
 */
import { assert } from "../../../base/assert.js";
import type { CommandOf } from "../../kernel/command/command.js";
import type { CommandResult } from "../../kernel/command/result.js";
import type { ReadonlyState, ReplicatedState } from "../../machine/replicated-state.js";
import { checkLease, invalid, invalidBecause } from "../kv/check.js";
import { imposedDeadlines } from "./hold-deadlines.js";
import { recordTtl } from "./longest-ttl.js";
import { checkNotRestored } from "./restored.js";

export function applyLeaseLengthen(
  state: ReplicatedState,
  { lease: id, ttlMs }: CommandOf<"lease.lengthen">,
): CommandResult {
  // A break could not wait for a longer TTL.
  if (ttlMs > state.limits.maxGraceMs) return invalid("ttlMs");
  const refused = checkLease(state, id) ?? checkNotRestored(state, id);
  if (refused !== null) return refused;
  const before = state.leases.get(id);
  assert(before !== undefined, "a checked lease exists");
  if (ttlMs <= before.ttlMs) return { kind: "leaseLengthened", lease: id, ttlMs: before.ttlMs };
  // A longer TTL would postpone the revocation.
  for (const { reason, why } of imposedDeadlines(state, id))
    if (reason === "denied") return invalidBecause("lease", why);

  const lease = before.lengthened(ttlMs, state.appliedIndex);
  state.leases.set(id, lease);
  if (state.leaseKeys.requests(id).length > 0 || state.workQueues.countClaims(id) > 0)
    recordTtl(state, id);
  state.applying.out.leaseLengthened?.(lease);
  return { kind: "leaseLengthened", lease: id, ttlMs };
}

/**
 * Returns the grace period of a break, which its node has measured as `afterMs`. The lease may have
 * been lengthened since:
 *
 *     a node reads the holder's TTL of 15 s, and proposes a break after 15 s
 *     the lease is lengthened to 1 h, and a keep-alive promises the holder that hour
 *     the break is applied, and must wait for 1 h
 */
export function gracePeriodMs(state: ReadonlyState, id: string, afterMs: number): number {
  const lease = state.leases.get(id);
  return lease?.isLengthened === true ? Math.max(afterMs, lease.ttlMs) : afterMs;
}
