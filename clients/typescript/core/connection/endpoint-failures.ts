/** Explains to the user why the client has no connection. */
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
