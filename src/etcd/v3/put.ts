/** Implements `Put`, both as a separate call and as a step of a transaction. */
import type { TxnOperation } from "holdfast-protocol";
import type { Mutable } from "../../base/mutable.js";
import type { RpcError } from "../grpc/status.js";
import { ERRORS } from "./errors.js";
import type { Message } from "./messages.js";
import { byteString, hexOf } from "./values.js";

type Request = Message<"PutRequest">;
type Put = Extract<TxnOperation, { readonly put: unknown }>["put"];

const isLease = (id: Request["lease"]): boolean => id.low !== 0 || id.high !== 0;

/** Returns the error for an invalid request, and otherwise null. */
export function putProblem(request: Request): RpcError | null {
  if (request.key.length === 0) return ERRORS.emptyKey();
  if (request.ignore_value && request.value.length > 0) return ERRORS.valueProvided();
  if (request.ignore_lease && isLease(request.lease)) return ERRORS.leaseProvided();
  return null;
}

/** Converts the request to the node's parameters. */
export function putParams(request: Request): Put {
  const { key, value, lease, prev_kv, ignore_value, ignore_lease } = request;
  const put: Mutable<Put> = { key: byteString(key) };
  if (ignore_value) put.keepValue = true;
  else put.value = byteString(value);
  // A negative id is passed on and matches no lease. The put then fails when it is executed, so a
  // put in a branch that is not taken causes no error.
  if (isLease(lease)) put.lease = hexOf(lease);
  if (ignore_lease) put.keepLease = true;
  if (prev_kv) put.prev = true;
  return put;
}
