/**
 * Gives errors a stack trace that includes the caller. An error is created when a response arrives,
 * so its stack contains only the client's own frames. For an error created in an async function, V8
 * also records the frames that await that function. The caller therefore receives a copy of the
 * error that is created in an async function. Successful calls incur no overhead.
 */
import {
  HoldfastError,
  type HoldfastErrorFields,
  LockLostError,
  OutcomeUnknownError,
  UnavailableError,
  WaitTimeoutError,
} from "../errors.js";

/**
 * Returns a promise that rejects with a copy of `error`. Return it, or pass it to the `resolve` of
 * a pending promise; otherwise the rejection is unhandled. Do not attach other handlers, because V8
 * only follows a promise with a single successor.
 */
export async function rejectionOf(error: unknown): Promise<never> {
  // `resolve` links the two promises in a microtask that runs between these two awaits.
  await undefined;
  await undefined;
  throw copyOf(error);
}

/**
 * Copies a client error. Abort reasons and foreign errors are compared by identity, so they are
 * returned unchanged.
 */
export function copyOf(error: unknown): unknown {
  if (!(error instanceof HoldfastError) || error instanceof LockLostError) return error;
  const { code, message, retryable, outcome, details, requestId, cause } = error;
  const fields: HoldfastErrorFields = {
    code,
    message,
    retryable,
    outcome,
    details,
    ...(requestId === undefined ? {} : { requestId }),
    ...(cause === undefined ? {} : { cause }),
  };
  if (error instanceof WaitTimeoutError) return new WaitTimeoutError(fields);
  if (error instanceof OutcomeUnknownError) return new OutcomeUnknownError(fields);
  if (error instanceof UnavailableError) return new UnavailableError(fields);
  return new HoldfastError(fields);
}
