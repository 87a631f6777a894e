/** Decides which failed claims a worker retries. */
import { HoldfastError, LockLostError } from "../errors.js";

/**
 * The errors that are temporary, for example because the lease is being replaced or the cluster is
 * out of space for now.
 */
const TEMPORARY: ReadonlySet<string> = new Set([
  "STATE_FULL",
  "NOT_HELD",
  "LEASE_ENDED",
  "NO_SUCH_LEASE",
  "LEASE_FULL",
  "OUTCOME_UNKNOWN",
  "REQUEST_EXPIRED",
]);

export function isWorthAnotherTry(error: unknown): error is HoldfastError {
  if (!(error instanceof HoldfastError)) return false;
  return error.retryable || error instanceof LockLostError || TEMPORARY.has(error.code);
}
