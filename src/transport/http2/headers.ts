/** The headers of a request, and the rules for them (RFC 9113, sections 8.2 and 8.3). */

export interface HeaderField {
  readonly name: string;
  readonly value: string;
  readonly isValid: boolean;
  /** As it counts in HPACK's table and in a list of headers. */
  readonly bytes: number;
}

/** Of one block, which can be that of many requests: it does not change. */
export interface Headers {
  /** Names in lower case, with those that begin with a colon. */
  readonly values: Readonly<Record<string, string>>;
  /** `tooLarge`: nothing else is known of them. */
  readonly problem: "malformed" | "tooLarge" | null;
  readonly isTrailers: boolean;
  /** Of the body; -1 if unknown. */
  readonly contentLength: number;
  /** The decoded size of all fields. */
  readonly bytes: number;
}

const FIELD_BYTES = 32;
const NAME = /^:?[!#$%&'*+\-.^_`|~0-9a-z]+$/;
/** What could begin another header, or be read differently by the next program. */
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
 * `fields`: null if there were too many. The authority can be any text: etcd's Go client 3.5.0
 * sends `#initially=[…]`, and etcdctl 3.4 a whole URL.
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

/** Browsers split cookies, so that they compress better. */
const joined = (name: string, before: string, value: string): string =>
  `${before}${name === "cookie" ? "; " : ", "}${value}`;
