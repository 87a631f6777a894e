/** Validates the TLS flags and converts them to settings. The files are read in certificates.ts. */
import { isOn, refuse } from "../configuration-error.js";
import type { Flags } from "../flag-values.js";
import { CIPHER_SUITES, cipherList } from "./ciphers.js";

export interface TlsSettings {
  /** Null if the node generates its own certificates. */
  readonly pair: { readonly certFile: string; readonly keyFile: string } | null;
  /** Only clients with a certificate signed by one of these CAs are served. */
  readonly trustedCaFile: string | null;
  readonly crlFile: string | null;
  readonly minVersion: "TLSv1.2" | "TLSv1.3";
  /** A cipher list in OpenSSL's format, or null for Node's default. */
  readonly ciphers: string | null;
}

const VERSIONS = { "TLS1.2": "TLSv1.2", "TLS1.3": "TLSv1.3" } as const;

function minVersionOf({ tlsMinVersion: text = "TLS1.2" }: Flags): TlsSettings["minVersion"] {
  if (Object.hasOwn(VERSIONS, text)) return VERSIONS[text as keyof typeof VERSIONS];
  return refuse("tls-min-version", `"${text}" must be ${Object.keys(VERSIONS).join(" or ")}`);
}

function ciphersOf({ cipherSuites = "" }: Flags): string | null {
  const names = cipherSuites.split(",").map(name => name.trim());
  const given = names.filter(name => name !== "");
  if (given.length === 0) return null;
  const ciphers = cipherList(given);
  if ("list" in ciphers) return ciphers.list;
  const known = [...CIPHER_SUITES.keys()].join(", ");
  return refuse("cipher-suites", `"${ciphers.unknown}" is not supported; use one of ${known}`);
}

interface PairFlags {
  readonly cert: string;
  readonly key: string;
}

function pairOf(
  names: PairFlags,
  certFile: string | undefined,
  keyFile: string | undefined,
): TlsSettings["pair"] {
  if (certFile === undefined && keyFile === undefined) return null;
  if (certFile === undefined) return refuse(names.key, `needs --${names.cert} as well`);
  if (keyFile === undefined) return refuse(names.cert, `needs --${names.key} as well`);
  return { certFile, keyFile };
}

/** Returns the TLS settings of the client port, or null if it does not use TLS. */
export function clientTls(flags: Flags): TlsSettings | null {
  const pair = pairOf({ cert: "cert-file", key: "key-file" }, flags.certFile, flags.keyFile);
  const isAuto = isOn("auto-tls", flags.autoTls);
  const { trustedCaFile = null, clientCrlFile: crlFile = null } = flags;
  if (isOn("client-cert-auth", flags.clientCertAuth) && trustedCaFile === null)
    refuse("client-cert-auth", "needs --trusted-ca-file to verify client certificates");
  if (crlFile !== null && trustedCaFile === null)
    refuse("client-crl-file", "needs --trusted-ca-file");
  const [minVersion, ciphers] = [minVersionOf(flags), ciphersOf(flags)];
  if (pair !== null || isAuto) return { pair, trustedCaFile, crlFile, minVersion, ciphers };
  if (trustedCaFile !== null)
    refuse("trusted-ca-file", "needs a server certificate; set --cert-file and --key-file");
  return null;
}

/**
 * The TLS settings of the peer port. A member that generates its own certificate (`pair` is null)
 * accepts any peer certificate.
 */
export interface PeerTlsSettings extends TlsSettings {
  /** Members without TLS are accepted as well. */
  readonly allowsPlain: boolean;
  /** The common names that members may have, or null to allow any. */
  readonly allowedNames: readonly string[] | null;
}

const ALWAYS = { minVersion: "TLSv1.3", ciphers: null } as const;

function allowsPlainIn({ peerTls: mode = "require" }: Flags): boolean {
  if (mode === "prefer" || mode === "require") return mode === "prefer";
  return refuse("peer-tls", `"${mode}" must be prefer or require`);
}

function allowedNamesOf({ peerCertAllowedCn: text }: Flags): readonly string[] | null {
  if (text === undefined) return null;
  const names = text.split(",").map(name => name.trim());
  const given = names.filter(name => name !== "");
  return given.length > 0
    ? given
    : refuse("peer-cert-allowed-cn", "is empty; specify at least one name");
}

/** Returns the TLS settings of the peer port, or null if it does not use TLS. */
export function peerTls(flags: Flags): PeerTlsSettings | null {
  const names = { cert: "peer-cert-file", key: "peer-key-file" };
  const pair = pairOf(names, flags.peerCertFile, flags.peerKeyFile);
  const { peerTrustedCaFile: trustedCaFile, peerCrlFile: crlFile = null } = flags;
  if (pair === null) {
    const others = {
      "peer-trusted-ca-file": trustedCaFile,
      "peer-tls": flags.peerTls,
      "peer-cert-allowed-cn": flags.peerCertAllowedCn,
    };
    const isAuto = isOn("peer-auto-tls", flags.peerAutoTls);
    for (const [flag, value] of Object.entries(others))
      if (value !== undefined && !(isAuto && flag === "peer-tls"))
        refuse(flag, "needs --peer-cert-file and --peer-key-file");
    const own = { pair, trustedCaFile: null, crlFile: null, allowedNames: null };
    return isAuto ? { ...own, ...ALWAYS, allowsPlain: allowsPlainIn(flags) } : null;
  }
  if (trustedCaFile === undefined)
    return refuse("peer-cert-file", "needs --peer-trusted-ca-file to verify the other members");
  const { peerClientCertAuth: isRequired = true } = flags;
  if (!isOn("peer-client-cert-auth", isRequired))
    refuse(
      "peer-client-cert-auth",
      "cannot be disabled, because anyone who can reach the peer port " +
        "could then act as a member",
    );
  const allowedNames = allowedNamesOf(flags);
  return {
    pair,
    trustedCaFile,
    crlFile,
    ...ALWAYS,
    allowsPlain: allowsPlainIn(flags),
    allowedNames,
  };
}

/** Returns a warning if `--peer-crl-file` has no effect, and null otherwise. */
export const unusedPeerCrl = (flags: Flags): string | null =>
  flags.peerCrlFile !== undefined && (peerTls(flags)?.crlFile ?? null) === null
    ? "ignoring --peer-crl-file, because this node does not verify the certificates of members; " +
      "set --peer-cert-file, --peer-key-file and --peer-trusted-ca-file"
    : null;
