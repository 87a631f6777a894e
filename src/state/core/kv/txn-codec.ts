/**
 * The codec of transactions. It is written by hand, because transactions are recursive and on the
 * hot path.
 */

import { unreachable } from "../../../base/assert.js";
import type { Reader, Writer } from "../../../base/codec.js";
import type { Mutable } from "../../../base/mutable.js";
import type { PrivateLease } from "../../kernel/command/command.js";
import {
  count,
  type Decoding,
  type Field,
  MAX_LIST_ITEMS,
  readString,
  trailingSince,
} from "../../kernel/command/field.js";
import { grant, guardOrNone, readSpan, writeGrant, writeSpan } from "../../kernel/command/parts.js";
import { SINCE } from "../../kernel/formats.js";
import {
  COMPARE_OPERATORS,
  COMPARE_TARGETS,
  KEEP_FLAG,
  PUT_CAUSES,
  RANGE_FLAG,
  RICH_FLAG,
  SORT_FIELDS,
  STEP_TAG,
} from "./codes.js";
import type { Compare, PutStep, RangeQuery, Txn, TxnCommand, TxnStep } from "./command-types.js";
import { keepFlags, readKeeping } from "./put-codec.js";
import { newerInQueueStep, readQueueStep, writeQueueStep } from "./queue-step-codec.js";

const doubt = trailingSince(SINCE.doubtedClock, count);

export const txn: Field<TxnCommand> = {
  write: writeTxnCommand,
  read: (from, _name, decoding) => readTxnCommand(from, decoding),
  newer: (command, format) =>
    doubt.newer?.(command.doubtedMs, format, "doubtedMs") ?? newerInTxn(command, format),
};

function newerInTxn({ success, failure }: Txn, format: number): string | null {
  for (const steps of [success, failure])
    for (const step of steps) {
      if (step.op === "delete" && step.endsLocks === true && format < SINCE.stepsKeepLocks)
        return "locks";
      if (step.op !== "push" && step.op !== "draw" && step.op !== "txn") continue;
      const newer =
        step.op === "txn" ? newerInTxn(step.txn, format) : newerInQueueStep(step, format);
      if (newer !== null) return newer;
    }
  return null;
}

function writeTxnCommand(into: Writer, command: TxnCommand): void {
  writeGrant(into, command.heldBy);
  writeTxn(into, command);
  writeLeaseIds(into, command);
  doubt.write(into, command.doubtedMs);
}

/**
 * Writes the ids of the leases that a transaction creates, in step order. The ids differ between
 * retries, so they are written last, where the fingerprint can exclude them.
 */
function writeLeaseIds(into: Writer, { success, failure }: Txn): void {
  for (const step of [...success, ...failure])
    if (step.op === "txn") writeLeaseIds(into, step.txn);
    else if ("lease" in step && typeof step.lease === "object") into.string(step.lease.id);
}

function writeTxn(into: Writer, txn: Txn): void {
  into.count(txn.compare.length);
  for (const compare of txn.compare) writeCompare(into, compare);
  into.count(txn.success.length);
  for (const step of txn.success) writeStep(into, step);
  into.count(txn.failure.length);
  for (const step of txn.failure) writeStep(into, step);
}

function writeCompare(into: Writer, compare: Compare): void {
  into.u8(COMPARE_TARGETS.indexOf(compare.target));
  into.u8(COMPARE_OPERATORS.indexOf(compare.op));
  if (compare.target === "heldBy") {
    writeGrant(into, compare.grant);
    return;
  }
  writeSpan(into, compare.span);
  if (typeof compare.to === "string") into.string(compare.to);
  else into.count(compare.to);
}

