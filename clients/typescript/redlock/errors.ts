/**
 * The two errors of redlock's API. Invalid arguments cause a `HoldfastError`, before anything is
 * sent.
 */
import { HoldfastError } from "../core/index.js";
import type { Attempts } from "./types.js";

/**
 * Another client holds one of the resources. `cause` names the holder, if the cluster reported the
 * holder.
 */
export class ResourceLockedError extends Error {
  override readonly name = "ResourceLockedError";
}

/**
 * An acquire, extend or release failed, or a lock was lost. `cause` contains the reason, which is a
 * `LockLostError` for a lost lock.
 */
export class ExecutionError extends Error {
  override readonly name = "ExecutionError";
  readonly attempts: Attempts;
  /**
   * "unknown" means that the request was sent and may have taken effect. Any such effect expires
   * within the lock's duration.
   */
  readonly outcome: "not-applied" | "unknown";

  constructor(message: string, attempts: Attempts, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.attempts = attempts;
    this.outcome = isUnknown(cause) ? "unknown" : "not-applied";
  }
}

function isUnknown(cause: unknown): boolean {
  return (
    (cause instanceof HoldfastError || cause instanceof ExecutionError) &&
    cause.outcome === "unknown"
  );
}

/** Creates the error for an invalid argument, with the same code and details as the client uses. */
export function invalid(parameter: string, expected: string): HoldfastError {
  return new HoldfastError({
    code: "INVALID_PARAMETER",
    message: `${parameter} must be ${expected}`,
    details: { parameter },
  });
}

export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown), { cause: thrown });
}
