/**
 * Translates the cipher suite names that Go and etcd use to OpenSSL's names. The names are
 * validated here, because Node accepts unknown names without an error and every handshake then
 * fails.
 */

/** The TLS 1.3 suites, which are always enabled, as in Go. */
const ALWAYS: readonly string[] = [
  "TLS_AES_128_GCM_SHA256",
  "TLS_AES_256_GCM_SHA384",
  "TLS_CHACHA20_POLY1305_SHA256",
];

/** The TLS 1.2 suites with forward secrecy and authenticated encryption. `X` is RSA or ECDSA. */
const ELECTIVE: Readonly<Record<string, string>> = {
  TLS_ECDHE_X_WITH_AES_128_GCM_SHA256: "ECDHE-X-AES128-GCM-SHA256",
  TLS_ECDHE_X_WITH_AES_256_GCM_SHA384: "ECDHE-X-AES256-GCM-SHA384",
  TLS_ECDHE_X_WITH_CHACHA20_POLY1305_SHA256: "ECDHE-X-CHACHA20-POLY1305",
  TLS_ECDHE_X_WITH_CHACHA20_POLY1305: "ECDHE-X-CHACHA20-POLY1305",
};

export const CIPHER_SUITES: ReadonlyMap<string, string> = new Map([
  ...ALWAYS.map(name => [name, name] as const),
  ...["RSA", "ECDSA"].flatMap(key =>
    Object.entries(ELECTIVE).map(
      ([go, openSsl]) =>
        [go.replace("_X_", `_${key}_`), openSsl.replace("-X-", `-${key}-`)] as const,
    ),
  ),
]);

/** Returns the cipher list in Node's format, or the first unknown name. */
export function cipherList(names: readonly string[]): { list: string } | { unknown: string } {
  const unknown = names.find(name => !CIPHER_SUITES.has(name));
  if (unknown !== undefined) return { unknown };
  return {
    list: [...new Set([...ALWAYS, ...names.map(name => CIPHER_SUITES.get(name))])].join(":"),
  };
}
