/**
 * Implements `--auto-tls` and `--peer-auto-tls`. It creates a CA for the node, and a certificate
 * signed by that CA. Clients trust the CA, so they need no change when the certificate is renewed.
 */
import { createHash, createPrivateKey, generateKeyPairSync, X509Certificate } from "node:crypto";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "../configuration-error.js";
import { writeDurably } from "../durable-file.js";
import type { NodeLogger } from "../logger.js";
import { type Certificates, openCertificates } from "./certificates.js";
import { makeCertificate } from "./der.js";
import type { TlsSettings } from "./settings.js";

const DAY_MS = 86_400_000;
/**
 * The CA is valid at all times. Clients keep a copy of the CA, so the CA must never need replacing,
 * even if the clock was wrong at the first start. RFC 5280, section 4.1.2.5, defines this end date
 * as "no expiry".
 */
const ALWAYS = { from: new Date(0), until: new Date("9999-12-31T23:59:59Z") };
const CERTIFICATE_DAYS = 365;
const RENEW_DAYS = 120;
/**
 * How often to check whether the certificate needs renewal. The interval is short, because a
 * machine without a hardware clock learns the time only after it has booted. A certificate that was
 * created before then has wrong dates and must be replaced quickly.
 */
const RENEW_EVERY_MS = 60_000;
/** Certificates are backdated, because the clocks of clients may be behind. */
const BEFORE_MS = 3_600_000;

export interface OwnCertificates {
  readonly certFile: string;
  readonly keyFile: string;
  /** The path of the CA certificate, which clients need. */
  readonly caFile: string;
  /** The SHA-256 fingerprint of the CA's certificate, in the format that openssl prints. */
  readonly caFingerprint: string;
}

function newKey() {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return {
    publicKey,
    privateKey,
    pem: String(privateKey.export({ type: "pkcs8", format: "pem" })),
  };
}

const aYear = () => ({
  from: new Date(Date.now() - BEFORE_MS),
  until: new Date(Date.now() + CERTIFICATE_DAYS * DAY_MS),
});

function makeCa(certFile: string, keyFile: string): void {
  const { publicKey, privateKey, pem } = newKey();
  const subject = `holdfast CA ${createHash("sha256").update(pem).digest("hex").slice(0, 8)}`;
  const names = { subject, issuer: subject, hosts: [] };
  writeDurably(keyFile, pem);
  writeDurably(
    certFile,
    makeCertificate({ ...names, ...ALWAYS, publicKey, signingKey: privateKey }),
  );
}

/**
 * Returns null if either file is missing or damaged, or if the key does not match the certificate.
 */
function readPair(certFile: string, keyFile: string): X509Certificate | null {
  try {
    const certificate = new X509Certificate(readFileSync(certFile));
    return certificate.checkPrivateKey(createPrivateKey(readFileSync(keyFile)))
      ? certificate
      : null;
  } catch {
    // The caller then generates a new pair. If the directory is unusable, that step reports the
    // error.
    return null;
  }
}

/**
 * Whether the certificate is valid, is not due for renewal, is signed by `ca` and covers all hosts.
 */
function isGood(certificate: X509Certificate, ca: X509Certificate, hosts: readonly string[]) {
  const daysLeft = (Date.parse(certificate.validTo) - Date.now()) / DAY_MS;
  const isBegun = Date.parse(certificate.validFrom) <= Date.now();
  const has = (host: string): boolean =>
    (certificate.checkHost(host) ?? certificate.checkIP(host)) !== undefined;
  const isInTime = isBegun && daysLeft > RENEW_DAYS;
  return isInTime && certificate.verify(ca.publicKey) && hosts.every(has);
}

/**
 * Reads one of the CA's files. A damaged CA is not replaced automatically, because clients would
 * not trust a new CA.
 */
function readCa<T>(file: string, parse: (content: Buffer) => T): T {
  const content = readFileSync(file);
  try {
    return parse(content);
  } catch {
    throw new Error(
      `${file} is damaged. Restore it from a copy, or delete the directory and give all clients the new CA certificate`,
    );
  }
}

/** Generates any missing files in `directory`, and renews a certificate that expires soon. */
export function ownCertificates(directory: string, hosts: readonly string[]): OwnCertificates {
  const at = (name: string): string => join(directory, name);
  const [caFile, caKeyFile] = [at("ca.crt"), at("ca.key")];
  const [certFile, keyFile] = [at("node.crt"), at("node.key")];
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    if (!existsSync(caFile)) makeCa(caFile, caKeyFile);
    const ca = readCa(caFile, content => new X509Certificate(content));
    const present = readPair(certFile, keyFile);
    if (present === null || !isGood(present, ca, hosts)) {
      const signingKey = readCa(caKeyFile, createPrivateKey);
      const { publicKey, pem } = newKey();
      const issuer = ca.subject.replace(/^CN=/, "");
      const names = { subject: hosts[0] ?? "holdfast", issuer, hosts };
      writeDurably(keyFile, pem);
      writeDurably(certFile, makeCertificate({ ...names, ...aYear(), publicKey, signingKey }));
    }
    return { certFile, keyFile, caFile, caFingerprint: ca.fingerprint256 };
  } catch (error) {
    throw new ConfigurationError(
      `cannot generate a certificate in ${directory}: ${(error as Error).message}`,
    );
  }
}

/** Like `ownCertificates`, but also renews the certificate while the node runs. */
export function openOwnCertificates(
  directory: string,
  hosts: readonly string[],
  settings: TlsSettings,
  logger: NodeLogger,
): OwnCertificates & { readonly certificates: Certificates } {
  const own = ownCertificates(directory, hosts);
  const certificates = openCertificates({ ...settings, pair: own }, logger);
  const renewal = setInterval(() => {
    try {
      ownCertificates(directory, hosts);
    } catch (error) {
      logger.error({ err: error }, "cannot renew the node's generated certificate");
    }
  }, RENEW_EVERY_MS).unref();
  return {
    ...own,
    certificates: {
      get current() {
        return certificates.current;
      },
      follow: use => certificates.follow(use),
      stop() {
        clearInterval(renewal);
        certificates.stop();
      },
    },
  };
}
