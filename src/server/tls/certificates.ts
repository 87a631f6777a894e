/**
 * Reads the files that the TLS flags name, and reloads them when they change, so that certificates
 * can be renewed while the node runs.
 */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync, unwatchFile, watchFile } from "node:fs";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import { formatDuration, pemText } from "holdfast-protocol";
import { warningScale } from "../../base/certificate-expiry.js";
import { ConfigurationError } from "../configuration-error.js";
import type { NodeLogger } from "../logger.js";
import { allExpiriesOf, expiriesOf, mostUrgent } from "./expiry.js";
import type { TlsSettings } from "./settings.js";

/** TLS settings whose certificate and key come from files. */
export interface CertificateFiles extends TlsSettings {
  readonly pair: NonNullable<TlsSettings["pair"]>;
}

/**
 * The interval at which the files are polled. They are not watched, because Kubernetes updates them
 * by replacing a symbolic link in a parent directory, and a watch on the file would miss that
 * change.
 */
const LOOK_EVERY_MS = 10_000;
const DAY_MS = 86_400_000;
const WARN_MS = 30 * DAY_MS;

/** The first byte of every DER-encoded certificate and revocation list. */
const DER_SEQUENCE = 0x30;
const PEM = /-----BEGIN ([A-Z0-9 ]+)-----[\s\S]+?-----END \1-----/g;

function read(path: string): string {
  const bytes = readBytes(path);
  try {
    return pemText(path, bytes);
  } catch (error) {
    throw new ConfigurationError((error as Error).message);
  }
}

function readBytes(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    throw new ConfigurationError(`${path} cannot be read: ${(error as Error).message}`);
  }
}

/** Returns the PEM blocks of the given kind. Throws if there are none. */
function blocks(path: string, kind: string): readonly string[] {
  const found = [...read(path).matchAll(PEM)].filter(match => match[1] === kind);
  if (found.length > 0) return found.map(([block]) => block);
  throw new ConfigurationError(
    `${path} is not in PEM format: it has no "-----BEGIN ${kind}-----" line`,
  );
}

function parsed<T>(path: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw new ConfigurationError(`${path} cannot be used: ${(error as Error).message}`);
  }
}

/** Reads CRLs in PEM, or in DER, which is how certificate authorities publish them. */
function revocationLists(path: string): readonly string[] {
  const content = readBytes(path);
  if (content[0] !== DER_SEQUENCE) return blocks(path, "X509 CRL");
  // Avoid an empty line at the end, because OpenSSL would treat everything before an empty line as
  // a header.
  const lines = content.toString("base64").match(/.{1,64}/g) ?? [];
  return [["-----BEGIN X509 CRL-----", ...lines, "-----END X509 CRL-----"].join("\n")];
}

/** Returns the options for node:tls. Throws a ConfigurationError that names the unusable file. */
export function readCertificates(files: CertificateFiles): SecureContextOptions {
  const { certFile, keyFile } = files.pair;
  const chain = blocks(certFile, "CERTIFICATE");
  const key = read(keyFile);
  const [first = ""] = chain;
  const certificate = parsed(certFile, () => new X509Certificate(first));
  if (!certificate.checkPrivateKey(parsed(keyFile, () => createPrivateKey(key))))
    throw new ConfigurationError(`${keyFile} is not the key of the certificate in ${certFile}`);
  const { trustedCaFile, crlFile, ciphers, minVersion } = files;
  const options: SecureContextOptions = {
    cert: chain.join("\n"),
    key,
    minVersion,
    ...(ciphers === null ? {} : { ciphers }),
    ...(trustedCaFile === null ? {} : { ca: [...blocks(trustedCaFile, "CERTIFICATE")] }),
    // Pass each revocation list separately, because Node reads only the first list in a string.
    ...(crlFile === null ? {} : { crl: [...revocationLists(crlFile)] }),
  };
  for (const ca of trustedCaFile === null ? [] : blocks(trustedCaFile, "CERTIFICATE"))
    parsed(String(trustedCaFile), () => new X509Certificate(ca));
  // Lets OpenSSL check the revocation lists and reject weak keys.
  parsed([certFile, crlFile].filter(Boolean).join(", "), () => createSecureContext(options));
  return options;
}

