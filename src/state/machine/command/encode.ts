/**
 * Encodes commands. The node that received the request encodes its command once, and the same bytes
 * are sent to the leader, written to the WAL, replicated and applied. Values that differ between
 * retries, such as a generated lease id, are encoded last so that the request's fingerprint can
 * exclude them.
 */
import type { Writer } from "../../../base/codec.js";
import { keepFlags, writeKeepingPut } from "../../core/kv/put-codec.js";
import type { Command, Origin, RequestIdentity } from "../../kernel/command/command.js";
import { KEEPING_PUT, REQUEST_TAG } from "../../kernel/command/number.js";
import { COMMAND_CODEC } from "./table.js";

const TWO_32 = 0x1_0000_0000;

/** Appends the command to `into` without a length prefix. `work` comes from `estimateWork`. */
export function writeCommand(
  into: Writer,
  command: Command,
  origin: Origin,
  request: RequestIdentity | null,
  work = 0,
): void {
  into.u32(origin.boot % TWO_32);
  into.u16(Math.floor(origin.boot / TWO_32));
  into.count(origin.number);
  if (work > 0) {
    into.u8(REQUEST_TAG.work);
    into.count(work);
  }
  const { caller } = origin;
  if (caller !== undefined && caller.user !== 0) {
    into.u8(REQUEST_TAG.caller);
    into.count(caller.user);
    into.count(caller.credential);
  }
  if (origin.namespace !== undefined) {
    into.u8(REQUEST_TAG.namespace);
    into.string(origin.namespace);
  }
  writeRequest(into, request);
  if (command.kind === "kv.put" && keepFlags(command) !== 0) {
    into.count(KEEPING_PUT);
    writeKeepingPut(into, command);
  } else {
    COMMAND_CODEC.write(into, command);
  }
}

/**
 * Encodes a command for `EntryBuilder` or for forwarding to the leader. In both cases the bytes are
 * copied. Do not keep the result, because it shares memory with other encoded commands.
 */
export function encodeCommand(
  scratch: Writer,
  command: Command,
  origin: Origin,
  request: RequestIdentity | null,
  work = 0,
): Uint8Array {
  scratch.reset();
  writeCommand(scratch, command, origin, request, work);
  return scratch.takeShared();
}

function writeRequest(into: Writer, request: RequestIdentity | null): void {
  if (request === null) {
    into.u8(REQUEST_TAG.none);
  } else if ("client" in request) {
    into.u8(REQUEST_TAG.client);
    into.string(request.client);
    into.count(request.number);
    into.count(request.low);
    into.string(request.lease ?? "");
  } else {
    into.u8(REQUEST_TAG.idempotent);
    into.string(request.key);
    into.string(request.fingerprint);
  }
}
