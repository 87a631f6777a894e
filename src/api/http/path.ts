/**
 * Decodes paths and queries to byte strings, exactly once and without normalization. For example,
 * `%FF` is the byte 255. Key paths bypass the router, because the router would decode them as text.
 */
import { NAMESPACE_PATH, type OperationName } from "holdfast-protocol";
import { RequestError } from "../calls/failure.js";

/** The path of an operation. */
export const operationPath = (name: OperationName): string => `/v1/${name.replace(".", "/")}`;

/** The single route to which all key paths are rewritten. */
export const KEY_ROUTE = "/v1/kv/-";
const KEY_PREFIX = "/v1/kv/";

const refuse = (parameter: string, message: string): RequestError =>
  new RequestError({ code: "INVALID_PARAMETER", message, details: { parameter } });

/**
 * Removes the scheme and authority from an absolute URL, which clients send when they talk to a
 * proxy (RFC 9112, section 3.2.2). The authority is ignored: only the Host header decides whether
 * the request is accepted.
 */
const originForm = (url: string): string => {
  if (url.startsWith("/")) return url;
  const rest = /^https?:\/\/[^/?]*(.*)$/is.exec(url)?.[1];
  if (rest === undefined) return url;
  return rest.startsWith("/") ? rest : `/${rest}`;
};

/**
 * What may follow a namespace. No namespace has the segment `v1`, so the first one begins a path of
 * the API. The other paths serve no data, and count only at the end.
 */
const AFTER_NAMESPACE =
  /\/v1(?:\/|$)|(?<=.)\/(?:ui(?:\/(?:page\.js|page\.css|icon\.svg|licenses|))?|version|health|livez|readyz)$|\/?$/;

interface SplitUrl {
  /** Null outside a namespace. It has not been validated. */
  readonly namespace: string | null;
  /** The path and query of the same request outside a namespace. */
  readonly url: string;
}

export function splitUrl(originalUrl: string): SplitUrl {
  const url = originForm(originalUrl);
  if (!url.startsWith(NAMESPACE_PATH)) return { namespace: null, url };
  const rest = url.slice(NAMESPACE_PATH.length - 1);
  const [path = ""] = rest.split("?", 1);
  const end = path.search(AFTER_NAMESPACE);
  return { namespace: rest.slice(1, end), url: (end === path.length ? "/" : "") + rest.slice(end) };
}

/** The path of the original request, without its namespace and its query. */
export const pathOf = (originalUrl: string): string => {
  const { url } = splitUrl(originalUrl);
  const end = url.indexOf("?");
  return end < 0 ? url : url.slice(0, end);
};

/** The single route that serves all keys of etcd's v2 API. */
export const V2_KEYS_ROUTE = "/v2/keys";
/** The directory of discovery tokens. */
const REGISTRY = "/_etcd/registry";

/**
 * Returns the percent-encoded key path of a request to etcd's v2 API, or null for other URLs. A URL
 * that begins with a discovery token refers to the token's directory.
 */
export function v2PathOf(originalUrl: string): string | null {
  const path = pathOf(originalUrl);
  if (/^\/[0-9a-f]{32}(?:\/|$)/.test(path)) return REGISTRY + path;
  const isKey = path === V2_KEYS_ROUTE || path.startsWith(`${V2_KEYS_ROUTE}/`);
  return isKey ? path.slice(V2_KEYS_ROUTE.length) : null;
}

/**
 * The prefixes that etcd's JSON gateway used before version 3.4. These prefixes are rewritten to
 * `/v3/`, because registering separate routes for them would slow down startup.
 */
export const OLDER_GATEWAY = /^\/v3(?:alpha|beta)\//;

/** Rewrites a URL for the router. A POST addresses a key only if its path ends in a slash. */
export function routedUrl(method: string | undefined, originalUrl: string): string {
  const { url } = splitUrl(originalUrl);
  if (v2PathOf(url) !== null) return V2_KEYS_ROUTE;
  if (!url.startsWith(KEY_PREFIX)) return url.replace(OLDER_GATEWAY, "/v3/");
  const path = pathOf(url);
  if (method === "POST" && !path.endsWith("/")) return url;
  return KEY_ROUTE + url.slice(path.length);
}

/** The part of the original request's path that selects its namespace, or "". */
export function namespacePathOf(originalUrl: string): string {
  const { namespace } = splitUrl(originalUrl);
  return namespace === null ? "" : NAMESPACE_PATH + namespace;
}

/** The key in the original request's path: everything after `/v1/kv/`. */
export const keyOf = (originalUrl: string): string =>
  decodeBytes(pathOf(originalUrl).slice(KEY_PREFIX.length), "key");

/** True if the original request's path ends in a slash. */
export const endsInSlash = (originalUrl: string): boolean => pathOf(originalUrl).endsWith("/");

// biome-ignore lint/suspicious/noControlCharactersInRegex: the range is all bytes.
const BEYOND_BYTES = /[^\u0000-\u00ff]/;

/** Decodes `%XX` escapes to bytes. Throws {@link RequestError} for a malformed escape. */
function decodeBytes(text: string, what: string): string {
  const raw = BEYOND_BYTES.test(text) ? Buffer.from(text, "utf8").toString("latin1") : text;
  if (!raw.includes("%")) return raw;
  return raw.replace(/%(.{0,2})/gs, (_all, digits: string) => {
    if (!/^[0-9a-fA-F]{2}$/.test(digits))
      throw refuse(
        what,
        `% in the ${what} must be followed by two hex digits; write a literal % as %25`,
      );
    return String.fromCharCode(Number.parseInt(digits, 16));
  });
}

const DOT_SEGMENT = /(?:^|\/)\.{1,2}(?:\/|$)/;

/**
 * Percent-encodes a byte string for use in a path. Slashes are normally left as they are.
 *
 * Keys with a `.` or `..` segment are an exception. Clients resolve such segments before they send
 * a path, even if the dots are encoded as `%2E`. For example, `jobs/../other` would become `other`.
 * The slashes in such keys are therefore encoded as `%2F`, which makes the whole key a single
 * segment.
 */
export const encodeBytes = (bytes: string): string => {
  const path = bytes.replace(
    /[^A-Za-z0-9\-._~/!$&'()*+,;=:@]/g,
    one => `%${one.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`,
  );
  return DOT_SEGMENT.test(path) ? path.replaceAll("/", "%2F") : path;
};

/** Parses the original request's query into byte strings. A name without `=` has the value "". */
export function queryOf(originalUrl: string): Map<string, string> {
  const query = new Map<string, string>();
  const start = originalUrl.indexOf("?");
  if (start < 0) return query;
  for (const pair of originalUrl.slice(start + 1).split("&")) {
    if (pair === "") continue;
    const equals = pair.indexOf("=");
    const name = decodeForm(equals < 0 ? pair : pair.slice(0, equals), "query");
    if (query.has(name)) throw refuse(name, `${name} is given twice`);
    query.set(name, equals < 0 ? "" : decodeForm(pair.slice(equals + 1), name));
  }
  return query;
}

const decodeForm = (text: string, what: string): string =>
  decodeBytes(text.replaceAll("+", " "), what);
