/** The error responses and the Idempotency-Key header in the OpenAPI document. */
import {
  ERRORS,
  type ErrorCode,
  isDoneAnew,
  LIMITS,
  OPERATION_KINDS,
  type OperationName,
} from "holdfast-protocol";
import { COMMON_ERRORS, OPERATIONS, WRITE_ERRORS } from "holdfast-protocol/schemas";

type Json = Record<string, unknown>;

/** Whether a retry with the same `Idempotency-Key` receives the stored original response. */
export const keepsAnswers = (name: OperationName): boolean =>
  OPERATION_KINDS[name] === "write" && !isDoneAnew(name);

export const idempotencyKey = {
  name: "Idempotency-Key",
  in: "header",
  description:
    "A retry with the same key is applied once and gets the same response. Generate a random key for each " +
    "new request, because two clients that use the same key get the same lock grant.",
  schema: { type: "string", minLength: 1, maxLength: LIMITS.idempotencyKeyBytes },
};

/** Errors that occur before the operation is known. */
const TRANSPORT_ERRORS: readonly ErrorCode[] = [
  "INVALID_REQUEST",
  "BODY_TOO_LARGE",
  "HEADERS_TOO_LARGE",
  "TLS_REQUIRED",
  "NOT_AUTHENTICATED",
  "FORBIDDEN_HOST",
  "FORBIDDEN_ORIGIN",
  "TOO_MANY_REQUESTS",
];

export const errorContent = {
  "application/json": { schema: { $ref: "#/components/schemas/Error" } },
};

/** Lists all errors that an operation can return over HTTP. `more` adds route-specific errors. */
export function errorResponses(name: OperationName, more: readonly ErrorCode[] = []): Json {
  const write = keepsAnswers(name) ? WRITE_ERRORS : [];
  const { errors } = OPERATIONS[name];
  const byStatus = new Map<string, ErrorCode[]>();
  for (const code of new Set([
    ...errors,
    ...COMMON_ERRORS,
    ...write,
    ...TRANSPORT_ERRORS,
    ...more,
  ])) {
    const status = String(ERRORS[code].httpStatus);
    byStatus.set(status, [...(byStatus.get(status) ?? []), code]);
  }
  const responses = [...byStatus].map(([status, codes]) => [
    status,
    { description: codes.join(", "), content: errorContent },
  ]);
  return Object.fromEntries(responses) as Json;
}
