/**
 * Configures TLS for connections to the nodes. This module selects the certificates to trust and to
 * present, and explains TLS failures.
 */
import { readFileSync } from "node:fs";
import type { PeerCertificate } from "node:tls";
import { pemText } from "holdfast-protocol";
import { checkOptions } from "../core/arguments.js";
import { HoldfastError } from "../core/index.js";
import type { TlsFacts } from "../core/platform.js";
import type { Pem, TlsOptions } from "./tls-options.js";

const NAMES = ["ca", "cert", "key", "caFile", "certFile", "keyFile", "serverName"] as const;
const KNOWN: ReadonlySet<string> = new Set(NAMES);

/** Validates the TLS options. Throws `INVALID_PARAMETER` or `UNKNOWN_FIELD`. */
export function checkTls(tls: TlsOptions): void {
  checkOptions(tls, KNOWN);
  const hasCertificate = tls.cert !== undefined || tls.certFile !== undefined;
  const hasKey = tls.key !== undefined || tls.keyFile !== undefined;
  if (hasKey && !hasCertificate) throw wrong("tls.cert must be given with tls.key");
  if (tls.cert !== undefined && !hasKey) throw wrong("tls.key must be given with tls.cert");
}

const wrong = (message: string): HoldfastError =>
  new HoldfastError({ code: "INVALID_PARAMETER", message, details: { parameter: "tls" } });

/** Reads the same variables as the `holdfast` command. Returns undefined if none is set. */
export function tlsFromVariables(variables: NodeJS.ProcessEnv): TlsOptions | undefined {
  const { HOLDFAST_CACERT: caFile, HOLDFAST_CERT: certFile, HOLDFAST_KEY: keyFile } = variables;
  if (!caFile && !certFile) return undefined;
  return {
    ...(caFile ? { caFile } : {}),
    ...(certFile ? { certFile } : {}),
    ...(certFile && keyFile ? { keyFile } : {}),
  };
}

const readPem = (file: string): string => pemText(file, readFileSync(file));

/** Returns the options for `tls.connect`. Throws if a file cannot be read. */
export function connectionOptions(tls: TlsOptions) {
  const { caFile, certFile, keyFile = certFile, serverName } = tls;
  const ca = caFile === undefined ? tls.ca : readPem(caFile);
  const cert = certFile === undefined ? tls.cert : readPem(certFile);
  const key = keyFile === undefined ? tls.key : readPem(keyFile);
  const buffer = (pem: Pem): string | Buffer => (typeof pem === "string" ? pem : Buffer.from(pem));
  return {
    ...(ca === undefined ? {} : { ca: [ca].flat().map(one => buffer(one as Pem)) }),
    ...(cert === undefined ? {} : { cert: buffer(cert) }),
    ...(key === undefined ? {} : { key: buffer(key) }),
    ...(serverName === undefined ? {} : { servername: serverName }),
  };
}

/** A longer list of CAs is assumed to be a bundle of public CAs, such as the system's. */
const MAX_PRIVATE_CAS = 8;

function hasPrivateCa(tls: TlsOptions): boolean {
  try {
    const { ca = [] } = connectionOptions(tls);
    const count = ca.join("").split("-----BEGIN ").length - 1;
    return count > 0 && count <= MAX_PRIVATE_CAS;
  } catch {
    // The next connection attempt reports the unreadable file.
    return false;
  }
}

/** Whether Node verifies the certificates of servers. */
export const isVerifying = (variables: NodeJS.ProcessEnv): boolean =>
  variables.NODE_TLS_REJECT_UNAUTHORIZED !== "0";

export function tlsFactsOf(tls: TlsOptions, variables: NodeJS.ProcessEnv): TlsFacts {
  return {
    hasCertificate: tls.cert !== undefined || tls.certFile !== undefined,
    identifiesCluster: isVerifying(variables) && (Boolean(tls.serverName) || hasPrivateCa(tls)),
  };
}

const WHERE = "HOLDFAST_CERT and HOLDFAST_KEY, or the tls option";

const OWN: Readonly<Record<string, string>> = {
  ERR_OSSL_X509_KEY_VALUES_MISMATCH: `the client's private key does not belong to its certificate: check ${WHERE}`,
  ERR_OSSL_PEM_NO_START_LINE: `the client's certificate or private key is not in PEM format: check ${WHERE}`,
  ERR_OSSL_UNSUPPORTED: `the client's private key cannot be read: check ${WHERE}`,
};

type TlsError = NodeJS.ErrnoException & {
  readonly cert?: PeerCertificate;
  readonly host?: string;
};

const UNTRUSTED =
  "the node's certificate is not signed by a trusted CA; provide the CA certificate " +
  "(HOLDFAST_CACERT, --cacert, tls.caFile)";

const MEANINGS: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "the node's certificate has expired according to this machine's clock",
  CERT_NOT_YET_VALID: "the node's certificate is not yet valid according to this machine's clock",
  DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
  CERT_SIGNATURE_FAILURE: UNTRUSTED,
  ERR_SSL_WRONG_VERSION_NUMBER: "the node does not use TLS: use http:// in its URL",
  ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION: "the node requires a newer version of TLS",
};

/** Describes a problem with the client's certificate or key. Returns null for other errors. */
export function ownCertificateFailure({ code = "" }: TlsError): string | null {
  const meaning = OWN[code];
  return meaning === undefined ? null : `${meaning} (${code})`;
}

/** Describes a permanent problem with the node's certificate. Returns null for other errors. */
export function tlsFailure(error: TlsError): string | null {
  const { code = "", message } = error;
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") {
    const names = error.cert?.subjectaltname ?? "no host name";
    return `the node's certificate is for ${names}, not for ${error.host ?? "this host"} (${code})`;
  }
  // This error may arrive as a generic EPROTO, recognisable only by OpenSSL's message.
  const known = /wrong version number/.test(message) ? "ERR_SSL_WRONG_VERSION_NUMBER" : code;
  const meaning = MEANINGS[known];
  return meaning === undefined ? null : `${meaning} (${code})`;
}
