/** Parses the arguments of `connect` into WebSocket URLs and credentials. */

import { NAMESPACE_PATH, parseEndpoint, pathProblem, withoutInvisible } from "holdfast-protocol";
import { checkText, invalid, listFrom } from "../arguments.js";
import type { Platform } from "../platform.js";
import type { ConnectOptions } from "../types.js";

export type Endpoints = string | readonly string[];

export interface ConnectArguments<Options> {
  readonly endpoints: Endpoints | undefined;
  readonly options: Options | undefined;
}

/** Throws `INVALID_PARAMETER` if endpoints are given twice. */
export function connectArguments<Options extends { readonly endpoints?: Endpoints }>(
  first: Endpoints | Options | undefined,
  second: Options | undefined,
): ConnectArguments<Options> {
  const isOptions = typeof first === "object" && first !== null && !Array.isArray(first);
  if (isOptions && second !== undefined)
    throw invalid("connect", "called with (endpoints, options) or with (options)");
  const options = isOptions ? (first as Options) : second;
  const endpoints = isOptions ? undefined : (first as Endpoints | undefined);
  if (typeof options !== "object" || options === null || !("endpoints" in options))
    return { endpoints, options };
  const { endpoints: named, ...others } = options;
  if (endpoints !== undefined && named !== undefined)
    throw invalid("endpoints", "passed either as the first argument or as an option, not both");
  return { endpoints: endpoints ?? named, options: others as Options };
}

/**
 * Accepts `http://host:port`, `https://host:port` or `host:port`, each with an optional namespace.
 * Several endpoints can be given as an array or a comma-separated string. Throws
 * `INVALID_PARAMETER`, naming the invalid endpoint.
 */
export function webSocketUrls(endpoints: Endpoints, hasTlsOptions = false): readonly string[] {
  const list = splitEndpoints("endpoints", endpoints);
  if (list.length === 0)
    throw invalid("endpoints", "at least one URL, such as http://127.0.0.1:2379");
  const urls = list.map(endpoint => webSocketUrl(endpoint, hasTlsOptions));
  // After a failover to another namespace, the client's locks would exclude nobody.
  const other = urls.findIndex(url => pathIn(url) !== pathIn(urls[0] ?? ""));
  if (other < 0) return urls;
  const differing = `"${list[0]}" and "${list[other]}" have different paths`;
  throw invalid("endpoints", `in the same namespace; ${differing}`);
}

const URL_PARTS = /^((?:[a-z]+:\/\/)?[^/]*)(.*?)(?:\/v1\/ws|\/)?$/is;

/** Returns the scheme, host and port of an endpoint or a WebSocket URL. */
export const originIn = (url: string): string => url.replace(URL_PARTS, "$1");

/** Returns the path that selects a namespace, such as `/ns/staging`, or "" if there is none. */
export const pathIn = (url: string): string => url.replace(URL_PARTS, "$2");

export const namespaceIn = (url: string): string => pathIn(url).slice(NAMESPACE_PATH.length);

/**
 * Returns the indexes in `urls` of the preferred endpoints, which may omit the path. Throws
 * `INVALID_PARAMETER`.
 */
export function preferredAmong(
  urls: readonly string[],
  preferred: Endpoints = [],
  hasTlsOptions = false,
): readonly number[] {
  return splitEndpoints("preferredEndpoints", preferred).map(endpoint => {
    const wanted = webSocketUrl(endpoint, hasTlsOptions);
    const at = urls.findIndex(
      url =>
        originIn(url).toLowerCase() === originIn(wanted).toLowerCase() &&
        ["", pathIn(url)].includes(pathIn(wanted)),
    );
    if (at < 0) throw invalid("preferredEndpoints", `among the endpoints; "${endpoint}" is not`);
    return at;
  });
}

const splitEndpoints = (parameter: string, endpoints: Endpoints): string[] =>
  listFrom(parameter, endpoints, "a URL such as http://127.0.0.1:2379, or an array of URLs")
    .flatMap(text => text.split(","))
    .map(withoutInvisible)
    .filter(text => text !== "");

function webSocketUrl(endpoint: string, hasTlsOptions: boolean): string {
  const parsed = parseEndpoint(endpoint, hasTlsOptions);
  if (parsed === null) {
    const problem = pathProblem(endpoint);
    const why = `"${endpoint}" is not valid${problem === null ? "" : `: ${problem}`}`;
    throw invalid("endpoints", `URLs such as http://127.0.0.1:2379; ${why}`);
  }
  return `${parsed.isSecure ? "wss" : "ws"}://${parsed.authority}${parsed.path}/v1/ws`;
}

/**
 * Warns a user who has configured TLS that credentials will be sent without it. This is not an
 * error, because clients list both kinds of endpoints while a cluster is being moved to TLS.
 */
export function warnOfPlainText(platform: Platform, urls: readonly string[]): void {
  const plain = urls.filter(url => url.startsWith("ws:"));
  if (platform.hasTlsOptions !== true || plain.length === 0) return;
  const shown = plain.map(url => url.replace(/^ws/, "http").replace(/\/v1\/ws$/, "")).join(", ");
  platform.warn?.(
    `TLS is configured, but the credentials are sent unencrypted to ${shown}; use https:// instead`,
  );
}

/**
 * Returns the index in `urls` (as returned by {@link webSocketUrls}) of the member that advertises
 * `clientUrls`, or -1 if the member is not listed. Only the caller's endpoints are used, because
 * the URLs that a node advertises may be unreachable from the client.
 */
export function endpointAmong(urls: readonly string[], clientUrls: unknown): number {
  if (!Array.isArray(clientUrls)) return -1;
  const texts = clientUrls.filter(url => typeof url === "string");
  const addresses = texts.map(url => originIn(url).replace(/^http/, "ws"));
  return urls.findIndex(url => addresses.includes(originIn(url)));
}

type Token = NonNullable<ConnectOptions["token"]>;

/** Returns the token that each connection presents, if any. Throws `INVALID_PARAMETER`. */
export function shownToken({ token, user, password }: ConnectOptions): Token | undefined {
  if (user === undefined) {
    if (password !== undefined) throw invalid("password", "given together with a user");
    if (token !== undefined && typeof token !== "function") checkText("token", token);
    return token;
  }
  checkText("user", user);
  if (token !== undefined) throw invalid("token", "omitted if a user is given");
  if (user.includes(":")) throw invalid("user", "a name without a colon");
  if (typeof password !== "function") {
    checkText("password", password);
    return basic(user, password ?? "");
  }
  return async () => {
    const text: unknown = await password();
    checkText("password", text);
    return basic(user, text as string);
  };
}

/** Encodes HTTP Basic credentials. A password read from a file may have a trailing newline. */
function basic(user: string, password: string): string {
  const bytes = new TextEncoder().encode(`${user}:${password.replace(/[\r\n]+$/, "")}`);
  return `Basic ${btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(""))}`;
}
