/** Determines when a node's certificates stop working. All times are Unix milliseconds. */
import { X509Certificate } from "node:crypto";
import type { SecureContextOptions } from "node:tls";
import { CERTIFICATE_WARNING_MS, warningScale } from "../../base/certificate-expiry.js";

export interface Expiry {
  readonly endMs: number;
  readonly lifetimeMs: number;
}

export interface Expiries {
  /** The certificates in the certificate file, which may contain intermediate CAs. */
  readonly chain: readonly Expiry[];
  /** The trusted CAs that cover the node's own chain, and the trusted CA that expires last. */
  readonly trust: readonly Expiry[];
}

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

const parseAll = (pem: SecureContextOptions["ca"]): X509Certificate[] =>
  (String(pem).match(CERTIFICATE) ?? []).map(block => new X509Certificate(block));

function expiryOf({ validFrom, validTo }: X509Certificate): Expiry {
  const endMs = Date.parse(validTo);
  // Nothing rejects a certificate whose dates are equal or reversed, and the lifetime is a divisor.
  return { endMs, lifetimeMs: Math.max(1_000, endMs - Date.parse(validFrom)) };
}

const latestFirst = (a: X509Certificate, b: X509Certificate): number =>
  expiryOf(b).endMs - expiryOf(a).endMs;

/** Follows the issuers upwards. A CA that was renewed with the same key replaces its predecessor. */
function issuersOf(
  certificate: X509Certificate,
  cas: readonly X509Certificate[],
): X509Certificate[] {
  const issuers = cas.filter(ca => certificate.checkIssued(ca) && certificate.verify(ca.publicKey));
  const [latest] = issuers.sort(latestFirst);
  if (latest === undefined) return [];
  const others = cas.filter(ca => !issuers.includes(ca));
  return [latest, ...issuersOf(latest, others)];
}

/** Every diagnosis asks for the times, and a bundle of CAs is slow to parse. */
const known = new WeakMap<SecureContextOptions, Expiries>();

export function expiriesOf(certificates: SecureContextOptions): Expiries {
  let expiries = known.get(certificates);
  if (expiries !== undefined) return expiries;
  const [chain, cas] = [parseAll(certificates.cert), parseAll(certificates.ca)];
  const lastCa = cas.toSorted(latestFirst).slice(0, 1);
  expiries = {
    chain: chain.map(expiryOf),
    trust: [...lastCa, ...chain.flatMap(one => issuersOf(one, cas))].map(expiryOf),
  };
  known.set(certificates, expiries);
  return expiries;
}

export function allExpiriesOf(certificates: SecureContextOptions): Expiry[] {
  const { chain, trust } = expiriesOf(certificates);
  return [...chain, ...trust];
}

/** Returns the expiry that is furthest into its warning period, if any such period has begun. */
export function mostUrgent(
  expiries: readonly Expiry[],
  periodMs: number,
  nowMs: number,
): Expiry | undefined {
  const scaledLeftMs = ({ endMs, lifetimeMs }: Expiry): number =>
    (endMs - nowMs) / warningScale(lifetimeMs);
  const due = expiries.filter(expiry => scaledLeftMs(expiry) < periodMs);
  return due.sort((a, b) => scaledLeftMs(a) - scaledLeftMs(b))[0];
}

/**
 * Returns the expiry for the diagnosis and the alert. The first expiry is only the fallback,
 * because a fresh short-lived certificate must not hide a CA that needs renewal.
 */
export function reportedExpiry(certificates: SecureContextOptions, nowMs: number): Expiry {
  const all = allExpiriesOf(certificates);
  return (
    mostUrgent(all, CERTIFICATE_WARNING_MS, nowMs) ??
    all.reduce((first, next) => (next.endMs < first.endMs ? next : first))
  );
}
