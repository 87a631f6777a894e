/** The errors of etcd's v2 API. Clients tell them apart by `errorCode`. */
import { ERRORS, type ErrorCode } from "holdfast-protocol";
import type { Failure } from "../../replica/coordinator/index.js";
import { textOf } from "../v3/values.js";

/** Each entry is an `errorCode`, a message and an HTTP status. */
const TABLE = {
  keyNotFound: [100, "Key not found", 404],
  compareFailed: [101, "Compare failed", 412],
  notFile: [102, "Not a file", 403],
  notDirectory: [104, "Not a directory", 400],
  keyExists: [105, "Key already exists", 412],
  rootReadOnly: [107, "Root is read only", 400],
  directoryNotEmpty: [108, "Directory not empty", 403],
  unauthorized: [110, "The request requires user authentication", 401],
  prevValueRequired: [201, "PrevValue is Required in POST form", 400],
  ttlNotNumber: [202, "The given TTL in POST form is not a number", 400],
  indexNotNumber: [203, "The given index in POST form is not a number", 400],
  invalidField: [209, "Invalid field", 400],
  invalidForm: [210, "Invalid POST form", 400],
  valueOnRefresh: [211, "Value provided on refresh", 400],
  ttlRequired: [212, "A TTL must be provided on refresh", 400],
  internal: [300, "Raft Internal Error", 500],
  election: [301, "During Leader Election", 500],
  historyCleared: [401, "The event in requested index is outdated and cleared", 400],
} as const satisfies Record<string, readonly [number, string, number]>;

export type V2ErrorName = keyof typeof TABLE;

export class V2Error extends Error {
  override readonly name = "V2Error";
  readonly errorCode: number;
  readonly httpStatus: number;
  readonly why: string;
  /** The revision of the state that was read, or 0 if nothing was read. */
  readonly index: number;

  /** `why` is a byte string. */
  constructor(name: V2ErrorName, why: string, index = 0, httpStatus?: number) {
    const [errorCode, message, status] = TABLE[name];
    super(message);
    this.errorCode = errorCode;
    this.httpStatus = httpStatus ?? status;
    this.why = textOf(why);
    this.index = index;
  }

  toJSON(): object {
    const { errorCode, message, why, index } = this;
    return { errorCode, message, ...(why === "" ? {} : { cause: why }), index };
  }
}

const BY_CODE: Partial<Record<ErrorCode, readonly [V2ErrorName, string]>> = {
  NO_QUORUM: ["election", "etcdserver: no leader"],
  UNAVAILABLE: ["election", "etcdserver: no leader"],
  OUTCOME_UNKNOWN: ["internal", "etcdserver: request timed out"],
  REQUEST_EXPIRED: ["internal", "etcdserver: request timed out"],
  SHUTTING_DOWN: ["internal", "etcdserver: server stopped"],
  NOT_AUTHENTICATED: ["unauthorized", "Insufficient credentials"],
  PERMISSION_DENIED: ["unauthorized", "Insufficient credentials"],
};

/** Converts a failure. If etcd has no equivalent error, the node's message and status are kept. */
export function v2ErrorOf({ code, message, details }: Failure): V2Error {
  if (details?.isStarting === true) return new V2Error("election", message, 0, 503);
  const known = BY_CODE[code];
  if (known !== undefined) return new V2Error(...known);
  const { httpStatus } = ERRORS[code];
  if (httpStatus === 401 || httpStatus === 403)
    return new V2Error("unauthorized", message, 0, httpStatus);
  const name = httpStatus < 500 ? "invalidField" : "internal";
  return new V2Error(name, message, 0, httpStatus);
}
