/** Explains why a connection could not be opened. */
import type { IncomingMessage } from "node:http";
import { unsupportedNamespace } from "../core/connection/endpoint-failures.js";
import type { WireEvents } from "../core/index.js";

type Refusal = NonNullable<Parameters<WireEvents["onClose"]>[1]>;

const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection reset",
  EHOSTUNREACH: "no route to this host",
  ENETUNREACH: "no route to this network",
  ENOTFOUND: "no such host name",
  EAI_AGAIN: "the DNS server did not respond",
  ETIMEDOUT: "connection timed out",
};

/**
 * Describes a connection error. For a host with several addresses, Node reports a code but no
 * message.
 */
export function reasonOf(error: Error): string {
  const code = String((error as NodeJS.ErrnoException).code ?? "");
  const reason = REASONS[code];
  if (reason !== undefined) return `${reason} (${code})`;
  return error.message === "" ? code : error.message;
}

const MAX_BYTES = 16_384;
/**
 * The HTTP statuses for timeouts and rate limits, which are temporary. Other client errors are
 * permanent.
 */
const PASSING = new Set([408, 425, 429]);

/** Interprets the response of a server that did not accept the upgrade. Never rejects. */
export async function refusalOf(
  response: IncomingMessage,
  url: string,
): Promise<{ readonly reason: string; readonly refusal?: Refusal }> {
  const status = response.statusCode ?? 0;
  const error = errorIn(await textOf(response));
  const reason = error === null ? answerOf(status) : messageOf(error, url);
  if (status < 400 || status >= 500 || PASSING.has(status)) return { reason };
  const code = error?.code ?? "UNAVAILABLE";
  return { reason, refusal: { ...error, code, message: reason } };
}

async function textOf(response: IncomingMessage): Promise<string> {
  let text = "";
  try {
    for await (const chunk of response.setEncoding("utf8")) {
      text += String(chunk);
      if (text.length > MAX_BYTES) break;
    }
  } catch {
    // Use whatever part of the body has arrived.
  }
  return text;
}

/** Returns the Holdfast error in the body, or null if the response is not from a Holdfast node. */
function errorIn(text: string): Refusal | null {
  try {
    const { error } = JSON.parse(text) as { readonly error?: Refusal };
    return typeof error?.code === "string" && typeof error.message === "string" ? error : null;
  } catch {
    return null;
  }
}

function messageOf({ code, message }: Refusal, url: string): string {
  // The node received a plain HTTP request, which means that a proxy removed the upgrade headers.
  const hint =
    code === "INVALID_REQUEST" ? "; any proxy must forward the Upgrade and Connection headers" : "";
  return unsupportedNamespace(url, code, message) ?? `${String(message)}${hint}`;
}

const answerOf = (status: number): string =>
  `HTTP ${status} instead of a WebSocket: not a Holdfast node, or a proxy in front of it has failed`;
