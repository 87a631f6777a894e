/** Validates the headers of a request (RFC 9113, sections 8.2 and 8.3). */

export interface HeaderField {
  readonly name: string;
  readonly value: string;
  readonly isValid: boolean;
  /** The size of the field as defined by HPACK. */
  readonly bytes: number;
}

/** A decoded header block. It is immutable, because many requests can share one block. */
export interface Headers {
  /** The header values, keyed by lowercase name. Pseudo-headers are included. */
  readonly values: Readonly<Record<string, string>>;
  /** Why the block is invalid, or null. For an invalid block, ignore the other properties. */
  readonly problem: "malformed" | "tooLarge" | null;
  readonly isTrailers: boolean;
  /** The declared length of the body, or -1 if it is unknown. */
  readonly contentLength: number;
  /** The decoded size of all fields. */
  readonly bytes: number;
}

const FIELD_BYTES = 32;
const NAME = /^:?[!#$%&'*+\-.^_`|~0-9a-z]+$/;
/**
 * Matches values that could inject another header or that other software might parse differently.
 */
const BAD_VALUE = /[\0\r\n]|^[ \t]|[ \t]$/;

export const fieldOf = (name: string, value: string): HeaderField => ({
  name,
  value,
  isValid: NAME.test(name) && !BAD_VALUE.test(value),
  bytes: name.length + value.length + FIELD_BYTES,
});

const PSEUDO: ReadonlySet<string> = new Set([":method", ":scheme", ":path", ":authority"]);
const OF_HTTP1: ReadonlySet<string> = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "transfer-encoding",
  "upgrade",
]);

const failed = (problem: "malformed" | "tooLarge"): Headers => ({
  values: {},
  problem,
  isTrailers: false,
  contentLength: -1,
  bytes: 0,
});

/**
 * `fields` is null if the header list was too large. The authority is not validated, because etcd's
 * Go client 3.5.0 sends `#initially=[…]` and etcdctl 3.4 sends a whole URL.
 */
export function readHeaders(fields: readonly HeaderField[] | null): Headers {
  if (fields === null) return failed("tooLarge");
  const values: Record<string, string> = Object.create(null) as Record<string, string>;
  let isTrailers = true;
  let hasOrdinary = false;
  let bytes = 0;
  for (const { name, value, isValid, bytes: fieldBytes } of fields) {
    bytes += fieldBytes;
    const before = values[name];
    if (!isValid) return failed("malformed");
    if (name.startsWith(":")) {
      if (!PSEUDO.has(name) || hasOrdinary || before !== undefined) return failed("malformed");
      isTrailers = false;
    } else {
      hasOrdinary = true;
      if (OF_HTTP1.has(name) || (name === "te" && value !== "trailers")) return failed("malformed");
    }
    values[name] = before === undefined ? value : joined(name, before, value);
  }
  const length = values["content-length"];
  if (length !== undefined && !/^\d{1,15}$/.test(length)) return failed("malformed");
  if (!isTrailers && !isRequest(values)) return failed("malformed");
  return { values, problem: null, isTrailers, contentLength: Number(length ?? -1), bytes };
}

function isRequest(values: Readonly<Record<string, string>>): boolean {
  const { ":method": method, ":scheme": scheme, ":path": path } = values;
  if (method === "CONNECT") return path === undefined && scheme === undefined;
  return method !== undefined && scheme !== undefined && path !== undefined && path !== "";
}

/**
 * Joins the values of a repeated header. For example, browsers split the cookie header into several
 * fields to improve compression.
 */
const joined = (name: string, before: string, value: string): string =>
  `${before}${name === "cookie" ? "; " : ", "}${value}`;
