/** A node starts with the flags that units, kubeadm and configuration files have for etcd. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { configurationFrom } from "../../src/server/configuration.js";
import { describeIgnored } from "../../src/server/etcd-flags.js";
import { FLAG_NAMES, type Flags, parseServe } from "../../src/server/flags.js";
import { readSources } from "../../src/server/sources.js";

const withFile = (given: Flags): Flags => readSources(given, {}).flags;

function flagsOf(...words: readonly string[]): Flags {
  let flags: Flags = {};
  parseServe(words, given => {
    flags = withFile(given);
  });
  return flags;
}

test("those of kubeadm are taken, and one line names what is ignored", () => {
  const flags = flagsOf(
    "--name=n1",
    "--experimental-initial-corrupt-check=true",
    "--feature-gates=InitialCorruptCheck=true",
    "--watch-progress-notify-interval=5s",
    "--listen-metrics-urls=http://127.0.0.1:2381",
    "--snapshot-count=10000",
    "--listen-client-urls=http://127.0.0.1:2379",
  );
  expect(configurationFrom(flags)).toMatchObject({ name: "n1" });
  expect(describeIgnored(flags)).toMatch(
    /^ignoring etcd flags: --experimental-initial-corrupt-check, --feature-gates \(.*\); .*--snapshot-count \(use --snapshot-after-bytes/,
  );
  expect(describeIgnored(flagsOf("--name", "n1"))).toBeNull();
});

test("one dash does as well as two, and a value may stand behind", () => {
  const words = ["-name", "n1", "-snapshot-count", "100", "-enable-v2", "-data-dir=/x"];
  const { ofEtcd, ...flags } = flagsOf(...words);
  expect(flags).toEqual({ name: "n1", dataDir: "/x" });
  expect(ofEtcd).toEqual({ "snapshot-count": "100", "enable-v2": "true" });
});

test("what has an equivalent is taken, unless that is given too", () => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-etcd-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const configFile = join(directory, "etcd.yaml");
  const text =
    "auto-compaction-mode: revision\nauto-compaction-retention: '5000'\ncors: http://a\n";
  writeFileSync(configFile, text);
  const flags = withFile({ configFile });
  expect(configurationFrom(flags)).toMatchObject({
    historyRevisions: 5_000,
    allowedOrigins: ["http://a"],
  });
  expect(describeIgnored(flags)).toBeNull();
  expect(withFile({ configFile, historyRevisions: "7000" }).historyRevisions).toBe("7000");
  expect(flagsOf("--auto-compaction-retention=1").historyRevisions).toBeUndefined();
});

test.each(["*", "a.example,*", "a.example"])(
  "--host-whitelist=%s sets the allowed hosts",
  hosts => {
    const flags = flagsOf(`--host-whitelist=${hosts}`);
    expect(configurationFrom(flags).allowedHosts).toEqual(hosts.split(","));
    expect(describeIgnored(flags)).toBeNull();
    expect(configurationFrom(flagsOf("--enable-v2")).allowedHosts).toEqual([]);
  },
);

test("no flag of a node is taken for one of etcd's", () => {
  const all = FLAG_NAMES.map(name => `--${name}=true`);
  expect(flagsOf(...all.filter(word => !word.startsWith("--config-file"))).ofEtcd).toBeUndefined();
});

test.each([
  "--proxy-refresh-interval=70000",
  "--proxy=off",
  "--debug=false",
  "--next-cluster-version-compatible",
  "--snapshot-catchup-entries=5000",
  "--distributed-tracing-address=localhost:4317",
  "--tls-max-version=TLS1.3",
  "--peer-cert-allowed-hostname=",
  "--listen-metrics-urls=",
  "--log-level=panic",
])("%s is accepted", word => {
  expect(configurationFrom(flagsOf(word)).name).toBe("default");
});

test.each([
  ["--proxy=on", "never acts as a proxy"],
  ["--tls-max-version=TLS1.2", "TLS 1.3 is always enabled"],
  ["--peer-cert-allowed-hostname=a", "use --peer-cert-allowed-cn"],
  ["--peer-client-cert-file=a.pem", "in both directions"],
  ["--discovery-insecure-transport=false", "use https://"],
  ["--discovery-cacert=ca.pem", "NODE_EXTRA_CA_CERTS"],
])("%s is rejected, not ignored", (word, advice) => {
  expect(() => configurationFrom(flagsOf(word))).toThrow(advice);
});
