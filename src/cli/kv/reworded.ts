import { HoldfastError } from "holdfast-client";

/** Replaces the message of an error, and keeps the fields that decide the exit code. */
export function reworded(cause: HoldfastError, message: string): HoldfastError {
  const { code, details, retryable, outcome } = cause;
  return new HoldfastError({ code, message, details, retryable, outcome, cause });
}
