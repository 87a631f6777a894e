/** Validates decoded client messages, which may be values of any type. */

import { PROTOCOL_VERSION } from "holdfast-protocol";
import { isLeaseId } from "../../base/ids.js";
import { CLIENT_FORM } from "../calls/validation.js";
import type { ApiLimits } from "../limits.js";

/** An invalid message. The connection is closed. */
export class MessageError extends Error {
  override readonly name = "MessageError";
}

export interface Hello {
  readonly token: string | undefined;
  /** The client id as 16 hex digits, or null if the client's requests are not deduplicated. */
  readonly client: string | null;
  readonly leases: readonly string[];
}

export interface Request {
  readonly id: number;
  readonly op: string;
  readonly params: Record<string, unknown> | undefined;
  /** The lowest request id for which the client has no response yet, or 0 if not given. */
  readonly low: number;
}

/** Stands for a request that was not decoded because it contains too many values. */
export class OversizedRequest {
  readonly id: number;

  constructor(id: number) {
    this.id = id;
  }
}

type Fields = Record<string, unknown>;

export const isRecord = (value: unknown): value is Fields =>
  typeof value === "object" &&
  value !== null &&
  !Array.isArray(value) &&
  !(value instanceof Uint8Array);

const isNumber = (value: unknown): value is number =>
  typeof value === "number" && Number.isSafeInteger(value) && value >= 1;

function onlyFields(message: Fields, known: readonly string[], what: string): void {
  for (const field of Object.keys(message))
    if (!known.includes(field))
      throw new MessageError(
        `${what} has no field ${field.slice(0, 80)}; valid fields: ${known.join(", ")}`,
      );
}

const HELLO_FIELDS = ["v", "token", "client", "leases"];

export function readHello(message: Fields, limits: ApiLimits): Hello {
  const { hello } = message;
  if (hello === undefined)
    throw new MessageError(
      `missing hello: the first message must be {hello: {v: ${PROTOCOL_VERSION}}}`,
    );
  onlyFields(message, ["hello"], "hello");
  if (!isRecord(hello)) throw new MessageError("hello must be an object");
  onlyFields(hello, HELLO_FIELDS, "hello");
  const { v, token, client, leases = [] } = hello;
  if (v !== PROTOCOL_VERSION)
    throw new MessageError(`unsupported protocol version: hello.v must be ${PROTOCOL_VERSION}`);
  if (token !== undefined && typeof token !== "string")
    throw new MessageError("hello.token must be a string");
  if (client !== undefined && (typeof client !== "string" || !CLIENT_FORM.test(client)))
    throw new MessageError("hello.client must be 16 lowercase hex digits");
  if (!Array.isArray(leases) || leases.length > limits.maxLeasesPerConnection)
    throw new MessageError(
      `hello.leases must be a list of at most ${limits.maxLeasesPerConnection} items`,
    );
  for (const lease of leases)
    if (typeof lease !== "string" || !isLeaseId(lease))
      throw new MessageError(
        "invalid lease id in hello.leases: it must be lowercase hex of at most 63 bits",
      );
  return { token, client: client ?? null, leases };
}

const REQUEST_FIELDS = ["id", "op", "params", "low"];

export function readRequest(message: Fields): Request {
  for (const field in message)
    if (field !== "id" && field !== "op" && field !== "params" && field !== "low")
      onlyFields(message, REQUEST_FIELDS, "a request");
  const { id, op, params, low } = message;
  if (!isNumber(id)) throw new MessageError("a request's id must be an integer from 1 to 2^53-1");
  if (typeof op !== "string") throw new MessageError("a request's op must be a string");
  if (params !== undefined && !isRecord(params))
    throw new MessageError("a request's params must be an object");
  if (low !== undefined && !isNumber(low))
    throw new MessageError("a request's low must be an integer from 1 to 2^53-1");
  return { id, op, params, low: low ?? 0 };
}

export function readCancel(message: Fields): number {
  onlyFields(message, ["cancel"], "cancel");
  const { cancel } = message;
  if (!isNumber(cancel)) throw new MessageError("cancel must be the id of a request");
  return cancel;
}

export function readProbe(message: Fields): number {
  onlyFields(message, ["probe"], "probe");
  const { probe } = message;
  if (!isNumber(probe)) throw new MessageError("probe must be an integer from 1 to 2^53-1");
  return probe;
}

/** The size of a frame with one probe in JSON, with room for spaces. */
const PROBE_BYTES = 32;
/** The name of a frame's first field begins within this many bytes. */
const FIRST_FIELD_BYTES = 12;

/**
 * Guesses from the undecoded bytes, in either encoding, whether a frame contains a keep-alive, a
 * probe or a hello. A wrong guess only lets a few small frames skip the queue.
 *
 * A hello completes a handshake that the node has already paid for. If new handshakes overtook it,
 * its client would give up and dial again, and an overload would sustain itself.
 */
export const looksUrgent = (frame: Buffer): boolean =>
  frame.lastIndexOf("hello", FIRST_FIELD_BYTES) >= 0 ||
  frame.includes(frame.length <= PROBE_BYTES ? "probe" : "lease.keepalive");
