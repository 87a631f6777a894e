/**
 * Diagnoses a failed WebSocket handshake by requesting the same URL over HTTP. If the page's origin
 * is allowed, the response contains the node's error message. If the browser does not let the page
 * read the response, the node has rejected the page's origin.
 */
import { unsupportedNamespace } from "../core/connection/endpoint-failures.js";

/** The timeout is short because the failed handshake has already taken time. */
const WITHIN_MS = 1000;

interface ErrorResponse {
  readonly error?: { readonly code?: unknown; readonly message?: unknown };
}

/** Browsers may also block access to private networks, without telling the page. */
const UNREACHABLE = "unreachable, or blocked by the browser";

/** Returns a human-readable reason for the failure. Never rejects. */
export async function whyRefused(webSocketUrl: string): Promise<string> {
  const url = webSocketUrl.replace(/^ws/, "http");
  try {
    await request(url, "no-cors");
  } catch {
    return UNREACHABLE;
  }
  try {
    const response = await request(url, "cors");
    return messageOf((await response.json()) as ErrorResponse, url);
  } catch {
    return closedToThisPage(url);
  }
}

const request = (url: string, mode: RequestMode): Promise<Response> =>
  fetch(url, {
    mode,
    cache: "no-store",
    credentials: "omit",
    signal: AbortSignal.timeout(WITHIN_MS),
  });

function messageOf({ error }: ErrorResponse, url: string): string {
  // `INVALID_REQUEST` is the node's normal response to a request without an upgrade header. The
  // request has therefore passed the node's other checks, which an upgrade request would pass too.
  if (error?.code === "INVALID_REQUEST")
    return "the node responds over HTTP, but the WebSocket failed";
  const { code, message } = error ?? {};
  return unsupportedNamespace(url, code, message) ?? `${String(code)}: ${String(message)}`;
}

/**
 * Explains that the node rejected the page's origin. A node also rejects unknown host names, to
 * prevent DNS rebinding. The page cannot read the response to see which check failed, so the
 * message also mentions `--allowed-hosts` if the URL contains a host name.
 */
function closedToThisPage(url: string): string {
  const { hostname } = new URL(url);
  const isName = hostname !== "localhost" && /[a-z]/i.test(hostname) && !hostname.startsWith("[");
  const orHost = isName ? `, or --allowed-hosts=${hostname} (FORBIDDEN_HOST)` : "";
  return (
    `the node rejects pages from ${origin} (FORBIDDEN_ORIGIN): ` +
    `start the node with --allowed-origins=${origin}${orHost}`
  );
}
