/** Where a node's certificates come from: files that may change, or its own with --auto-tls. */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { copyFileSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { pino } from "pino";
import { afterAll, expect, test, vi } from "vitest";
import { connect } from "../../clients/typescript/node/index.js";
import { configurationFrom } from "../../src/server/configuration.js";
import type { ApiTls } from "../../src/server/listeners/index.js";
import { socketThreads } from "../../src/server/socket-threads.js";
import { openCertificates, readCertificates } from "../../src/server/tls/certificates.js";
import { ownCertificates } from "../../src/server/tls/own-certificates.js";
import { startNode as startApiAlone } from "../api/node-under-test.js";
import { Authority, type Issued } from "./authority.js";
import { nodeWith } from "./node-with-tls.js";

const authority = new Authority();
const server = authority.issue("n1");
const renewed = authority.issue("n1-renewed");
/** Valid for a year, and of another CA. */
const lasting = ownCertificates(join(authority.directory, "own"), ["localhost"]);
afterAll(() => authority.remove());

const logger = pino({ level: "silent" });
const settings = {
  trustedCaFile: null,
  crlFile: null,
  minVersion: "TLSv1.2",
  ciphers: null,
} as const;

async function shownAt(port: number): Promise<unknown> {
  const socket = connectTls({ port, host: "127.0.0.1", ca: authority.ca });
  await once(socket, "secureConnect");
  const { subject } = socket.getPeerCertificate();
  socket.destroy();
  return subject.CN;
}

test("requests may use the host names in the current certificate", async () => {
  const certified = (names: string) =>
    readCertificates({ ...settings, pair: authority.issue("n1", names) });
  const certificates = certified("DNS:Etcd.example,IP:127.0.0.1,DNS:*.db.example,DNS:*");
  const node = await startApiAlone({ tls: { certificates, requiresClientCertificate: false } });
  const statusFor = (host: string) =>
    new Promise((resolve, reject) => {
      const options = { headers: { host }, agent: false };
      const url = `http://127.0.0.1:${node.port}/livez`;
      get(url, options, response => resolve(response.resume().statusCode)).on("error", reject);
    });
  const hosts = ["etcd.example:2379", "n1.db.example", "new.example"];
  try {
    expect(await Promise.all(hosts.map(statusFor))).toEqual([200, 200, 403]);
    node.api.setCertificates(certified("DNS:new.example"), false);
    expect(await Promise.all(hosts.map(statusFor))).toEqual([403, 403, 200]);
  } finally {
    await node.stop();
  }
});

test("a renewed certificate is used from the next connection, once its key is there too", async () => {
  const at = (name: string): string => join(authority.directory, name);
  const pair = { certFile: at("used.crt"), keyFile: at("used.key") };
  const use = ({ certFile }: Pick<Issued, "certFile">) => copyFileSync(certFile, pair.certFile);
  use(server);
  copyFileSync(server.keyFile, pair.keyFile);
  const warn = vi.spyOn(logger, "warn");
  const certificates = openCertificates({ ...settings, pair }, logger, 20);
  const tls: ApiTls = { certificates: certificates.current, requiresClientCertificate: false };
  const node = await startApiAlone({ tls });
  certificates.follow(node.api.setCertificates);
  const before = connectTls({ port: node.port, host: "127.0.0.1", ca: authority.ca });
  await once(before, "secureConnect");
  try {
    expect(await shownAt(node.port)).toBe("n1");
    use(renewed);
    await vi.waitFor(
      () => expect(warn.mock.lastCall?.[1]).toMatch(/old ones stay in use.*not the key/),
      10_000,
    );
    expect(await shownAt(node.port)).toBe("n1");
    copyFileSync(renewed.keyFile, pair.keyFile);
    await vi.waitFor(async () => expect(await shownAt(node.port)).toBe("n1-renewed"), 10_000);
    expect(before.destroyed).toBe(false);
  } finally {
    before.destroy();
    certificates.stop();
    await node.stop();
  }
});

test.each([0, 1])(
  "a client whose certificate is revoked loses its connection, and gets no other, with %i socket threads",
  async count => {
    const alice = authority.issue("alice");
    const { certFile, keyFile } = server;
    const files = {
      ...settings,
      pair: { certFile, keyFile },
      trustedCaFile: authority.caFile,
      crlFile: authority.revoke(),
    };
    const certificates = openCertificates(files, logger, 20);
    const tls: ApiTls = { certificates: certificates.current, requiresClientCertificate: true };
    const node = await startApiAlone({ tls, socketThreads: socketThreads(count) });
    certificates.follow(node.api.setCertificates);
    const { cert, key } = alice;
    const options = { port: node.port, host: "127.0.0.1", ca: authority.ca, cert, key };
    const ask = (socket: TLSSocket): Promise<unknown[]> => {
      socket.write("GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n");
      return once(socket, "data");
    };
    try {
      const socket = connectTls(options).on("error", () => {});
      expect(String(await ask(socket))).toMatch(/^HTTP\/1\.1 200/);
      const closed = once(socket, "close");
      authority.revoke(alice);
      await closed;
      const next = connectTls(options);
      expect(String(await ask(next))).toMatch(/^HTTP\/1\.1 401[\s\S]*CERT_REVOKED/);
      next.destroy();
    } finally {
      certificates.stop();
      await node.stop();
    }
  },
);

test("a revocation list may be DER, as authorities publish it", () => {
  const pem = authority.revoke();
  const der = join(authority.directory, "crl.der");
  writeFileSync(
    der,
    Buffer.from(readFileSync(pem, "utf8").replace(/-----.*-----|\s/g, ""), "base64"),
  );
  const { certFile, keyFile } = server;
  const files = { ...settings, pair: { certFile, keyFile }, trustedCaFile: authority.caFile };
  const [list = ""] = [readCertificates({ ...files, crlFile: der }).crl].flat();
  expect(String(list)).toBe(readFileSync(pem, "utf8").trim());
});

test("a revocation list in DER may fill its last line of base64", () => {
  const { certFile, keyFile } = server;
  // Signatures differ in length by a byte or two, so another name may be needed.
  for (let [length, isFull] = [1, false]; !isFull; ) {
    const other = new Authority("x".repeat(length));
    try {
      const pem = readFileSync(other.revoke(), "utf8").replace(/-----.*-----|\s/g, "");
      const der = Buffer.from(pem, "base64");
      const crlFile = join(other.directory, "crl.der");
      writeFileSync(crlFile, der);
      const files = { ...settings, pair: { certFile, keyFile }, trustedCaFile: other.caFile };
      expect(() => readCertificates({ ...files, crlFile })).not.toThrow();
      isFull = pem.length % 64 === 0;
      length = ((length + 46 - (der.length % 48)) % 48) + 1;
    } finally {
      other.remove();
    }
  }
});

test("the log warns in time of the end of the CAs, which would end all connections", () => {
  const warn = vi.spyOn(logger, "warn").mockClear();
  const { caFile: trustedCaFile } = authority;
  const warnedIn = (days: number): readonly unknown[] => {
    vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + days * 86_400_000 });
    try {
      openCertificates({ ...settings, pair: lasting, trustedCaFile }, logger).stop();
      return warn.mock.calls.splice(0).map(([, text]) => text);
    } finally {
      vi.useRealTimers();
    }
  };
  // The CA ends after 40 days.
  expect(warnedIn(5)).toEqual([]);
  expect(warnedIn(20)).toEqual([
    `the certificate in ${trustedCaFile} expires in 19 days; renew it`,
  ]);
});

