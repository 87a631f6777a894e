/**
 * Parses requests to `/v2/keys`, which consist of a path, a query and, for PUT and POST, a form. If
 * a parameter is repeated, its first value is used, and the form takes precedence over the query.
 * The checks run in etcd's order, because clients see only the first error.
 */

import { LIMITS } from "holdfast-protocol";
import { MAX_VALUES, TOO_MANY_VALUES } from "../../api/calls/measure.js";
import { V2Error, type V2ErrorName } from "./errors.js";
import { cleanPath, directoriesAbove, MAX_DEPTH } from "./paths.js";

export const METHODS = ["HEAD", "GET", "PUT", "POST", "DELETE"] as const;
export type V2Method = (typeof METHODS)[number];

/** A parsed request. All strings in it are byte strings. */
export interface KeyRequest {
  readonly method: V2Method;
  readonly path: string;
  readonly value: string;
  /** Null if no TTL is given, in which case a put removes the key's current TTL. */
  readonly ttlSeconds: number | null;
  readonly dir: boolean;
  readonly prevExist: boolean | null;
  /** The value that the key must have, or empty if the request has no such condition. */
  readonly prevValue: string;
  /** The index that the key must have, or 0 if the request has no such condition. */
  readonly prevIndex: number;
  readonly refresh: boolean;
  readonly noValueOnSuccess: boolean;
  readonly recursive: boolean;
  /** Null if not given. */
  readonly quorum: boolean | null;
  readonly wait: boolean;
  /** 0 means that the wait starts at the current revision. */
  readonly waitIndex: number;
  readonly stream: boolean;
}

type Form = ReadonlyMap<string, string>;

const [SPACE, PERCENT, PLUS] = [0x20, 0x25, 0x2b];
/** The value of each hex digit, by its character code. Other characters have NaN. */
const HEX = Array.from({ length: 256 }, (_, code) =>
  Number.parseInt(String.fromCharCode(code), 16),
);

/** Decodes in a loop, because a replacement for each of 700,000 escapes would block the node. */
function decoded(text: string): string {
  if (!/[%+]/.test(text)) return text;
  const bytes = Buffer.from(text, "latin1");
  let length = 0;
  for (let at = 0; at < bytes.length; at += 1) {
    let byte = bytes[at] as number;
    if (byte === PLUS) byte = SPACE;
    else if (byte === PERCENT) {
      byte = 16 * (HEX[bytes[at + 1] ?? 0] as number) + (HEX[bytes[at + 2] ?? 0] as number);
      if (Number.isNaN(byte)) {
        const shown = text.slice(at, at + 3).replaceAll("+", " ");
        throw new V2Error("invalidForm", `invalid URL escape "${shown}"`);
      }
      at += 2;
    }
    bytes[length] = byte;
    length += 1;
  }
  return bytes.toString("latin1", 0, length);
}

function addFields(form: Map<string, string>, text: string): void {
  const pairs = text.split("&", MAX_VALUES + 1);
  if (pairs.length > MAX_VALUES) throw new V2Error("invalidForm", TOO_MANY_VALUES);
  for (const pair of pairs) {
    if (pair === "") continue;
    const equals = pair.indexOf("=");
    const name = decoded(equals < 0 ? pair : pair.slice(0, equals));
    if (!form.has(name)) form.set(name, equals < 0 ? "" : decoded(pair.slice(equals + 1)));
  }
}

const TRUE: readonly string[] = ["1", "t", "T", "true", "TRUE", "True"];
const FALSE: readonly string[] = ["0", "f", "F", "false", "FALSE", "False"];

/** Returns null if the flag is not given. */
function flag(form: Form, name: string, why = `invalid value for "${name}"`): boolean | null {
  const text = form.get(name);
  if (text === undefined) return null;
  if (TRUE.includes(text)) return true;
  if (FALSE.includes(text)) return false;
  throw new V2Error("invalidField", why);
}

function count(form: Form, name: string, error: V2ErrorName): number {
  const text = form.get(name) ?? "0";
  if (!/^\d{1,20}$/.test(text)) throw new V2Error(error, `invalid value for "${name}"`);
  return Number(text);
}

function ttlOf(form: Form): number | null {
  if ((form.get("ttl") ?? "") === "") return null;
  const seconds = count(form, "ttl", "ttlNotNumber");
  if (seconds * 1000 > LIMITS.leaseTtlMaxMs)
    throw new V2Error("ttlNotNumber", `"ttl" must be at most ${LIMITS.leaseTtlMaxMs / 1000}`);
  return seconds;
}

/** `text` is the percent-encoded part of the path after `/v2/keys`. */
function pathIn(text: string): string {
  const path = cleanPath(decoded(text.replaceAll("+", "%2B")));
  if (directoriesAbove(path).length >= MAX_DEPTH)
    throw new V2Error("invalidField", `a path may have at most ${MAX_DEPTH} segments`);
  return path;
}

export interface RawRequest {
  readonly method: V2Method;
  readonly path: string;
  /** The part after `?`. */
  readonly query: string;
  /** The body as a byte string. */
  readonly body: string;
}

/** Throws {@link V2Error}. */
export function keyRequestOf({ method, path, query, body }: RawRequest): KeyRequest {
  const form = new Map<string, string>();
  if (method === "PUT" || method === "POST") addFields(form, body);
  addFields(form, query);
  const prevIndex = count(form, "prevIndex", "indexNotNumber");
  const waitIndex = count(form, "waitIndex", "indexNotNumber");
  const recursive = flag(form, "recursive") ?? false;
  flag(form, "sorted");
  const wait = flag(form, "wait") ?? false;
  const dir = flag(form, "dir") ?? false;
  const quorum = flag(form, "quorum");
  const stream = flag(form, "stream") ?? false;
  if (wait && method !== "GET")
    throw new V2Error("invalidField", '"wait" can only be used with GET requests');
  const prevValue = form.get("prevValue") ?? "";
  if (form.has("prevValue") && prevValue === "")
    throw new V2Error("prevValueRequired", '"prevValue" cannot be empty');
  const noValueOnSuccess = flag(form, "noValueOnSuccess") ?? false;
  const ttlSeconds = ttlOf(form);
  const prevExist = flag(form, "prevExist", "invalid value for prevExist");
  const refresh = flag(form, "refresh", "invalid value for refresh") ?? false;
  const value = form.get("value") ?? "";
  if (refresh && value !== "")
    throw new V2Error("valueOnRefresh", "A value was provided on a refresh");
  if (refresh && ttlSeconds === null) throw new V2Error("ttlRequired", "No TTL value set");
  return {
    method,
    path: pathIn(path),
    value,
    ttlSeconds,
    dir,
    prevExist,
    prevValue,
    prevIndex,
    refresh,
    noValueOnSuccess,
    recursive,
    quorum,
    wait,
    waitIndex,
    stream,
  };
}
