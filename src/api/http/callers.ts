/**
 * Checks the Origin and Host headers. Requests from web pages of foreign origins are rejected. Host
 * names that are not on the allowlist are also rejected, to prevent DNS rebinding. Clients other
 * than browsers send no Origin, so only the Host check applies to those clients.
 */

import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";
import type { Failure } from "../../replica/coordinator/index.js";

export interface AllowedCallers {
  /** Allowed origins, such as `https://ops.example.com`. `*` allows all origins. */
  readonly origins: readonly string[];
  /**
   * Allowed host names, in addition to IP literals and `localhost`. `*.example.com` allows all
   * subdomains, and `*` allows every name.
   */
  readonly hosts: readonly string[];
}

/**
 * Whether the request comes from a browser. Neither header is enough on its own: browsers omit
 * `Origin` for images, links and same-origin GETs, and they omit `Sec-Fetch-Mode` for remote
 * requests without TLS.
 */
export const isFromBrowser = (headers: IncomingHttpHeaders): boolean =>
  headers.origin !== undefined ||
  headers["sec-fetch-mode"] !== undefined ||
  (headers["user-agent"] ?? "").startsWith("Mozilla/");

/** Returns the lowercase host of a Host header or URL, without port, brackets or trailing dot. */
export function hostName(text: string): string {
  const authority = text.replace(/^[a-z][a-z0-9+.-]*:\/\//i, "").replace(/\/.*$/, "");
  const bracketed = /^\[([^\]]*)\](?::\d*)?$/.exec(authority);
  const name = bracketed?.[1] ?? authority.replace(/:\d*$/, "");
  return name.toLowerCase().replace(/\.$/, "");
}

/** Normalizes an origin to the form that browsers send, without a path or a default port. */
function normalOrigin(origin: string): string {
  const lower = origin.toLowerCase().replace(/\/$/, "");
  return /^https?:\/\//.test(lower) && URL.canParse(lower) ? new URL(lower).origin : lower;
}

/**
 * Whether the origin matches the Host header. The caller must have checked the Host header already.
 */
const isOwnPage = (origin: string, host: string | undefined): boolean =>
  host !== undefined &&
  /^https?:\/\/(.+)$/i.exec(origin)?.[1]?.toLowerCase() === host.toLowerCase();

/** Returns the origins of the members' web UIs. For `127.0.0.1`, `localhost` is included too. */
export const memberOrigins = (urls: readonly string[]): string[] => [
  ...new Set(
    urls.flatMap(url => {
      const origin = normalOrigin(url);
      const { hostname, port } = URL.canParse(origin)
        ? new URL(origin)
        : { hostname: "", port: "" };
      return hostname === "127.0.0.1" ? [origin, `http://localhost:${port}`] : [origin];
    }),
  ),
];

const notEmpty = (text: string): boolean => text !== "";

export class Callers {
  readonly #origins: ReadonlySet<string>;
  readonly #hosts: ReadonlySet<string>;
  readonly #memberUrls: () => readonly string[];
  #certified: ReadonlySet<string> = new Set();

  /** The origins in `memberUrls` are allowed too, because all members serve the same web UI. */
  constructor(allowed: AllowedCallers, memberUrls: () => readonly string[] = () => []) {
    this.#memberUrls = memberUrls;
    this.#origins = new Set(allowed.origins.filter(notEmpty).map(normalOrigin));
    this.#hosts = new Set(["localhost", ...allowed.hosts.map(hostName).filter(notEmpty)]);
  }

  /** Also allows the host names in the node's certificate, until the next call replaces them. */
  setCertifiedHosts(names: readonly string[]): void {
    this.#certified = new Set(names.map(hostName));
  }

  /**
   * Returns null if the request is accepted. An HTTP/1.0 request without a Host header is accepted.
   * That is safe because the Host check protects against browsers, which always send the header.
   */
  refusal(headers: IncomingHttpHeaders): Failure | null {
    const { host, origin } = headers;
    if (host !== undefined) {
      const name = hostName(host);
      if (!this.#answersTo(name)) return forbiddenHost(name);
    }
    if (origin !== undefined && !isOwnPage(origin, host) && !this.allows(origin))
      return forbiddenOrigin(origin);
    return null;
  }

  allows(origin: string): boolean {
    const normal = normalOrigin(origin);
    if (this.#origins.has("*") || this.#origins.has(normal)) return true;
    return memberOrigins(this.#memberUrls()).includes(normal);
  }

  #answersTo(name: string): boolean {
    const isListed = (host: string): boolean => this.#hosts.has(host) || this.#certified.has(host);
    if (isIP(name) !== 0 || isListed(name) || this.#hosts.has("*")) return true;
    for (let dot = name.indexOf("."); dot >= 0; dot = name.indexOf(".", dot + 1))
      if (isListed(`*${name.slice(dot)}`)) return true;
    return false;
  }
}

function forbiddenHost(name: string): Failure {
  const host = name.slice(0, 255);
  const message =
    `unknown host name "${host}" in the Host header: start this node with ` +
    `--allowed-hosts=${host || "NAME"}, or with --allowed-hosts='*' to allow every name`;
  return { code: "FORBIDDEN_HOST", message, details: { host } };
}

function forbiddenOrigin(sent: string): Failure {
  const origin = sent.slice(0, 255);
  const message = `requests from the origin ${origin} are not allowed: start this node with --allowed-origins=${origin} to allow them`;
  return { code: "FORBIDDEN_ORIGIN", message, details: { origin } };
}