function describeExpiry(leftMs: number): string {
  if (leftMs < 0) return "has expired";
  const days = Math.floor(leftMs / DAY_MS);
  return `expires in ${days > 0 ? `${days} days` : formatDuration(leftMs)}`;
}

/**
 * Checks each file now and then daily, or more often if it contains a short-lived certificate.
 * Returns a function that stops the checks.
 */
function warnOfExpiry(
  files: CertificateFiles,
  certificates: SecureContextOptions,
  logger: NodeLogger,
): () => void {
  const { chain, trust } = expiriesOf(certificates);
  const contents = [
    [files.pair.certFile, chain],
    [files.trustedCaFile, trust],
  ] as const;
  const timers = contents.map(([file, expiries]) => {
    const check = (): void => {
      const expiry = mostUrgent(expiries, WARN_MS, Date.now());
      if (expiry === undefined) return;
      const validTo = new Date(expiry.endMs).toISOString();
      const when = describeExpiry(expiry.endMs - Date.now());
      logger.warn({ file, validTo }, `the certificate in ${file} ${when}; renew it`);
    };
    check();
    const scale = warningScale(Math.min(...expiries.map(({ lifetimeMs }) => lifetimeMs)));
    return setInterval(check, Math.max(LOOK_EVERY_MS, DAY_MS * scale)).unref();
  });
  return () => timers.forEach(clearInterval);
}

/** Returns when the first certificate that the node depends on expires, in Unix milliseconds. */
export function endOf(certificates: SecureContextOptions): number {
  return Math.min(...allExpiriesOf(certificates).map(({ endMs }) => endMs));
}

/** Returns the DNS names, such as `*.example.com`, for which the node's certificate is valid. */
export function hostsIn({ cert }: SecureContextOptions): string[] {
  const { subjectAltName = "" } = new X509Certificate(String(cert));
  return subjectAltName.split(", ").flatMap(name => /^DNS:((\*\.)?[\w.-]+)$/.exec(name)?.[1] ?? []);
}

export interface Certificates {
  /** The current certificates. */
  readonly current: SecureContextOptions;
  /**
   * Calls `use` whenever the certificates change. `isTrustChanged` is true if the CAs or CRLs have
   * changed.
   */
  follow(use: (certificates: SecureContextOptions, isTrustChanged: boolean) => void): void;
  stop(): void;
}

/**
 * Loads the certificates and watches their files. Throws ConfigurationError if they are unusable.
 */
export function openCertificates(
  files: CertificateFiles,
  logger: NodeLogger,
  lookEveryMs = LOOK_EVERY_MS,
): Certificates {
  const { certFile, keyFile } = files.pair;
  const paths = [certFile, keyFile, files.trustedCaFile, files.crlFile].filter(
    path => path !== null,
  );
  let current = readCertificates(files);
  let follower: Parameters<Certificates["follow"]>[0] = () => {};
  let stopWarnings = warnOfExpiry(files, current, logger);
  const look = (): void => {
    try {
      const next = readCertificates(files);
      const trust = ({ ca, crl }: SecureContextOptions): string => JSON.stringify([ca, crl]);
      if (JSON.stringify(next) === JSON.stringify(current)) return;
      const isTrustChanged = trust(next) !== trust(current);
      follower(next, isTrustChanged);
      current = next;
      logger.info({ files: paths }, "reloaded the TLS certificates");
      stopWarnings();
      stopWarnings = warnOfExpiry(files, next, logger);
    } catch (error) {
      // The error may be temporary. While a certificate and its key are being replaced, the two
      // files briefly do not match.
      const { message } = error as Error;
      logger.warn(
        { files: paths },
        `cannot read the new certificates, so the old ones stay in use: ${message}`,
      );
    }
  };
  for (const path of paths) watchFile(path, { persistent: false, interval: lookEveryMs }, look);
  return {
    get current() {
      return current;
    },
    follow(use) {
      follower = use;
    },
    stop() {
      stopWarnings();
      for (const path of paths) unwatchFile(path, look);
    },
  };
}
