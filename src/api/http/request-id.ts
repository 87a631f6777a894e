/**
 * Reads the request ID of a write, under which the cluster stores the response for retries. The ID
 * is either an `Idempotency-Key` header, or `client` and `id` in the query string.
 */
import type { FastifyRequest } from "fastify";
import { LIMITS, OPERATION_TABLE, type OperationName } from "holdfast-protocol";
import type { CallContext, RequestIdentity } from "../../replica/coordinator/index.js";
import { RequestError } from "../calls/failure.js";
import { CLIENT_FORM } from "../calls/validation.js";
import { queryOf } from "./path.js";

/** The part of a call's context that identifies the request. It has exactly one field. */
export type RequestId = Pick<CallContext, "request" | "idempotencyKey">;

const invalid = (parameter: string, message: string): RequestError =>
  new RequestError({ code: "INVALID_PARAMETER", message, details: { parameter } });

/** Returns the request's `Idempotency-Key` if the operation is a write. */
export function keyedId(name: OperationName, request: FastifyRequest): RequestId | null {
  const key = request.headers["idempotency-key"];
  if (key === undefined || OPERATION_TABLE[name].kind !== "write") return null;
  const { idempotencyKeyBytes: limit } = LIMITS;
  if (typeof key === "string" && key.length >= 1 && key.length <= limit)
    return { idempotencyKey: key };
  throw invalid("Idempotency-Key", `invalid Idempotency-Key: it must have 1 to ${limit} bytes`);
}

/**
 * Returns the ID of a request to `POST /v1/<group>/<verb>`, and rejects all other query parameters.
 * A client may number every request, so the number is ignored if the operation stores no response.
 */
export function postedId(name: OperationName, request: FastifyRequest): RequestId | null {
  const numbered = request.originalUrl.includes("?") ? numberOf(request) : null;
  if (numbered === null) return keyedId(name, request);
  const { retry } = OPERATION_TABLE[name];
  return retry === "dedup" || retry === "numbered" ? { request: numbered } : null;
}

function numberOf({ originalUrl, headers }: FastifyRequest): RequestIdentity | null {
  const query = queryOf(originalUrl);
  if (query.size === 0) return null;
  for (const name of query.keys())
    if (name !== "client" && name !== "id") throw unexpected(name.slice(0, 80));
  const client = query.get("client");
  const id = query.get("id");
  if (client === undefined) throw invalid("client", "the query has id but no client; pass both");
  if (id === undefined) throw invalid("id", "the query has client but no id; pass both");
  if (!CLIENT_FORM.test(client)) throw invalid("client", "client must be 16 lowercase hex digits");
  const number = /^[1-9]\d*$/.test(id) ? Number(id) : 0;
  if (number === 0 || !Number.isSafeInteger(number))
    throw invalid("id", `id must be an integer from 1 to ${Number.MAX_SAFE_INTEGER}`);
  if (headers["idempotency-key"] !== undefined)
    throw invalid("Idempotency-Key", "pass either client and id, or an Idempotency-Key, not both");
  // The client has one request in progress, so each request acknowledges all earlier responses.
  return { client, number, low: number };
}

const unexpected = (field: string): RequestError =>
  new RequestError({
    code: "UNKNOWN_FIELD",
    message: `unexpected query parameter ${field}: a POST takes its parameters from the body`,
    details: { field },
  });

export const pollWithoutId = (): RequestError =>
  invalid(
    "pollMs",
    "pollMs needs an Idempotency-Key, or client and id in the query, so that the request keeps its queue position when it is sent again",
  );
