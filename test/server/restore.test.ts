/** Nodes that belong together never become clusters of their own, which grant the same locks. */

import { Resolver } from "node:dns/promises";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { pino } from "pino";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { BackupDecoder, BackupEncoder, type BackupHeader } from "../../src/base/backup-format.js";
import { configurationFrom } from "../../src/server/configuration.js";
import type { Flags } from "../../src/server/flag-values.js";
import { rejectMisplacedMember } from "../../src/server/misplaced-member.js";
import { startNode } from "../../src/server/node.js";
import { type RestoreOptions, restore } from "../../src/server/offline/restore.js";
import { nodeBytes, nodeChecksum } from "../../src/server/ports/index.js";
import { holdfast } from "../e2e/cli/holdfast.js";
import { until } from "../e2e/harness/until.js";
import { DnsServer } from "./dns-server.js";

const LOOPBACK = {
  listenClientUrls: "http://127.0.0.1:0",
  listenPeerUrls: "http://127.0.0.1:0",
} as const;
const THREE = "n1=http://127.0.0.1:1,n2=http://127.0.0.1:2,n3=http://127.0.0.1:3";

let directory: string;
/** Of a cluster of three. */
let backup: string;
let made = 0;

/** Starts a node on the directory, and stops it; what `use` returned. */
async function life<T>(flags: Flags, use: (url: string) => Promise<T>): Promise<T> {
  const configuration = configurationFrom({ ...LOOPBACK, ...flags }, () => true);
  const node = await startNode(configuration, pino({ level: "silent" }));
  try {
    return await use(node.clientUrls[0] ?? "");
  } finally {
    await node.stop();
  }
}

/** The same state, as a node of a cluster of three gives it. */
function ofThree(file: Uint8Array, more: Partial<BackupHeader> = {}): Buffer {
  const pieces: Uint8Array[] = [];
  const decoder = new BackupDecoder(nodeBytes, nodeChecksum, piece => pieces.push(piece.slice()));
  decoder.add(file);
  const members = ["n3", "n1", "n2"].map(name => ({ name, peerUrls: [] }));
  const encoder = new BackupEncoder(nodeBytes, nodeChecksum);
  const head = encoder.header({ ...decoder.finish(), members, ...more });
  return Buffer.concat([head, ...pieces.map(piece => encoder.piece(piece)), encoder.end()]);
}

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "holdfast-restore-"));
  backup = join(directory, "three.backup");
  const file = await life({ name: "n1", dataDir: join(directory, "n1") }, async url => {
    await until("the node leads", async () => (await fetch(`${url}/readyz`)).status === 200);
    return (await fetch(`${url}/v1/backup`)).arrayBuffer();
  });
  writeFileSync(join(directory, "one.backup"), new Uint8Array(file));
  writeFileSync(backup, ofThree(new Uint8Array(file)));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** The members of the new cluster, or why there is none. */
async function restored(flags: Flags, options: Partial<RestoreOptions> = {}, file = backup) {
  const dataDir = join(directory, `restored-${made++}`);
  const all = { quietMs: 0, keepsSequences: false, ...options };
  return restore(file, { name: "n1", dataDir, ...flags }, all).then(
    ({ members }) => members.join(),
    (error: Error) => `${error.name}: ${error.message}`,
  );
}

test("the backup of several members is restored for one only if that is said", async () => {
  expect(await restored({})).toMatch(
    /^ConfigurationError: --initial-cluster: is required .* a cluster of 3 \(n1, n2, n3\)\. List/,
  );
  expect(await restored({}, { isAlone: true })).toBe("n1");
  expect(await restored({ initialCluster: THREE })).toBe("n1,n2,n3");
  expect(await restored({ initialCluster: THREE }, { isAlone: true })).toMatch(/--alone: cannot/);
  expect(await restored({}, {}, join(directory, "one.backup"))).toBe("n1");
});

test("nodes that find each other by discovery need their members named", async () => {
  const configFile = join(directory, "n1.yaml");
  writeFileSync(configFile, "discovery: http://127.0.0.1:9/token\n");
  expect(await restored({ configFile })).toMatch(
    /--discovery: this kind of discovery .* List the members/,
  );
  expect(await restored({ configFile }, { isAlone: true })).toMatch(/--alone: cannot be used/);
  expect(await restored({ configFile, initialCluster: THREE })).toBe("n1,n2,n3");
  expect(readFileSync(configFile, "utf8")).toContain("discovery");
});

test("members that DNS names are found there", async () => {
  const hosts = ["n1", "n2"].map(name => ({ host: `${name}.jobs.test`, port: 2380 }));
  const dns = await DnsServer.start({ "_etcd-server._tcp.jobs.test": hosts });
  const resolver = new Resolver();
  resolver.setServers([dns.address]);
  try {
    expect(await restored({ discoverySrv: "jobs.test" }, { resolver })).toBe("n1,n2");
  } finally {
    await dns.close();
  }
});

