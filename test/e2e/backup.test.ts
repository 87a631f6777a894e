/**
 * A cluster is destroyed under load, and restored from a backup that was taken meanwhile, with the
 * commands of docs/operating/backup.md. Then it loses its majority for good, and one member goes
 * on.
 */
import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { endAll, holdfast } from "./cli/holdfast.js";
import { Cluster, type Node } from "./harness/cluster.js";
import { blocksOf } from "./harness/page-files.js";
import { PROGRAMS } from "./harness/programs.js";
import { pauseMs, until } from "./harness/until.js";
import { PATIENT } from "./harness/workers.js";

const [saving = "", , restoring = "", , , forcing = ""] = blocksOf(
  "docs/operating/backup.md",
  "sh",
);

let cluster: Cluster;
/** By name: where the members listen for each other. */
const peerUrls = new Map<string, string>();
/** Everything that was acknowledged, and the highest token granted by whichever cluster. */
const acknowledged = new Map<string, string>();
let highestToken = 0;
let isDestroyed = false;

beforeAll(async () => {
  cluster = await Cluster.start();
  mkdirSync(join(cluster.directory, "bin"));
  symlinkSync(PROGRAMS.cli, join(cluster.directory, "bin/holdfast"));
  const { body } = await (await cluster.leader()).post("/v1/cluster/members", {});
  for (const { name, peerUrls: urls } of body.members as { name: string; peerUrls: string[] }[])
    peerUrls.set(name, urls[0] ?? "");
});
afterAll(async () => {
  endAll();
  await cluster.close();
});

/** The page's text with this cluster's places, as it is for one of the members. */
const here = (text: string, node?: Node): string =>
  text
    .replaceAll("/var/backups", cluster.directory)
    .replaceAll("/var/lib/holdfast/data", node?.dataDirectory ?? "")
    .replace(/--name n1/, `--name ${node?.name}`)
    .replace(/http:\/\/10\.0\.0\.(\d):2380/g, (_all, at) => peerUrls.get(`n${at}`) ?? "");

/** Types it into a shell; what it printed. Rejects unless all of it ends with 0. */
async function type(commands: string, endpoint = ""): Promise<string> {
  const path = `${join(cluster.directory, "bin")}:${process.env.PATH}`;
  const env = { ...process.env, PATH: path, HOLDFAST_ENDPOINTS: endpoint };
  return (await promisify(execFile)("sh", ["-ec", commands], { env })).stdout;
}

/** As the page's command does, with the settings from a node's configuration file. */
function restoreByFile({ name, dataDirectory }: Node): Promise<string> {
  const members = ["n1", "n2", "n3"].map(one => `${one}=${peerUrls.get(one)}`);
  const settings = { name, "data-dir": dataDirectory, "initial-cluster": members };
  const file = join(cluster.directory, "node.yaml");
  writeFileSync(file, JSON.stringify({ ...settings, "log-level": "warn" }));
  const from = join(cluster.directory, "holdfast.backup");
  return type(`holdfast backup restore ${from} --config-file ${file} --quiet-time 8s`);
}

/**
 * So that calls under way end soon when the cluster goes, and leases that the backup has as well.
 */
const HASTY = { timeoutMs: 2_000, ttlMs: 2_000 } as const;

async function work(client: Client, worker: number): Promise<void> {
  for (let turn = 0; !isDestroyed; turn++) {
    try {
      const held = await client.lock(`lock-${worker % 4}`).acquire();
      highestToken = Math.max(highestToken, held.token);
      const [key, value] = [`w/${worker}/${turn}`, String(held.token)];
      await client.kv.put(key, value);
      acknowledged.set(key, value);
      await held.release();
      await pauseMs(20);
    } catch {
      // Slow, or gone.
    }
  }
}

