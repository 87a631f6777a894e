/** Reads the header with the lease by which a write identifies its cluster. */
import type { FastifyRequest } from "fastify";
import { OPERATION_TABLE, type OperationName } from "holdfast-protocol";
import { Lease } from "holdfast-protocol/schemas";
import { RequestError } from "../calls/failure.js";

const HEADER = "Holdfast-Known-Lease";
const LEASE_FORM = new RegExp((Lease as { readonly pattern?: string }).pattern ?? "");

/** The header in the OpenAPI document. */
export const knownLeaseHeader = {
  name: HEADER,
  in: "header",
  description:
    "The lease of the grant or claim. A cluster without a record of this lease, such as a new " +
    "cluster that reuses the token, rejects the request with NO_SUCH_LEASE.",
  schema: { type: "string", pattern: LEASE_FORM.source },
};

/** Only deduplicated writes use the header, so a keep-alive never waits for the check. */
export function checksLease(name: OperationName): boolean {
  const { retry } = OPERATION_TABLE[name];
  return retry === "dedup" || retry === "numbered";
}

/** Throws {@link RequestError} if the header is not a lease ID. */
export function knownLeaseOf(name: OperationName, request: FastifyRequest): string | undefined {
  const lease = request.headers["holdfast-known-lease"];
  if (lease === undefined || !checksLease(name)) return undefined;
  if (typeof lease === "string" && LEASE_FORM.test(lease)) return lease;
  throw new RequestError({
    code: "INVALID_PARAMETER",
    message: `${HEADER} must be one lease ID, as it appears in the response that granted the lease`,
    details: { parameter: HEADER },
  });
}
