/** The error responses and the request IDs in the OpenAPI document. */
import {
  ERRORS,
  type ErrorCode,
  isDoneAnew,
  LIMITS,
  OPERATION_KINDS,
  type OperationName,
} from "holdfast-protocol";
import { COMMON_ERRORS, OPERATIONS, WRITE_ERRORS } from "holdfast-protocol/schemas";
import { CLIENT_FORM } from "../calls/validation.js";
import { checksLease } from "./known-lease.js";

type Json = Record<string, unknown>;

/** Whether a retry with the same request ID receives the stored original response. */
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

export const requestNumber = [
  {
    name: "client",
    in: "query",
    description:
      "With `id`, replaces the Idempotency-Key. Generate the client ID at random, and use it for one " +
      "request at a time.",
    schema: { type: "string", pattern: CLIENT_FORM.source },
  },
  {
    name: "id",
    in: "query",
    description:
      "The number of the request. Repeat it in a retry, and increase it for each new request, which " +
      "discards the client's earlier responses.",
    schema: { type: "integer", format: "int64", minimum: 1, maximum: Number.MAX_SAFE_INTEGER },
  },
];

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
  const lease: ErrorCode[] = checksLease(name) ? ["NO_SUCH_LEASE"] : [];
  const { errors } = OPERATIONS[name];
  const byStatus = new Map<string, ErrorCode[]>();
  for (const code of new Set([
    ...errors,
    ...COMMON_ERRORS,
    ...write,
    ...lease,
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
