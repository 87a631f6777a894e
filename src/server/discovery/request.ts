/** HTTP requests to a discovery service. */

const WITHIN_MS = 10_000;

export interface ServiceAnswer {
  readonly status: number;
  /** Null if the body is not JSON. */
  readonly body: unknown;
}

/** Returns the cause of a network error, because the message of `fetch` is only "fetch failed". */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { cause } = error;
  const code = cause instanceof Error && "code" in cause ? `${String(cause.code)}: ` : "";
  return cause instanceof Error ? code + cause.message : error.message;
}

/**
 * Moves the user name and password from the URL to a header, because `fetch` rejects URLs that
 * contain credentials.
 */
function withUser(url: URL): { readonly href: string; readonly headers: Record<string, string> } {
  if (url.username === "") return { href: url.href, headers: {} };
  const bare = new URL(url);
  bare.username = "";
  bare.password = "";
  const user = `${decodeURIComponent(url.username)}:${decodeURIComponent(url.password)}`;
  const authorization = `Basic ${Buffer.from(user).toString("base64")}`;
  return { href: bare.href, headers: { authorization } };
}

/** Formats the URL for messages, with any password removed. */
export function shownUrl(url: URL): string {
  const shown = new URL(url);
  shown.username = "";
  shown.password = "";
  return shown.href;
}

/**
 * Sends a request. Rejects if there is no response, or if the status code indicates an error that
 * may be temporary.
 */
export async function ask(
  url: URL,
  method: "GET" | "PUT" | "POST",
  body?: URLSearchParams | string,
): Promise<ServiceAnswer> {
  const { href, headers } = withUser(url);
  let response: Response;
  let text: string;
  try {
    response = await fetch(href, {
      method,
      headers,
      signal: AbortSignal.timeout(WITHIN_MS),
      ...(body === undefined ? {} : { body }),
    });
    text = await response.text();
  } catch (error) {
    throw new Error(`${shownUrl(url)} did not respond: ${reasonOf(error)}`, { cause: error });
  }
  const { status } = response;
  if (status >= 500 || status === 429)
    throw new Error(`${shownUrl(url)} returned HTTP ${status}: ${text.slice(0, 200).trim()}`);
  return { status, body: jsonIn(text) };
}

function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
