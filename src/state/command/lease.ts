/** Commands of leases. */
import { countEndingWithLease } from "../kv/foreseen.js";
import { applyLeaseExpire, applyLeaseGrant, applyLeaseRevoke } from "../lease/lease-commands.js";
import { WORK } from "../work.js";
import { type Applied, anyUser, command, onlyNodes } from "./declare.js";
import { count, list, record, text, textOrNone, volatile } from "./field.js";
import { labels } from "./parts.js";

export const LEASE = {
  /** `lease`: drawn by the origin node or chosen by the client. */
  "lease.grant": command(
    8,
    2,
    record({ ttlMs: count, owner: textOrNone, labels, lease: volatile(text) }),
    { right: anyUser },
  ),
  "lease.revoke": command(9, 2, record({ lease: text }), {
    right: ({ lease }, rights) => rights.lease(lease),
    work: ({ lease }, state) => (1 + countEndingWithLease(state, lease)) * WORK.endedKey,
  }),
  /**
   * Only the leader proposes it, and it is valid in the leader's term only (`onlyInTerm` of the
   * log). `asOfIndex`: the last entry that the proposer had applied. A lease granted later under
   * the same id is a different lease and does not expire by this command.
   */
  "lease.expire": command(10, 2, record({ asOfIndex: count, leases: list(text, 2) }), {
    right: onlyNodes,
    work: ({ leases }) => leases.length * 2 * WORK.endedKey,
  }),
};

export const APPLY_LEASE: Applied<typeof LEASE> = {
  "lease.grant": applyLeaseGrant,
  "lease.revoke": applyLeaseRevoke,
  "lease.expire": applyLeaseExpire,
};