test("a node does not start alone if its flags name others", async () => {
  const dataDir = join(directory, "n1");
  const start = (flags: Flags) =>
    life({ name: "n1", dataDir, ...flags }, async () => "started").catch(String);
  expect(await start({ initialCluster: THREE })).toMatch(
    /a cluster whose only member is n1, but --initial-cluster names n2, n3 as well/,
  );
  // One that was added to a cluster, and is its last member.
  expect(await start({ initialCluster: THREE, initialClusterState: "existing" })).toBe("started");
  expect(await start({})).toBe("started");
});

test("a first start is rejected if the member was restored one directory above or below", async () => {
  const [above, below] = [join(directory, "above"), join(directory, "below")];
  for (const dataDir of [above, join(below, "data")])
    expect(await restored({ dataDir, initialCluster: THREE })).toBe("n1,n2,n3");
  const start = (name: string, dataDir: string) => () => rejectMisplacedMember({ name, dataDir });
  expect(start("n1", join(above, "data"))).toThrow(`HOLDFAST_DATA_DIR to ${above}.`);
  expect(start("n1", `${above}/n1/`)).toThrow(`HOLDFAST_DATA_DIR to ${above}.`);
  expect(start("n1", below)).toThrow(`HOLDFAST_DATA_DIR to ${below}/data.`);
  // Another member may live inside this member's directory, and a foreign file is ignored.
  expect(start("n2", join(above, "n2"))).not.toThrow();
  writeFileSync(join(directory, "identity"), "a private key");
  expect(start("n1", join(directory, "new"))).not.toThrow();
});

test("only a copy of etcd without a quiet time keeps its leases", async () => {
  const copy = join(directory, "etcd.backup");
  writeFileSync(copy, ofThree(readFileSync(backup), { etcdRevision: 1 }));
  const keepsLeases = async (file: string, quietMs: number | null) => {
    const flags = { name: "n1", dataDir: join(directory, `restored-${made++}`) };
    return (await restore(file, flags, { quietMs, keepsSequences: false, isAlone: true }))
      .keepsLeases;
  };
  expect([
    await keepsLeases(copy, 0),
    await keepsLeases(copy, null),
    await keepsLeases(backup, 0),
  ]).toEqual([true, false, false]);
});

test("an old backup gets the base format, but a copy of etcd starts on the newest format", async () => {
  const earlier = new URL("../compat/releases/0.8.0.backup.gz", import.meta.url);
  async function formatAfterRestore(header: Partial<BackupHeader>) {
    const file = join(directory, `earlier-${made}.backup`);
    writeFileSync(file, ofThree(gunzipSync(readFileSync(earlier)), header));
    const flags = { name: "n1", dataDir: join(directory, `restored-${made++}`) };
    await restore(file, flags, { quietMs: 0, keepsSequences: false, isAlone: true });
    return life(flags, async url => {
      await until("the node leads", async () => (await fetch(`${url}/readyz`)).status === 200);
      return (await fetch(`${url}/v1/cluster/releases`)).json();
    });
  }
  expect(await formatAfterRestore({})).toMatchObject({ format: 12, isPending: true });
  expect(await formatAfterRestore({ etcdRevision: 1 })).toMatchObject({ isPending: false });
});

test("members that disagree on holding the sequences get different cluster IDs", async () => {
  const idWith = async (holdsSequences: boolean | undefined) => {
    const dataDir = join(directory, `restored-${made++}`);
    const options = { quietMs: 0, keepsSequences: false, holdsSequences };
    return (await restore(backup, { name: "n1", dataDir, initialCluster: THREE }, options))
      .clusterId;
  };
  expect(await idWith(true)).not.toBe(await idWith(false));
  expect(await idWith(undefined)).toBe(await idWith(true));
});

test("a restore holds the sequences, unless it keeps them or the file is a copy of etcd", async () => {
  const copy = join(directory, "from-etcd.backup");
  writeFileSync(copy, ofThree(readFileSync(join(directory, "one.backup")), { etcdRevision: 1 }));
  const old = join(directory, "before-format-8.backup");
  const recorded = new URL("../compat/releases/0.4.0.backup.gz", import.meta.url);
  writeFileSync(old, gunzipSync(readFileSync(recorded)));
  async function outcome(file: string, options: Partial<RestoreOptions> = {}, more: Flags = {}) {
    const flags = { name: "n1", dataDir: join(directory, `restored-${made++}`), ...more };
    const all = { quietMs: 0, keepsSequences: false, isAlone: true, ...options };
    return (await restore(file, flags, all)).sequences;
  }
  expect([
    await outcome(backup),
    await outcome(old),
    await outcome(backup, {}, { holdSequences: "" }),
    await outcome(backup, { keepsSequences: true, holdsSequences: true }),
    await outcome(copy, { holdsSequences: true }),
    await outcome(backup, { keepsSequences: true }),
    await outcome(copy),
    await outcome(backup, { holdsSequences: false }, { holdSequences: "true" }),
  ]).toEqual([...Array(5).fill("held"), "kept", "jump", "jump"]);
});

