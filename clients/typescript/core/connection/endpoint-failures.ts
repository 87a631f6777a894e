/** Explains to the user why the client has no connection. */
import { namespaceIn } from "./connect-arguments.js";
import type { ConnectionAttempt } from "./connection-attempt.js";

export const LOGIN_PENDING =
  "a node accepted the connection but has not verified the password yet; " +
  "it may be busy or have no quorum (increase the timeout, or use a token)";

/** The endpoint as given by the user. */
export const endpointOf = ({ target }: ConnectionAttempt): string =>
  target.url.replace(/^ws/, "http").replace(/\/v1\/ws$/, "");

/** Lists the last failure of each endpoint. Endpoints with the same reason are listed together. */
export function describeFailures(reasons: ReadonlyMap<string, string>): string {
  const urlsByReason = new Map<string, string[]>();
  for (const [url, reason] of reasons) {
    const urls = urlsByReason.get(reason);
    if (urls === undefined) urlsByReason.set(reason, [url]);
    else urls.push(url);
  }
  return [...urlsByReason].map(([reason, urls]) => `${urls.join(", ")}: ${reason}`).join("; ");
}

/**
 * Returns the reason to report if a node's error for `url` shows that the node predates namespaces,
 * or else null. The node's own message suggests `/v1/ws`, where the client's names would differ.
 */
export function unsupportedNamespace(url: string, code: unknown, message: unknown): string | null {
  const namespace = namespaceIn(url.replace(/\?.*/, ""));
  // A request without an Upgrade header gets `NOT_FOUND`.
  const isUnknownPath =
    code === "NOT_FOUND" || String(message).startsWith("this path does not accept WebSockets");
  if (namespace === "" || !isUnknownPath) return null;
  return `the namespace ${namespace} needs Holdfast 0.13.0 or later; upgrade the node`;
}
