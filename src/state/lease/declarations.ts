/** Commands of leases. */

import { type Applied, anyUser, command, onlyNodes } from "../command/declare.js";
import { byteString, byteStringOrNone, count, list, struct, volatile } from "../command/field.js";
import { labels } from "../command/parts.js";
import type { ResultTable } from "../command/result.js";
import * as shape from "../command/shape.js";
import { countEndingWithLease } from "../kv/foreseen.js";
import { WORK } from "../work.js";
import { applyLeaseExpire, applyLeaseGrant, applyLeaseRevoke } from "./lease-commands.js";
import { ended } from "./views.js";

export const LEASE = {
  /** `lease`: drawn by the origin node or chosen by the client. */
  "lease.grant": command(
    8,
    2,
    struct({ ttlMs: count, owner: byteStringOrNone, labels, lease: volatile(byteString) }),
    { dedupReserve: true, permission: anyUser },
  ),
  "lease.revoke": command(9, 2, struct({ lease: byteString }), {
    dedupReserve: true,
    permission: ({ lease }, permissions) => permissions.lease(lease),
    work: ({ lease }, state) => (1 + countEndingWithLease(state, lease)) * WORK.endedKey,
  }),
  /**
   * Only the leader proposes it, and it is valid in the leader's term only (`onlyInTerm` of the
   * log). `asOfIndex`: the last entry that the proposer had applied. A lease granted later under
   * the same id is a different lease and does not expire by this command.
   */
  "lease.expire": command(10, 2, struct({ asOfIndex: count, leases: list(byteString, 2) }), {
    dedupReserve: true,
    permission: onlyNodes,
    work: ({ leases }) => leases.length * 2 * WORK.endedKey,
  }),
};

export const LEASE_RESULTS = {
  leaseGranted: { lease: shape.text, ttlMs: shape.count },
  leaseRevoked: { lease: shape.text, revoked: shape.flag, ended },
  leasesExpired: { count: shape.count },
} satisfies ResultTable;

export const APPLY_LEASE: Applied<typeof LEASE> = {
  "lease.grant": applyLeaseGrant,
  "lease.revoke": applyLeaseRevoke,
  "lease.expire": applyLeaseExpire,
};
