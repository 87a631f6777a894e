/**
 * A certificate authority for tests. It needs no `openssl` command, whose options differ on macOS.
 * test/e2e/tls.test.ts covers the certificates that operators create with that command.
 */
import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as der from "../../src/server/tls/der.js";

const DAY_MS = 86_400_000;
const SUBJECT_ALT_NAME = "2.5.29.17";
const EXTENDED_KEY_USAGE = "2.5.29.37";
const PURPOSES = { serverAuth: "1.3.6.1.5.5.7.3.1", clientAuth: "1.3.6.1.5.5.7.3.2" };

const newKeys = () => generateKeyPairSync("ec", { namedCurve: "P-256" });
const forDays = (days: number) => ({
  from: new Date(),
  until: new Date(Date.now() + days * DAY_MS),
});

export interface Issued {
  readonly certFile: string;
  readonly keyFile: string;
  readonly cert: string;
  readonly key: string;
}

export class Authority {
  readonly directory = mkdtempSync(join(tmpdir(), "holdfast-ca-"));
  readonly caFile = join(this.directory, "ca.crt");
  readonly #signer;
  #issued = 0;

  constructor(name = "test CA") {
    const { publicKey, privateKey } = newKeys();
    this.#signer = { issuer: name, signingKey: privateKey };
    const fields = { ...this.#signer, ...forDays(40), subject: name, hosts: [], publicKey };
    writeFileSync(this.caFile, der.makeCertificate(fields));
  }

  get ca(): string {
    return readFileSync(this.caFile, "utf8");
  }

  /** `names` has the syntax of subjectAltName. Without a `purpose`, every use is allowed. */
  issue(
    subject: string,
    names = "IP:127.0.0.1,DNS:localhost",
    purpose?: keyof typeof PURPOSES,
    days = 35,
  ): Issued {
    this.#issued += 1;
    const certFile = join(this.directory, `${this.#issued}.crt`);
    const keyFile = join(this.directory, `${this.#issued}.key`);
    const hosts = names.split(",").map(name => name.replace(/^(IP|DNS):/, ""));
    const extensions = [
      der.extension(SUBJECT_ALT_NAME, false, der.sequence(...hosts.map(der.host))),
    ];
    if (purpose !== undefined) {
      const usage = der.sequence(der.identifier(PURPOSES[purpose]));
      extensions.push(der.extension(EXTENDED_KEY_USAGE, false, usage));
    }
    const { publicKey, privateKey } = newKeys();
    const fields = { ...this.#signer, ...forDays(days), subject, hosts, publicKey };
    const cert = der.makeCertificate(fields, der.sequence(...extensions));
    const key = String(privateKey.export({ type: "pkcs8", format: "pem" }));
    writeFileSync(certFile, cert);
    writeFileSync(keyFile, key, { mode: 0o600 });
    return { certFile, keyFile, cert, key };
  }

  /** Writes a revocation list (RFC 5280, section 5.1) with these certificates; returns its path. */
  revoke(...revoked: readonly Issued[]): string {
    const { from, until } = forDays(30);
    const entries = revoked.map(({ cert }) => {
      const serial = Buffer.from(new X509Certificate(cert).serialNumber, "hex");
      return der.sequence(der.integer(serial), der.time(from));
    });
    const list = der.sequence(
      der.ECDSA_WITH_SHA256,
      der.name(this.#signer.issuer),
      der.time(from),
      der.time(until),
      ...(entries.length > 0 ? [der.sequence(...entries)] : []),
    );
    const path = join(this.directory, "crl.pem");
    writeFileSync(path, der.signedPem("X509 CRL", list, this.#signer.signingKey));
    return path;
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}
