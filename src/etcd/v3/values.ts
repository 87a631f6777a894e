/**
 * Converts values between etcd's messages and the node. In the node, keys and values are byte
 * strings, revisions are numbers, and lease ids are lowercase hex.
 */
import protobuf from "protobufjs/light.js";
import type { Mutable } from "../../base/mutable.js";
import type { Int64, Message, Reply } from "./messages.js";

const { Long } = protobuf.util;

export const byteString = (bytes: Uint8Array): string =>
  bytes.length === 0 ? "" : (bytes as Buffer).toString("latin1");

export const bytesOf = (text: string): Uint8Array => Buffer.from(text, "latin1");

/** Decodes a byte string as UTF-8 text. */
export const textOf = (text: string): string => Buffer.from(text, "latin1").toString("utf8");

/**
 * Converts to a number. Above 2^53 the result is inexact. That is harmless, because the result
 * still exceeds every valid value.
 */
export const numberOf = ({ high, low }: Int64): number => high * 2 ** 32 + (low >>> 0);

export const HIGHEST = Number.MAX_SAFE_INTEGER;

/**
 * Caps a version or revision at the node's maximum. No key ever reaches the maximum, so capping
 * does not change any result.
 */
export const safeNumberOf = (given: Int64): number => Math.min(numberOf(given), HIGHEST);

/** Converts a revision for a comparison. Impossible values become `HIGHEST`, which no key has. */
export function revisionOf(given: Int64): number {
  const revision = safeNumberOf(given);
  return revision < 0 ? HIGHEST : revision;
}

/** Formats all 64 bits as hex without leading zeros. */
export function hexOf({ high, low }: Int64): string {
  const lower = (low >>> 0).toString(16);
  return high === 0 ? lower : (high >>> 0).toString(16) + lower.padStart(8, "0");
}

/** Parses lowercase hex. */
export function int64(hex: string, unsigned = false): Int64 {
  const low = Number.parseInt(hex.slice(-8), 16);
  const high = hex.length > 8 ? Number.parseInt(hex.slice(0, -8), 16) : 0;
  return new Long(low | 0, high | 0, unsigned);
}

interface KeyRecord {
  readonly key: string;
  readonly value?: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease?: string;
}

export function keyValueOf(record: KeyRecord): Reply<"KeyValue"> {
  const { key, value, createRevision, modRevision, version, lease } = record;
  const shown: Mutable<Reply<"KeyValue">> = {
    key,
    create_revision: createRevision,
    mod_revision: modRevision,
    version,
  };
  if (value !== undefined && value !== "") shown.value = value;
  if (lease !== undefined) shown.lease = int64(lease);
  return shown;
}

/** A key, a prefix or a key range, in the format that the node's operations use. */
export type Span =
  | { readonly key: string; readonly rangeEnd?: string; readonly toEnd?: true }
  | { readonly prefix: string };

/**
 * Converts etcd's range, which consists of a first key and an end. An empty end selects only the
 * first key. An end that is a single zero byte selects all keys from the first key onwards. A range
 * that is equivalent to a prefix is converted to that prefix, because prefixes are cheaper to
 * watch.
 */
export function spanOf({
  key,
  range_end,
}: Pick<Message<"RangeRequest">, "key" | "range_end">): Span {
  const from = byteString(key);
  const end = byteString(range_end);
  if (end === "") return { key: from };
  if (end === "\0") return from <= "\0" ? { prefix: "" } : { key: from, toEnd: true };
  return endOfPrefix(from) === end ? { prefix: from } : { key: from, rangeEnd: end };
}

/** In etcd's API, deleting a range also deletes the keys of locks. */
export const withLocks = <Deleted extends Span>(span: Deleted): Deleted & { locks?: true } =>
  "prefix" in span || "rangeEnd" in span || "toEnd" in span ? { ...span, locks: true } : span;

function endOfPrefix(prefix: string): string {
  const last = prefix.length - 1;
  return prefix.slice(0, last) + String.fromCharCode(prefix.charCodeAt(last) + 1);
}