function writeStep(into: Writer, step: TxnStep): void {
  switch (step.op) {
    case "put":
      writePutHead(into, step);
      into.boolean(step.prev === true);
      into.string(step.key);
      into.string(step.value);
      into.string(typeof step.lease === "string" ? step.lease : "");
      return;
    case "append":
      if (step.sequence !== undefined) {
        into.u8(STEP_TAG.numberedAppend);
        into.string(step.sequence);
      }
      into.u8(typeof step.lease === "object" ? STEP_TAG.leasedAppend : STEP_TAG.append);
      if (typeof step.lease === "object") into.count(step.lease.ttlMs);
      into.string(step.prefix);
      into.string(step.value);
      into.string(typeof step.lease === "string" ? step.lease : "");
      return;
    case "delete":
      into.u8(step.endsLocks === true ? STEP_TAG.deleteWithLocks : STEP_TAG.delete);
      into.boolean(step.prev === true);
      writeSpan(into, step.span);
      return;
    case "range":
      into.u8(STEP_TAG.range);
      writeRange(into, step.query);
      return;
    case "txn":
      into.u8(STEP_TAG.txn);
      writeTxn(into, step.txn);
      return;
    case "push":
    case "ack":
    case "draw":
      into.u8(STEP_TAG[step.op]);
      writeQueueStep(into, step);
      return;
    default:
      unreachable(step, "writeStep");
  }
}

function writePutHead(into: Writer, step: PutStep): void {
  const { lease, cause } = step;
  const keeps = keepFlags(step);
  let flags = keeps;
  if (typeof lease === "object") flags |= RICH_FLAG.privateLease;
  if (step.isDirectory === true) flags |= RICH_FLAG.directory;
  if (cause !== undefined) flags |= RICH_FLAG.cause;
  into.u8(flags !== keeps ? STEP_TAG.richPut : keeps === 0 ? STEP_TAG.put : STEP_TAG.keepingPut);
  if (flags !== 0) into.u8(flags);
  if (typeof lease === "object") into.count(lease.ttlMs);
  if (cause !== undefined) into.u8(PUT_CAUSES.indexOf(cause));
}

function writeRange(into: Writer, query: RangeQuery): void {
  let flags = query.descending === true ? RANGE_FLAG.descending : 0;
  if (query.limit !== undefined) flags |= RANGE_FLAG.limit;
  if (query.after !== undefined) flags |= RANGE_FLAG.after;
  if (query.keysOnly === true) flags |= RANGE_FLAG.keysOnly;
  if (query.countOnly === true) flags |= RANGE_FLAG.countOnly;
  if (query.minCreateRevision !== undefined) flags |= RANGE_FLAG.minCreateRevision;
  if (query.maxCreateRevision !== undefined) flags |= RANGE_FLAG.maxCreateRevision;
  if (query.minModRevision !== undefined) flags |= RANGE_FLAG.minModRevision;
  if (query.maxModRevision !== undefined) flags |= RANGE_FLAG.maxModRevision;
  if (query.revision !== undefined) flags |= RANGE_FLAG.revision;
  if (query.whole === true) flags |= RANGE_FLAG.whole;
  if (query.countAll === true) flags |= RANGE_FLAG.countAll;
  into.u16(flags);
  writeSpan(into, query.span);
  into.u8(SORT_FIELDS.indexOf(query.sortBy ?? "key"));
  if (query.limit !== undefined) into.count(query.limit);
  if (query.after !== undefined) into.string(query.after);
  if (query.minCreateRevision !== undefined) into.count(query.minCreateRevision);
  if (query.maxCreateRevision !== undefined) into.count(query.maxCreateRevision);
  if (query.minModRevision !== undefined) into.count(query.minModRevision);
  if (query.maxModRevision !== undefined) into.count(query.maxModRevision);
  if (query.revision !== undefined) into.count(query.revision);
}

const NESTED = 64;

/** The leases that a transaction creates. Their ids are encoded after the transaction's steps. */
type LeasesToCome = Mutable<PrivateLease>[];