test("a restore warns of a clock that is behind, and of this member's data nearby", async () => {
  const warnings: string[] = [];
  const warn = (message: string): void => void warnings.push(message);
  const dataDir = join(directory, "twice");
  await restored({ dataDir, initialCluster: THREE }, { warn });
  expect(warnings).toEqual([]);
  const clock = vi.spyOn(Date, "now").mockReturnValue(Date.now() - 3_600_000);
  onTestFinished(() => clock.mockRestore());
  await restored({ dataDir: join(dataDir, "data"), initialCluster: THREE }, { warn });
  expect(warnings).toEqual([
    expect.stringContaining(`${dataDir} also contains data of n1`),
    expect.stringContaining("clock is earlier than the time at which the backup was taken"),
  ]);
});

/** Runs the command with a node's variables, and returns its report and its warnings. */
async function withSettings(environment: Record<string, string>, ...flags: string[]) {
  const dataDir = join(directory, `restored-${made++}`);
  const own = { HOLDFAST_NAME: "n1", HOLDFAST_DATA_DIR: dataDir, HOLDFAST_INITIAL_CLUSTER: THREE };
  const args = ["backup", "restore", backup, "--json", ...flags];
  const { out, err } = await holdfast(args, { environment: { ...own, ...environment } });
  return { ...JSON.parse(out), err };
}

test("the recovery settings come from flags, then variables, then the file", async () => {
  const file = join(directory, "recovery.yml");
  writeFileSync(file, "quiet-time: 10m\nhold-sequences: true\n");
  const variables = { HOLDFAST_QUIET_TIME: "5m", HOLDFAST_HOLD_SEQUENCES: "false" };
  const flags = ["--config-file", file];
  expect([
    await withSettings({}, ...flags),
    await withSettings(variables, ...flags),
    await withSettings(variables, ...flags, "--quiet-time", "2m", "--hold-sequences"),
  ]).toMatchObject([
    { quietMs: 600_000, sequences: "held", err: "" },
    { quietMs: 300_000, sequences: "jump" },
    { quietMs: 120_000, sequences: "held" },
  ]);
});

test("an inherited quiet time is ignored if it is shorter than a holder's lease", async () => {
  const file = join(directory, "held.backup");
  await life({ name: "n1", dataDir: join(directory, "held") }, async url => {
    await until("the node leads", async () => (await fetch(`${url}/readyz`)).status === 200);
    const body = JSON.stringify({ name: "a", ttlMs: 300_000 });
    const headers = { "content-type": "application/json" };
    await fetch(`${url}/v1/lock/acquire`, { method: "POST", headers, body });
    writeFileSync(file, new Uint8Array(await (await fetch(`${url}/v1/backup`)).arrayBuffer()));
  });
  const warnings: string[] = [];
  const options = { quietMs: null, keepsSequences: false, warn: warnings.push.bind(warnings) };
  const restored = (more: Flags) =>
    restore(file, { dataDir: join(directory, `restored-${made++}`), ...more }, options);
  const [plain, short] = [await restored({}), await restored({ quietTime: "2m" })];
  expect([short.quietMs, short.clusterId]).toEqual([300_000, plain.clusterId]);
  expect(warnings).toEqual([expect.stringContaining("in this node's settings is ignored")]);

  for (const quietMs of [299_000, 300_000])
    await restore(
      file,
      { dataDir: join(directory, `restored-${made++}`) },
      { ...options, quietMs },
    );
  expect(warnings.slice(1)).toEqual([expect.stringContaining("shorter than the TTL of 5 min")]);
});

test("an inherited member list that differs from the backup's causes a warning", async () => {
  const two = THREE.replace(/,n3=.*/, "");
  const inherited = await withSettings({ HOLDFAST_INITIAL_CLUSTER: two });
  expect(inherited.err).toContain("(n1, n2) differ from the members in the backup (n1, n2, n3)");
  expect((await withSettings({}, "--initial-cluster", two)).err).toBe("");
});

test("a flag that is left over from a takeover does not split the restored cluster", async () => {
  const { dataDir, err } = await withSettings({ HOLDFAST_FORCE_NEW_CLUSTER: "true" });
  expect(err).toContain("--force-new-cluster");
  const flags = { name: "n1", dataDir, forceNewCluster: true };
  const advice = (url: string) =>
    until("the node reports that it has no majority", async () => {
      const text = await (await fetch(`${url}/v1/diagnosis/list`)).text();
      return text.includes("no-majority") && text;
    });
  expect(await life(flags, advice)).toContain("This node ignored --force-new-cluster");
});

test("a restore removes the marker of a log conflict only if the old data is gone", async () => {
  const flags = { name: "n1", dataDir: mkdtempSync(join(directory, "conflict-")) };
  const marker = join(flags.dataDir, "log-conflict");
  writeFileSync(marker, "");
  expect(await restored(flags, { isAlone: true })).toBe("n1");
  await life(flags, async () => {});
  writeFileSync(marker, "");
  expect(await restored(flags, { isAlone: true })).toContain("already contains a node's data");
  await expect(life(flags, async () => {})).rejects.toMatchObject({ code: "LOG_CONFLICT" });
});