test("what was acknowledged before the backup is there, and every new token is greater", async () => {
  const clients = cluster.endpoints.map(endpoint => connect(endpoint, HASTY));
  const load = clients.flatMap((client, at) => [0, 1, 2].map(n => work(client, at * 3 + n)));
  await until("some work", () => acknowledged.size > 100);
  const before = new Map(acknowledged);
  const follower = await cluster.follower();
  const { clusterId } = await follower.status();
  expect(await type(here(saving), follower.url)).toContain(`cluster ${clusterId} at revision`);
  await until("more work", () => acknowledged.size > before.size + 100);
  await Promise.all(cluster.nodes.map(node => node.kill()));
  isDestroyed = true;
  for (const node of cluster.nodes) node.empty();
  await Promise.all([...load, ...clients.map(client => client.close())]);

  const restore = (node: Node) => type(`${here(restoring, node).trim()} --quiet-time 8s`);
  const others = cluster.nodes.filter(node => node !== follower);
  await Promise.all([...others.map(restore), restoreByFile(follower)]);
  await expect(restore(follower)).rejects.toMatchObject({
    code: 4,
    stderr: expect.stringContaining("already contains a node's data"),
  });
  const below = ["--name", follower.name, "--data-dir", join(follower.dataDirectory, "data")];
  const anyPorts = ["client", "peer"].map(kind => `--listen-${kind}-urls=http://127.0.0.1:0`);
  expect(await holdfast(["serve", ...below, ...anyPorts])).toMatchObject({
    code: 4,
    err: expect.stringContaining("contains this member's data"),
  });

  for (const node of cluster.nodes) node.start();
  await cluster.ready();
  expect((await follower.status()).clusterId).not.toBe(clusterId);
  const endpoints = cluster.endpoints.join();
  const nightly = ["once", "nightly", "--cron", "@daily", "--timeout", "1s", "--", "true"];
  const { code, err } = await holdfast(nightly, { endpoints });
  expect([code, err]).toEqual([0, expect.stringContaining("nightly: the cluster was restored")]);
  const client = connect(cluster.endpoints, PATIENT);
  const stored = new Map<string, string>();
  for await (const { key, value } of client.kv.list({ prefix: "w/" })) stored.set(key, value);
  expect([...before].filter(([key, value]) => stored.get(key) !== value)).toEqual([]);
  const tokens = await Promise.all(
    [0, 1, 2, 3].map(async at => (await client.lock(`lock-${at}`).acquire()).token),
  );
  expect(Math.min(...tokens)).toBeGreaterThan(highestToken);
  highestToken = Math.max(...tokens);
  await client.kv.put("after", "the restore");
  await client.close();
});

test("the scheduled script's command makes a backup, and a damaged one is found", async () => {
  const [first] = cluster.nodes;
  const scripts = blocksOf("docs/operating/cluster.md", "sh").join("");
  const [command = ""] = /holdfast backup save .*/.exec(scripts) ?? [];
  await type(command.replace("/var/backups/holdfast", cluster.directory), first?.url);
  const name = readdirSync(cluster.directory).find(one => /^\d\d\.backup$/.test(one));
  const file = join(cluster.directory, name ?? "");
  const bytes = readFileSync(file);
  const at = Math.floor(bytes.length / 2);
  bytes[at] = (bytes[at] ?? 0) ^ 1;
  writeFileSync(file, bytes);
  const { code, err } = await holdfast(["backup", "verify", file]);
  expect([code, err]).toEqual([1, expect.stringContaining("fails its checksum")]);
});

test("a member whose majority is lost for good goes on alone with what it has", async () => {
  const [survivor, ...lost] = cluster.nodes;
  if (survivor === undefined) throw new Error("there are three nodes");
  await cluster.until("it has all", async () => {
    const [own, all] = await Promise.all([survivor.status(), (await cluster.leader()).status()]);
    return own.appliedIndex >= all.commitIndex;
  });
  await Promise.all(cluster.nodes.map(node => node.kill()));
  for (const node of lost) node.empty();
  const alone = cluster.further(survivor.name, survivor.url, [
    ...here(forcing, survivor).trim().split(" ").slice(2),
    `--listen-client-urls=${survivor.url}`,
    `--listen-peer-urls=${peerUrls.get(survivor.name)}`,
  ]);
  alone.start();
  await cluster.ready();
  const client = connect(alone.url, PATIENT);
  expect((await client.kv.get("after"))?.value).toBe("the restore");
  expect((await client.cluster.members()).members.map(({ name }) => name)).toEqual([alone.name]);
  expect((await alone.status()).revision).toBeGreaterThan(highestToken);
  const { restore } = await client.call("recovery.get", {});
  expect(restore).toMatchObject({ isForced: true, holdsSequences: true });
  await client.close();
});
