/** The certificate files of the nodes and the clients, with a separate CA for each purpose. */
import { X509Certificate } from "node:crypto";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Authority } from "../../tls/authority.js";

const PURPOSES = ["server", "peer", "client"] as const;
type Purpose = (typeof PURPOSES)[number];

const DAY_MS = 86_400_000;

/** Replaces a file atomically, as a deployment tool does, so that no reader sees a part of it. */
export function replaceFile(path: string, text: string): void {
  writeFileSync(`${path}.new`, text, { mode: 0o600 });
  renameSync(`${path}.new`, path);
}

export class Certificates {
  readonly #directory: string;
  /** The last CA of each purpose issues the certificates. */
  readonly #authorities: Record<Purpose, Authority[]> = { server: [], peer: [], client: [] };

  constructor(directory: string) {
    this.#directory = directory;
    this.addAuthorities();
  }

  caFile(purpose: Purpose): string {
    return join(this.#directory, `${purpose}-ca.crt`);
  }

  files(purpose: Purpose, name: string): { certFile: string; keyFile: string } {
    const stem = join(this.#directory, `${name}-${purpose}`);
    return { certFile: `${stem}.crt`, keyFile: `${stem}.key` };
  }

  /** Returns the current content of the files. */
  read(purpose: Purpose, name: string): { cert: string; key: string } {
    const { certFile, keyFile } = this.files(purpose, name);
    return { cert: readFileSync(certFile, "utf8"), key: readFileSync(keyFile, "utf8") };
  }

  serialOf(purpose: Purpose, name: string): string {
    return new X509Certificate(this.read(purpose, name).cert).serialNumber;
  }

  /** Creates or renews a certificate, with a new key. */
  issue(purpose: Purpose, name: string, lifetimeMs = 35 * DAY_MS): void {
    const authority = this.#authorities[purpose].at(-1) as Authority;
    const { cert, key } = authority.issue(name, undefined, undefined, lifetimeMs / DAY_MS);
    const { certFile, keyFile } = this.files(purpose, name);
    replaceFile(keyFile, key);
    replaceFile(certFile, cert);
  }

  /** Adds a CA to each trusted CA file. Later certificates come from these CAs. */
  addAuthorities(): void {
    for (const purpose of PURPOSES) {
      const authorities = this.#authorities[purpose];
      authorities.push(new Authority(`${purpose} CA ${authorities.length + 1}`));
      this.#trust(purpose, authorities);
    }
  }

  removeOldAuthorities(): void {
    for (const purpose of PURPOSES) this.#trust(purpose, this.#authorities[purpose].slice(-1));
  }

  close(): void {
    for (const authority of Object.values(this.#authorities).flat()) authority.remove();
  }

  #trust(purpose: Purpose, authorities: readonly Authority[]): void {
    replaceFile(this.caFile(purpose), authorities.map(({ ca }) => ca).join(""));
  }
}