function readTxnCommand(from: Reader, decoding: Decoding): TxnCommand {
  const heldBy = guardOrNone.read(from, "grant", decoding, 0);
  const leases: LeasesToCome = [];
  const { compare, success, failure } = readTxn(from, decoding, 0, leases);
  decoding.end = from.offset;
  for (const lease of leases) lease.id = readString(from, "lease");
  const command: Mutable<TxnCommand> = { kind: "kv.txn", compare, success, failure };
  if (heldBy !== undefined) command.heldBy = heldBy;
  const doubtedMs = doubt.read(from, "doubtedMs", decoding, 0);
  if (doubtedMs !== undefined) command.doubtedMs = doubtedMs;
  return command;
}

function readTxn(from: Reader, decoding: Decoding, depth: number, leases: LeasesToCome): Txn {
  if (depth > NESTED) throw from.error("txn", "is nested too deeply");
  const compares = from.items("compare", MAX_LIST_ITEMS, 3);
  const compare: Compare[] = [];
  for (let i = 0; i < compares; i++) compare.push(readCompare(from, decoding));
  return {
    compare,
    success: readSteps(from, decoding, depth, leases),
    failure: readSteps(from, decoding, depth, leases),
  };
}

function readSteps(
  from: Reader,
  decoding: Decoding,
  depth: number,
  leases: LeasesToCome,
): TxnStep[] {
  const size = from.items("steps", MAX_LIST_ITEMS, 3);
  const steps: TxnStep[] = [];
  for (let i = 0; i < size; i++) steps.push(readStep(from, decoding, depth, leases));
  return steps;
}

function readCompare(from: Reader, decoding: Decoding): Compare {
  const target = COMPARE_TARGETS[from.u8("target")];
  const op = COMPARE_OPERATORS[from.u8("operator")];
  if (target === undefined) throw from.error("target", "is unknown to this format");
  if (op === undefined) throw from.error("operator", "is unknown to this format");
  if (target === "heldBy") {
    if (op === "<" || op === ">") throw from.error("operator", "cannot be used to compare grants");
    return { target, op, grant: grant.read(from, "grant", decoding, 0) };
  }
  const span = readSpan(from);
  if (target === "value" || target === "lease") {
    return { target, span, op, to: readString(from, "operand") };
  }
  return { target, span, op, to: from.count("operand") };
}

function readPutStep(from: Reader): PutStep {
  const prev = from.boolean("prev");
  const key = readString(from, "key");
  const value = readString(from, "value");
  const lease = readString(from, "lease");
  const step: Mutable<PutStep> = { op: "put", key, value };
  if (lease !== "") step.lease = lease;
  if (prev) step.prev = true;
  return step;
}

function readLeaseToCome(from: Reader, leases: LeasesToCome): PrivateLease {
  const lease = { id: "", ttlMs: from.count("ttlMs") };
  leases.push(lease);
  return lease;
}

function readRichPut(from: Reader, leases: LeasesToCome): PutStep {
  const flags = from.u8("flags");
  const keeps = flags & (KEEP_FLAG.value | KEEP_FLAG.lease);
  if (flags === keeps || flags > 31)
    throw from.error("flags", `${flags} is unknown to this format`);
  const lease = (flags & RICH_FLAG.privateLease) === 0 ? null : readLeaseToCome(from, leases);
  const cause = (flags & RICH_FLAG.cause) === 0 ? null : PUT_CAUSES[from.u8("cause")];
  if (cause === undefined) throw from.error("cause", "is unknown to this format");
  const put = readPutStep(from);
  if (lease !== null && put.lease !== undefined)
    throw from.error("lease", "is given as both an existing and a private lease");
  return {
    ...put,
    ...((flags & KEEP_FLAG.value) === 0 ? {} : { keepValue: true }),
    ...((flags & KEEP_FLAG.lease) === 0 ? {} : { keepLease: true }),
    ...(lease === null ? {} : { lease }),
    ...((flags & RICH_FLAG.directory) === 0 ? {} : { isDirectory: true }),
    ...(cause === null ? {} : { cause }),
  };
}

