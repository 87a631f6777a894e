/**
 * Decides which advertised addresses a client may dial. A client presents its credentials before it
 * learns who answers, so this decision is the only protection of the credentials. The rules are
 * specified under "Discovering members" in docs/internals/client-rules.md.
 */
import { parseEndpoint } from "holdfast-protocol";
import { invalid, listFrom, switchOf } from "../arguments.js";
import type { TlsFacts } from "../platform.js";
import { originIn, pathIn } from "./connect-arguments.js";
import {
  type Host,
  type HostPattern,
  isLinkLocal,
  isLoopback,
  isWildcard,
  parseHost,
  parsePattern,
} from "./hosts.js";

export interface Address {
  /** The WebSocket URL. */
  readonly url: string;
  /** The same for all spellings of one address. */
  readonly key: string;
  readonly host: Host;
  readonly isSecure: boolean;
}

/**
 * Parses an endpoint or one of the client's WebSocket URLs, for a client whose endpoints have
 * `path`. Returns null if the text is invalid or has another path.
 */
export function parseAddress(text: string, path = pathIn(text)): Address | null {
  const bare = text.trim();
  const endpoint = parseEndpoint(originIn(bare).toLowerCase());
  if (endpoint === null || !["", path].includes(pathIn(bare))) return null;
  const { authority, isSecure } = endpoint;
  const colon = authority.lastIndexOf(":");
  const host = parseHost(authority.slice(0, colon));
  const port = Number(authority.slice(colon + 1));
  if (host === null || port === 0) return null;
  const scheme = isSecure ? "wss" : "ws";
  const key = `${scheme} ${host.text} ${port}`;
  return { url: `${scheme}://${authority}${path}/v1/ws`, key, host, isSecure };
}

const EXPECTED = "true, false, or hosts such as 10.0.0.0/24,*.db.example";

/**
 * Parses the `discover` option into the hosts that it lists, which are none for `true`. Returns null
 * if discovery is off. Throws `INVALID_PARAMETER`.
 */
export function parseDiscover(option: unknown): readonly HostPattern[] | null {
  if (option === undefined) return null;
  const isOn = typeof option === "string" ? switchOf(option) : option;
  if (typeof isOn === "boolean") return isOn ? [] : null;
  const texts = listFrom("discover", option as string, EXPECTED)
    .flatMap(text => text.split(/[,\s]+/))
    .filter(text => text !== "");
  if (texts.length === 0) throw invalid("discover", EXPECTED);
  return texts.map(text => {
    const pattern = parsePattern(text);
    if (pattern !== null) return pattern;
    throw invalid("discover (HOLDFAST_DISCOVER)", `${EXPECTED}; "${text}" is not valid`);
  });
}

export interface AddressRules {
  /** The WebSocket URLs of the configured endpoints. */
  readonly configured: readonly string[];
  readonly patterns: readonly HostPattern[];
  /** Whether the client sends a token or a password. */
  readonly hasSecret: boolean;
  readonly tls: TlsFacts;
}

const ADVERTISE = "set --advertise-client-urls on that member";
const LIST = "list the host in the discover option or HOLDFAST_DISCOVER";

/**
 * Returns the address that `text` advertises, or the reason why the client must skip it. `via` is
 * the URL of the node that reported the address. Members advertise no namespace, so the address
 * gets the path of the configured endpoints.
 *
 * @internal
 */
export function judgeAddress(text: string, via: string, rules: AddressRules): Address | string {
  const address = parseAddress(text, pathIn(rules.configured[0] ?? ""));
  if (address === null) return `it is not a valid URL; ${ADVERTISE}`;
  const { host, key, isSecure } = address;
  const configured = rules.configured.flatMap(url => parseAddress(url) ?? []);
  if (configured.some(one => one.key === key)) return address;
  if (isWildcard(host)) return `it is a wildcard address; ${ADVERTISE}`;
  const viaHost = parseAddress(via)?.host;
  if (isLoopback(host) && (viaHost === undefined || !isLoopback(viaHost)))
    return `it is a loopback address of another machine; ${ADVERTISE}`;
  if (!isSecure && rules.configured.some(url => url.startsWith("wss:")))
    return "it uses http://, but the client is configured with https://";
  const isConfiguredHost = configured.some(one => one.host.text === host.text);
  if (isConfiguredHost || rules.patterns.some(matches => matches(host))) return address;
  return objectionToUnlisted(address, rules) ?? address;
}

function objectionToUnlisted({ host, isSecure }: Address, rules: AddressRules): string | null {
  const { patterns, hasSecret, tls } = rules;
  if (patterns.length > 0) return `its host is not listed; ${LIST}`;
  if (isLinkLocal(host)) return `it is a link-local address; ${LIST}`;
  if (!isSecure)
    return hasSecret
      ? `credentials would be sent to an unverified host without TLS; ${LIST}`
      : null;
  if (tls.identifiesCluster || !(hasSecret || tls.hasCertificate)) return null;
  return `credentials would be sent to a host that no private CA or server name verifies; ${LIST}`;
}
