/** Determines when a node's certificates stop working. All times are Unix milliseconds. */
import { X509Certificate } from "node:crypto";
import type { SecureContextOptions } from "node:tls";

export interface Expiries {
  /** The first expiry in the certificate file, which may contain intermediate CAs. */
  readonly chainMs: number;
  /** When the trusted CAs no longer cover the node's own chain, or have all expired. */
  readonly trustMs: number;
}

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

const parseAll = (pem: SecureContextOptions["ca"]): X509Certificate[] =>
  (String(pem).match(CERTIFICATE) ?? []).map(block => new X509Certificate(block));

const expiryOf = ({ validTo }: X509Certificate): number => Date.parse(validTo);

/** Follows the issuers upwards. A CA that was renewed with the same key replaces its predecessor. */
function expiryOfIssuers(certificate: X509Certificate, cas: readonly X509Certificate[]): number {
  const issuers = cas.filter(ca => certificate.checkIssued(ca) && certificate.verify(ca.publicKey));
  const [latest] = issuers.sort((a, b) => expiryOf(b) - expiryOf(a));
  if (latest === undefined) return Number.POSITIVE_INFINITY;
  const others = cas.filter(ca => !issuers.includes(ca));
  return Math.min(expiryOf(latest), expiryOfIssuers(latest, others));
}

/** Every diagnosis asks for the times, and a bundle of CAs is slow to parse. */
const known = new WeakMap<SecureContextOptions, Expiries>();

export function expiriesOf(certificates: SecureContextOptions): Expiries {
  let expiries = known.get(certificates);
  if (expiries !== undefined) return expiries;
  const [chain, cas] = [parseAll(certificates.cert), parseAll(certificates.ca)];
  const lastCaMs = cas.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...cas.map(expiryOf));
  expiries = {
    chainMs: Math.min(...chain.map(expiryOf)),
    trustMs: Math.min(lastCaMs, ...chain.map(one => expiryOfIssuers(one, cas))),
  };
  known.set(certificates, expiries);
  return expiries;
}
