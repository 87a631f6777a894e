/** `--config-file`: every flag by its name; what is wrong is named with its line. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { configurationFrom } from "../../src/server/configuration.js";
import { checkConfig } from "../../src/server/offline/check-config.js";
import { settingsOf } from "../../src/server/settings.js";
import { flagsFromFile } from "../../src/server/settings-file.js";
import { readSources } from "../../src/server/sources.js";
import { IDENTITY_NAME } from "../../src/storage/names.js";

const directory = mkdtempSync(join(tmpdir(), "holdfast-settings-"));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function fileOf(text: string | Uint8Array): string {
  const path = join(directory, "node.yaml");
  writeFileSync(path, text);
  return path;
}

test("each value is text as on the command line, a list has its commas, and empty is not set", () => {
  const file = fileOf(`
# A comment.
name: 007
data-dir:
insecure: true
initial-cluster:
  - 007=http://10.0.0.1:2380
  - n2=http://10.0.0.2:2380
listen-peer-urls: http://10.0.0.1:2380
`);
  expect(flagsFromFile(file)).toEqual({
    name: "007",
    insecure: "true",
    initialCluster: "007=http://10.0.0.1:2380,n2=http://10.0.0.2:2380",
    listenPeerUrls: "http://10.0.0.1:2380",
  });
  expect(flagsFromFile(fileOf(""))).toEqual({});
  expect(flagsFromFile(fileOf("# nothing yet\n"))).toEqual({});
});

test("null leaves a setting unset, unless it is quoted", () => {
  const text = `
data-dir: null
discovery-srv: ~
allowed-hosts: [a, NULL]
name: "null"
initial-cluster-token: !!str null
peer-transport-security: null
client-transport-security: { cert-file: Null, allowed-hostname: null }
`;
  expect(flagsFromFile(fileOf(text))).toEqual({
    allowedHosts: "a",
    name: "null",
    initialClusterToken: "null",
    ofEtcd: { "client-cert-allowed-hostname": "" },
  });
});

test("a member whose data is in a directory called null does not start with an empty directory", () => {
  const cwd = vi.spyOn(process, "cwd").mockReturnValue(directory);
  onTestFinished(() => cwd.mockRestore());
  mkdirSync(join(directory, "null"));
  writeFileSync(join(directory, "null", IDENTITY_NAME), "");
  expect(() => flagsFromFile(fileOf("data-dir: null\n"))).toThrow("write data-dir: ./null");
});

test("yes and no are booleans only for settings that take a boolean", () => {
  const text = "name: no\ninsecure: Yes\nproxy: no\nclient-transport-security: { auto-tls: off }\n";
  const flags = flagsFromFile(fileOf(text));
  expect(flags).toMatchObject({ name: "no", insecure: "true", autoTls: "false" });
  expect(configurationFrom(flags).clientTls).toBeNull();
});

test("aliases and merge keys are followed", () => {
  const text = `
listen-client-urls: &url http://127.0.0.1:1
advertise-client-urls: [*url, http://a:1]
client-transport-security: &tls { cert-file: a.pem, key-file: a.key }
peer-transport-security:
`;
  expect(flagsFromFile(fileOf(`${text}  *tls`))).toMatchObject({
    advertiseClientUrls: "http://127.0.0.1:1,http://a:1",
    peerCertFile: "a.pem",
  });
  expect(flagsFromFile(fileOf(`${text}  key-file: b.key\n  <<: *tls`))).toMatchObject({
    keyFile: "a.key",
    peerCertFile: "a.pem",
    peerKeyFile: "b.key",
  });
});

test.each(["http", "https"])("peer URLs that were given with %s are shown that way", scheme => {
  const url = `${scheme}://127.0.0.1:2380`;
  const file = fileOf(`name: n1\npeer-auto-tls: true\nlisten-peer-urls: ${url}\n`);
  const { flags } = readSources({ configFile: file }, {});
  expect(settingsOf(flags, configurationFrom(flags))).toMatchObject({
    "listen-peer-urls": url,
    "initial-advertise-peer-urls": url,
    "initial-cluster": `n1=${url}`,
  });
  expect(checkConfig(file, false)).toContain(`n1=${url}`);
  expect(checkConfig(file, true)).toContain("n1=http://127.0.0.1:2380");
});

test("flags and variables take precedence over the file", () => {
  const configFile = fileOf("name: of-file\nlog-level: warn\n");
  const flags = readSources({ configFile, name: "given" }, {}).flags;
  const configuration = configurationFrom(flags);
  expect(configuration).toMatchObject({ name: "given", logLevel: "warn" });
  expect(settingsOf(flags, configuration)).toMatchObject({
    name: "given",
    "data-dir": "given.holdfast",
    "log-level": "warn",
    "listen-client-urls": "http://127.0.0.1:2379",
    "config-file": configFile,
  });
});

test.each([
  ["name: n1\ndatadir: /x\n", /line 2: unknown flag "datadir"; did you mean data-dir\?/],
  ["client-transport-security: on\n", /line 1: client-transport-security must be a block/],
  [
    "peer-transport-security:\n  certfile: a\n",
    /line 2: .*"peer-certfile"; did you mean peer-cert-file/,
  ],
  ["cert-file: a\nclient-transport-security:\n  cert-file: b\n", /line 3: cert-file is set twice/],
  ["zzz: 1\n", /line 1: unknown flag "zzz"; holdfast serve --help lists the flags/],
  ["yyy: x\nname: a\nzzz: 1\n", /line 1: .*"yyy".*\n.*, line 3: .*"zzz"/],
  ["config-file: other.yaml\n", /unknown flag "config-file"/],
  ["name: { first: n1 }\n", /line 1: name must be a string or a list of strings/],
  ["name: n1\nname: n2\n", /is not valid YAML: Map keys must be unique at line 2/],
  ["name: n1\n---\nname: n2\n", /single YAML document, but "---" on line 2 starts another/],
  ["name: n1\ndata-dir: ~/n1\n", /line 2: data-dir must be a full path/],
  ["name: *unknown\n", /line 1: name must be a string/],
  ["client-transport-security: &tls\n  <<: *tls\n", /line 2: unknown flag "<<"/],
  ["- name\n", /must contain one flag per line, such as "name: n1"/],
  ["name: [n1\n", /is not valid YAML: .* at line 2, column 1$/],
])("%j is refused with what to do", (text, message) => {
  expect(() => flagsFromFile(fileOf(text))).toThrow(message);
});

test("a file that is not there is refused by the flag's name", () => {
  expect(() => flagsFromFile(join(directory, "none.yaml"))).toThrow(
    /^--config-file: .*none.yaml cannot be read: ENOENT: no such file or directory$/,
  );
  expect(() => flagsFromFile(directory)).toThrow(`${directory} cannot be read: EISDIR`);
});

test.each([
  ["a byte order mark and CRLF", Buffer.from("\ufeffname: n1\r\nlog-level: warn\r\n")],
  ["CR line endings", Buffer.from("# settings\rname: n1\rlog-level: warn\r")],
])("a file with %s is read", (_form, bytes) => {
  expect(flagsFromFile(fileOf(bytes))).toEqual({ name: "n1", logLevel: "warn" });
});

test.each(["latin1", "utf16le"] as const)("a file in %s is rejected", encoding => {
  const file = fileOf(Buffer.from("data-dir: /caf\xe9\n", encoding));
  expect(() => flagsFromFile(file)).toThrow(`--config-file: ${file} is not UTF-8 text; save it`);
});

test("the TLS blocks of etcd's files are read as flags", () => {
  const file = fileOf(`
client-transport-security:
  cert-file: server.pem
  key-file:
  client-cert-auth: true
peer-transport-security:
  cert-file: peer.pem
  auto-tls: false
  allowed-cn: [a, b]
`);
  expect(flagsFromFile(file)).toEqual({
    certFile: "server.pem",
    clientCertAuth: "true",
    peerCertFile: "peer.pem",
    peerAutoTls: "false",
    peerCertAllowedCn: "a,b",
  });
  expect(flagsFromFile(fileOf("peer-transport-security:\n"))).toEqual({});
});

test.each([
  "client-transport-security:\n  allowed-hostname: [a]\n",
  "peer-transport-security:\n  client-cert-file: a.pem\n",
  "discovery-config:\n  discovery-token: t\n",
])("the unsupported setting in %j is rejected", text => {
  expect(() => checkConfig(fileOf(`name: n1\n${text}`), false)).toThrow("is not supported");
});

test("the check rejects an empty file", () => {
  expect(() => checkConfig(fileOf(""), false)).toThrow("contains no settings");
});

test("the check of a file names the variables that take precedence over it", () => {
  const file = fileOf("name: n1\ninitial-cluster: n1=http://127.0.0.1:2380\n");
  process.env.HOLDFAST_NAME = "other";
  try {
    expect(() => checkConfig(file, false)).toThrow(/is --name other \(.*HOLDFAST_NAME\)/);
  } finally {
    delete process.env.HOLDFAST_NAME;
  }
  expect(checkConfig(file, false)).toContain("is valid:");
});

test("the check takes files whose members are still to be found, and shows no password", () => {
  const url = "http://ana:secret@127.0.0.1:2379/v2/keys/t";
  const shown = checkConfig(fileOf(`name: n1\ndiscovery: ${url}\n`), false);
  expect(shown).toMatch(/^discovery +http:\/\/127\.0\.0\.1:2379\/v2\/keys\/t$/m);
  expect(shown).not.toContain("initial-cluster ");
  const file = fileOf(`discovery-token: t\ndiscovery-endpoints: [${url}, 127.0.0.1:1]\n`);
  expect(checkConfig(file, false)).not.toContain("secret");
  expect(checkConfig(fileOf("name: n1\ndiscovery-srv: example.com\n"), false)).toContain("example");
  expect(() => checkConfig(fileOf("discovery: nowhere\n"), false)).toThrow(/is not an http/);
});

test("the check names the etcd setting that a value was translated from", () => {
  vi.stubEnv("ETCD_HOST_WHITELIST", "a.example");
  onTestFinished(() => void vi.unstubAllEnvs());
  const file = fileOf("name: n1\ncors: https://b.example\n");
  const { settings } = JSON.parse(checkConfig(file, true));
  expect(settings).toEqual(
    expect.arrayContaining([
      { flag: "allowed-origins", value: "https://b.example", from: "file" },
      { flag: "allowed-hosts", value: "a.example", from: "ETCD_HOST_WHITELIST" },
    ]),
  );
});

test.each(["", "peer-auto-tls: true\n"])("the check warns of an unused peer CRL with %j", more => {
  const file = fileOf(`peer-crl-file: peers.crl\n${more}`);
  expect(checkConfig(file, false)).toContain("ignoring --peer-crl-file");
  expect(checkConfig(fileOf(`name: n1\n${more}`), false)).not.toContain("ignoring");
});