test("invalid files are refused at the start, by name", () => {
  const open = (files: object) => () =>
    openCertificates({ ...settings, pair: server, ...files }, logger);
  const { certFile, keyFile } = server;
  expect(open({ pair: { certFile, keyFile: renewed.keyFile } })).toThrow(
    `${renewed.keyFile} is not the key of the certificate in ${certFile}`,
  );
  expect(open({ pair: { certFile: "/none", keyFile } })).toThrow("/none cannot be read: ENOENT");
  expect(open({ pair: { certFile: keyFile, keyFile } })).toThrow("is not in PEM format");
  expect(open({ trustedCaFile: keyFile })).toThrow('has no "-----BEGIN CERTIFICATE-----"');
  const garbage = join(authority.directory, "garbage");
  writeFileSync(garbage, "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
  expect(open({ trustedCaFile: garbage })).toThrow(`${garbage} cannot be used`);
});

test("--auto-tls creates a CA that clients can trust, and keeps it", async () => {
  const node = await nodeWith({ autoTls: true, allowedHosts: "n1.example" });
  const at = (name: string): string => join(node.directory, "tls", name);
  try {
    const client = connect(node.url, { tls: { caFile: at("ca.crt") } });
    await client.kv.put("a", "1");
    await client.close();
    expect(node.log()).toContain(at("ca.crt"));
    expect(statSync(at("ca.key")).mode & 0o777).toBe(0o600);
    const certificate = new X509Certificate(readFileSync(at("node.crt")));
    expect(certificate.checkHost("n1.example")).toBe("n1.example");
    expect(certificate.checkIP("::1")).toBe("::1");
  } finally {
    await node.stop();
  }
});

test("incomplete TLS flags are refused", () => {
  const refusal = (flags: Parameters<typeof configurationFrom>[0]): string => {
    try {
      configurationFrom(flags);
      return "accepted";
    } catch (error) {
      return (error as Error).message;
    }
  };
  const secure = { listenClientUrls: "https://0.0.0.0:2379" };
  const pair = { certFile: "a", keyFile: "b" };
  expect(refusal(secure)).toMatch(/^--listen-client-urls: /);
  expect(refusal({ listenClientUrls: "https://127.0.0.1:2379" })).toMatch(/needs --cert-file/);
  // Encrypted, and open to everybody until there are users.
  const [open] = configurationFrom({ ...secure, ...pair }).listenClient;
  expect(open?.requiresAccessControl).toBe(true);
  const [insecure] = configurationFrom({ ...secure, ...pair, insecure: true }).listenClient;
  expect(insecure?.requiresAccessControl).toBeUndefined();
  const known = { ...secure, ...pair, trustedCaFile: "c" };
  expect(refusal(known)).toBe("accepted");
  expect(refusal({ ...known, listenClientUrls: "https://0.0.0.0:1,http://0.0.0.0:2" })).toMatch(
    /http:\/\/0\.0\.0\.0:2 would be open to anyone/,
  );
  expect(refusal({ ...known, allowedOrigins: "*" })).toMatch(/^--allowed-origins: /);
  expect(refusal({ certFile: "a" })).toBe("--cert-file: needs --key-file as well");
  expect(refusal({ trustedCaFile: "a" })).toMatch(/^--trusted-ca-file: needs a server certificate/);
  expect(refusal({ ...pair, clientCertAuth: true })).toMatch(/needs --trusted-ca-file/);
  expect(refusal({ ...pair, clientCertAuth: "false" })).toBe("accepted");
  expect(refusal({ ...pair, tlsMinVersion: "1.3" })).toMatch(/must be TLS1\.2 or TLS1\.3/);
  const rsa = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
  expect(configurationFrom({ ...pair, cipherSuites: rsa }).clientTls?.ciphers).toMatch(
    /^TLS_AES.*:ECDHE-RSA-AES128-GCM-SHA256$/,
  );
  expect(refusal({ ...pair, cipherSuites: "ECDHE-RSA-AES128-GCM-SHA256" })).toMatch(
    /is not supported; use one of/,
  );
});
