/** Operations on leases. A lease expires when its client stops renewing it. */
import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  AfterLease,
  bytes,
  count,
  Deadlines,
  Ended,
  flag,
  Labels,
  Lease,
  LeaseTtlMs,
  marked,
  Owner,
  RemainingMs,
  record,
  Stamp,
  TtlMs,
} from "./fields.js";

export const LeaseGrantParams = record({
  ttlMs: LeaseTtlMs,
  lease: Type.Optional(Lease),
  owner: Type.Optional(Owner),
  labels: Type.Optional(Labels),
  stamp: Type.Optional(Stamp),
});
export const LeaseGrantResult = record({
  lease: Lease,
  ttlMs: LeaseTtlMs,
  remainingMs: RemainingMs,
  stamp: Type.Optional(Stamp),
});

const OneKeptAlive = record({
  lease: Lease,
  ttlMs: LeaseTtlMs,
  remainingMs: RemainingMs,
  deadlines: Type.Optional(Deadlines),
  stamp: Type.Optional(Stamp),
});
/**
 * The result for one lease in a batch. The result contains either the lease's time fields or
 * `ended`. If both are absent, the lease is already expiring and was not renewed.
 */
const OneOfMany = record({
  lease: Lease,
  ttlMs: Type.Optional(LeaseTtlMs),
  remainingMs: Type.Optional(RemainingMs),
  deadlines: Type.Optional(Deadlines),
  ended: Type.Optional(Ended),
});
export const LeaseKeepaliveParams = Type.Union([
  record({ lease: Lease, stamp: Type.Optional(Stamp) }),
  record({
    leases: Type.Array(Lease, { minItems: 1, maxItems: LIMITS.leasesPerMessage }),
    stamp: Type.Optional(Stamp),
  }),
]);
export const LeaseKeepaliveResult = Type.Union([
  OneKeptAlive,
  record({
    leases: Type.Array(OneOfMany, { description: "In the requested order." }),
    paceMs: Type.Optional(
      Type.Integer({ description: "The unit of a WebSocket client's probe interval and pauses." }),
    ),
    stamp: Type.Optional(Stamp),
  }),
]);

export const LeaseLengthenParams = record({ lease: Lease, ttlMs: TtlMs });
export const LeaseLengthenResult = record({ lease: Lease, ttlMs: LeaseTtlMs });

export const LeaseRevokeParams = record({ lease: Lease });
export const LeaseRevokeResult = record({
  lease: Lease,
  revoked: flag("Whether this call revoked the lease."),
  ended: Type.Optional(Ended),
});

export const LeaseGetParams = record({ lease: Lease });
export const LeaseGetResult = record({
  lease: Lease,
  ttlMs: Type.Optional(LeaseTtlMs),
  remainingMs: Type.Optional(RemainingMs),
  owner: Type.Optional(Owner),
  labels: Type.Optional(Labels),
  keys: Type.Optional(
    Type.Array(marked("name", bytes("A key that is deleted with the lease.")), {
      description: "The attached keys in byte order, truncated to 4 MiB.",
    }),
  ),
  keyCount: Type.Optional(count("The number of keys attached to the lease.")),
  isRestored: Type.Optional(
    flag("True if the lease is from before a restore, and cannot be renewed."),
  ),
  ended: Type.Optional(Ended),
});

export const LeaseListParams = record({
  after: Type.Optional(AfterLease),
  limit: Type.Optional(count("The maximum number to return.", 1, LIMITS.rangeRecords)),
});
export const LeaseListResult = record({
  leases: Type.Array(
    record({
      lease: Lease,
      ttlMs: LeaseTtlMs,
      remainingMs: RemainingMs,
      owner: Type.Optional(Owner),
      labels: Type.Optional(Labels),
      keyCount: count("The number of keys attached to the lease."),
    }),
    {
      description:
        "A page of leases, limited to 4 MiB. A single lease is returned even if it is larger.",
    },
  ),
  more: flag("Whether more results are available."),
});

export const LEASE_OPERATIONS = {
  "lease.grant": {
    description: "Creates a lease. It expires unless it is renewed within its TTL.",
    params: LeaseGrantParams,
    result: LeaseGrantResult,
    errors: ["LEASE_EXISTS", "STATE_FULL"],
  },
  "lease.keepalive": {
    description: "Renews one lease, or several.",
    params: LeaseKeepaliveParams,
    result: LeaseKeepaliveResult,
    errors: ["LEASE_ENDED", "NO_SUCH_LEASE"],
  },
  "lease.lengthen": {
    description: "Raises a lease's TTL to `ttlMs`, and returns the TTL. A longer TTL is kept.",
    params: LeaseLengthenParams,
    result: LeaseLengthenResult,
    errors: ["LEASE_ENDED", "NO_SUCH_LEASE"],
  },
  "lease.revoke": {
    description: "Revokes a lease immediately, which deletes its keys and releases its locks.",
    params: LeaseRevokeParams,
    result: LeaseRevokeResult,
    errors: ["NO_SUCH_LEASE"],
  },
  "lease.get": {
    description: "Shows a lease, or how it ended.",
    params: LeaseGetParams,
    result: LeaseGetResult,
    errors: ["NO_SUCH_LEASE"],
  },
  "lease.list": {
    description: "Lists the leases, in order of their ids.",
    params: LeaseListParams,
    result: LeaseListResult,
    errors: [],
  },
} as const;