function readAppendStep(
  from: Reader,
  tag: number,
  leases: LeasesToCome,
): Extract<TxnStep, { readonly op: "append" }> {
  if (tag !== STEP_TAG.append && tag !== STEP_TAG.leasedAppend)
    throw from.error("step", "has a sequence but is not an append");
  const made = tag === STEP_TAG.append ? null : readLeaseToCome(from, leases);
  const prefix = readString(from, "prefix");
  const value = readString(from, "value");
  const named = readString(from, "lease");
  if (made !== null && named !== "")
    throw from.error("lease", "is given as both an existing and a private lease");
  const lease = made ?? named;
  return { op: "append", prefix, value, ...(lease === "" ? {} : { lease }) };
}

function readDeleteStep(from: Reader): Extract<TxnStep, { readonly op: "delete" }> {
  const prev = from.boolean("prev");
  return { op: "delete", span: readSpan(from), ...(prev ? { prev } : {}) };
}

function readStep(from: Reader, decoding: Decoding, depth: number, leases: LeasesToCome): TxnStep {
  const tag = from.u8("step");
  if (tag > STEP_TAG.txn && decoding.format < SINCE.moreTxnSteps)
    throw from.error("step", `is of unknown kind ${tag}`);
  switch (tag) {
    case STEP_TAG.put:
      return readPutStep(from);
    case STEP_TAG.keepingPut:
      return { ...readKeeping(from), ...readPutStep(from) };
    case STEP_TAG.richPut:
      return readRichPut(from, leases);
    case STEP_TAG.append:
    case STEP_TAG.leasedAppend:
      return readAppendStep(from, tag, leases);
    case STEP_TAG.numberedAppend: {
      const sequence = readString(from, "sequence");
      return { ...readAppendStep(from, from.u8("step"), leases), sequence };
    }
    case STEP_TAG.delete:
      return readDeleteStep(from);
    case STEP_TAG.deleteWithLocks:
      if (decoding.format < SINCE.stepsKeepLocks)
        throw from.error("step", `is of unknown kind ${tag}`);
      return { ...readDeleteStep(from), endsLocks: true };
    case STEP_TAG.range:
      return { op: "range", query: readRange(from, decoding.format) };
    case STEP_TAG.txn:
      return { op: "txn", txn: readTxn(from, decoding, depth + 1, leases) };
    default: {
      const step = readQueueStep(from, tag, decoding);
      if (step !== null) return step;
      throw from.error("step", `is of unknown kind ${tag}`);
    }
  }
}

function readRange(from: Reader, format: number): RangeQuery {
  const flags = from.u16("flags");
  if (flags > (format < SINCE.rangeRevision ? 511 : 4095))
    throw from.error("flags", `${flags} has bits unknown to this format`);
  const span = readSpan(from);
  const sortBy = SORT_FIELDS[from.u8("sortBy")];
  if (sortBy === undefined) throw from.error("sortBy", "is unknown to this format");
  const query: Mutable<RangeQuery> = { span };
  if (sortBy !== "key") query.sortBy = sortBy;
  if ((flags & RANGE_FLAG.limit) !== 0) query.limit = from.count("limit");
  if ((flags & RANGE_FLAG.after) !== 0) query.after = readString(from, "after");
  if ((flags & RANGE_FLAG.descending) !== 0) query.descending = true;
  if ((flags & RANGE_FLAG.keysOnly) !== 0) query.keysOnly = true;
  if ((flags & RANGE_FLAG.countOnly) !== 0) query.countOnly = true;
  if ((flags & RANGE_FLAG.whole) !== 0) query.whole = true;
  if ((flags & RANGE_FLAG.countAll) !== 0) query.countAll = true;
  if ((flags & RANGE_FLAG.minCreateRevision) !== 0) query.minCreateRevision = from.count("least");
  if ((flags & RANGE_FLAG.maxCreateRevision) !== 0) query.maxCreateRevision = from.count("most");
  if ((flags & RANGE_FLAG.minModRevision) !== 0) query.minModRevision = from.count("least");
  if ((flags & RANGE_FLAG.maxModRevision) !== 0) query.maxModRevision = from.count("most");
  if ((flags & RANGE_FLAG.revision) !== 0) query.revision = from.count("revision");
  return query;
}
