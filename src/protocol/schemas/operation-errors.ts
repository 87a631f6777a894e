/** Error lists that several operations share. */
import type { ErrorCode } from "../errors.js";

/** Errors that every operation may return, in addition to its own. */
export const COMMON_ERRORS = [
  "INVALID_PARAMETER",
  "UNKNOWN_FIELD",
  "UNAVAILABLE",
  "NO_QUORUM",
  "OVERLOADED",
  "SHUTTING_DOWN",
  "INTERNAL",
  "NOT_AUTHENTICATED",
  "PERMISSION_DENIED",
] as const satisfies readonly ErrorCode[];

/** Additional errors of every operation that changes the keyspace. */
export const WRITE_ERRORS = [
  "OUTCOME_UNKNOWN",
  "REQUEST_EXPIRED",
  "REQUEST_ID_REUSED",
  "REQUESTS_FULL",
  "IDEMPOTENCY_FULL",
] as const satisfies readonly ErrorCode[];

export const GUARDED = [
  "NOT_HELD",
  "NO_SUCH_GRANT",
  "AMBIGUOUS_GRANT",
] as const satisfies readonly ErrorCode[];
export const LEASED = [
  "LEASE_ENDED",
  "NO_SUCH_LEASE",
  "LEASE_FULL",
] as const satisfies readonly ErrorCode[];
export const LINED = [
  "LOCK_HELD",
  "WAIT_TIMEOUT",
  "CANCELLED",
  "ALREADY_IN_LINE",
  "NO_UPGRADE",
  "DEADLOCK",
  "RULE_MISMATCH",
  "NOT_HELD",
  "LEASE_EXISTS",
  "STATE_FULL",
  "KEY_TOO_LARGE",
  ...LEASED,
] as const satisfies readonly ErrorCode[];
export const RELEASED = [
  "NO_SUCH_GRANT",
  "AMBIGUOUS_GRANT",
  "NOT_IN_LINE",
  "NOT_MOVABLE",
  "TOO_MANY_KEYS",
] as const satisfies readonly ErrorCode[];
export const SIZED = [
  "KEY_TOO_LARGE",
  "VALUE_TOO_LARGE",
  "STATE_FULL",
] as const satisfies readonly ErrorCode[];
export const WATCHED = [
  "HISTORY_GONE",
  "TOO_MANY_WATCHES",
  "KEY_TOO_LARGE",
] as const satisfies readonly ErrorCode[];
