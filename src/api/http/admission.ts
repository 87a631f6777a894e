/**
 * Decides whether a listener serves a connection. A rejected connection stays open, so that each
 * request on it gets a response that explains the rejection.
 */
import type { Socket } from "node:net";
import type { Failure } from "../../replica/coordinator/index.js";
import { clientCertificate, usesTls } from "../../transport/tls.js";

/** The requirements that a connection must meet before a listener serves it. */
export interface ConnectionRules {
  readonly requiresTls: boolean;
  readonly requiresClientCertificate: boolean;
}

/**
 * Returns the error that every request on the connection gets, or null if the connection is
 * accepted.
 */
export function tlsRejection(
  socket: Socket,
  { requiresTls, requiresClientCertificate }: ConnectionRules,
): Failure | null {
  if (!usesTls(socket)) return requiresTls ? PLAIN : null;
  const certificate = requiresClientCertificate ? clientCertificate(socket) : null;
  if (certificate === null) return null;
  const { authorized, authorizationError, hasCertificate } = certificate;
  if (authorized && hasCertificate) return null;
  const reason = hasCertificate ? authorizationError : "missing";
  return { code: "NOT_AUTHENTICATED", message: messageOf(reason), details: { reason } };
}

export const isLocal = ({ remoteAddress = "" }: Socket): boolean =>
  /^(?:::ffff:)?127\.|^::1$/.test(remoteAddress);

/**
 * The error that remote clients get if a port requires access control but access control is
 * disabled.
 */
export const ACCESS_CONTROL_OFF: Failure = {
  code: "NOT_AUTHENTICATED",
  message:
    "authentication is off, so this port serves only local clients; run `holdfast auth enable` " +
    "on the node's machine through a loopback address. If the node does not listen on loopback, " +
    "or its certificate does not cover loopback, temporarily add http://127.0.0.1:12379 to " +
    "--listen-client-urls, and pass that URL in --endpoints",
  details: { reason: "off" },
};

/** Replaces {@link ACCESS_CONTROL_OFF} until a leader has confirmed the node's state. */
export const ACCESS_CONTROL_UNKNOWN: Failure = {
  code: "UNAVAILABLE",
  message:
    "this node has not caught up with a leader since it started; nothing was done, so retry on " +
    "this or another node",
  details: { isStarting: true },
};

const PLAIN: Failure = {
  code: "TLS_REQUIRED",
  message: "this port requires TLS: use https:// in the node's URL",
};

const MEANINGS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "has expired",
  CERT_NOT_YET_VALID: "is not valid yet",
  CERT_REVOKED: "was revoked",
  CRL_HAS_EXPIRED: "cannot be checked: the node's certificate revocation list has expired",
  UNABLE_TO_GET_CRL: "cannot be checked: the node has no certificate revocation list for its CA",
  INVALID_PURPOSE: "is not valid for client authentication (extendedKeyUsage)",
};

function messageOf(reason: string): string {
  if (reason === "missing") return "client certificate missing: this node requires one";
  const meaning = MEANINGS[reason] ?? "is not signed by a CA that this node trusts";
  return `the client certificate ${meaning} (${reason})`;
}
