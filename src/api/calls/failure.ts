/**
 * Failures as sent to clients: with the data of the error table, and an id that is also in the
 * node's log.
 */
import { ERRORS, type ErrorCode, type WireError } from "holdfast-protocol";
import type { Failure } from "../../replica/coordinator/index.js";
import type { FieldCodec } from "./byte-strings.js";

/** A request that is refused before it reaches the coordinator. */
export class RequestError extends Error implements Failure {
  override readonly name = "RequestError";
  readonly code: ErrorCode;
  readonly details?: Readonly<Record<string, unknown>>;

  constructor(failure: Failure) {
    super(failure.message);
    this.code = failure.code;
    if (failure.details !== undefined) this.details = failure.details;
  }
}

/** `failure` with the error table's data for its code. */
export function wireError(failure: Failure, requestId: string, codec: FieldCodec): WireError {
  const { retryable, outcome } = ERRORS[failure.code];
  const error = {
    code: failure.code,
    message: codec.decodeText(failure.message),
    retryable,
    outcome,
    requestId,
  };
  if (failure.details === undefined) return error;
  return { ...error, details: codec.encode(failure.details) };
}

/** For a read, which may be refused after it has run, since it changed nothing. */
export const responsesUnread = (limitBytes: number): Failure => ({
  code: "TOO_MANY_REQUESTS",
  message: `limit of ${limitBytes} bytes of unread responses reached; read them, or request less at once`,
  details: { limitBytes },
});

/** A failure with the error table's message. */
export const plainFailure = (code: ErrorCode): Failure => ({ code, message: ERRORS[code].message });
