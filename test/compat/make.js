/**
 * Records the data directory and the backup of a release. `npm run release` runs it:
 *
 *     node test/compat/make.js PROGRAM NAME [FOLDER [EARLIER]]
 *
 * PROGRAM is the built `dist/cjs/node.cjs` of that release. A node writes some of everything,
 * and its responses are saved too. `opens.test.ts` opens each directory with another version.
 * EARLIER is the program of a release that creates the cluster, and so chooses its log format.
 * Tests pass two reserved ports in `PORTS`, because other tests' connections take ephemeral ports.
 */
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import {
  LONG,
  SMALL_SNAPSHOTS,
  setSequence,
  withResponses,
  writeEverything,
} from "./everything.js";
import { recorderFor, until } from "./recorder.js";

const RELEASES = fileURLToPath(new URL("releases/", import.meta.url));
const [program, name, releases = RELEASES, earlier] = process.argv.slice(2);
if (program === undefined || name === undefined) {
  console.error("usage: node test/compat/make.js PROGRAM NAME [FOLDER [EARLIER]]");
  process.exit(2);
}

function freePort() {
  return new Promise(resolve => {
    const server = createServer();
    server.listen(0, "127.0.0.1", () => {
      const { port } = server.address();
      server.close(() => resolve(port));
    });
  });
}

const directory = mkdtempSync(join(tmpdir(), "holdfast-release-"));
const [client, peer] = process.env.PORTS?.split(",") ?? [await freePort(), await freePort()];
const url = `http://127.0.0.1:${client}`;
const peerUrl = `http://127.0.0.1:${peer}`;
const dataFlag = `--data-dir=${join(directory, "n1")}`;
const recorder = recorderFor(url);
const { done } = recorder;
const flags = [
  "--name=n1",
  dataFlag,
  `--listen-client-urls=${url}`,
  `--listen-peer-urls=${peerUrl}`,
];
const start = (...more) =>
  spawn(process.execPath, [program, ...flags, ...more], { stdio: "ignore" });
let node = spawn(process.execPath, [earlier ?? program, ...flags], { stdio: "ignore" });
process.once("exit", () => node.kill("SIGKILL"));

function stop(signal) {
  node.kill(signal);
  return new Promise(resolve => node.once("exit", resolve));
}

const ready = () => until(async () => (await fetch(`${url}/readyz`)).ok);
await ready();

async function download() {
  const backup = await fetch(`${url}/v1/backup`);
  if (!backup.ok) throw new Error(`no backup: ${await backup.text()}`);
  return Buffer.from(await backup.arrayBuffer());
}

/**
 * Replaces the cluster with a restored copy. This comes first, because a restore makes all leases
 * unrenewable and empties the partition sets. Sequences stay held until after the last snapshot.
 */
async function restore() {
  const { lease } = await done("lease/grant", { ...LONG, owner: "worker@lost" });
  await done("kv/put", { key: "members/lost", value: "up", lease });
  for (const name of ["restored-unset", "restored-set"])
    await done("sequence/next", { name, count: 5 });
  const input = await download();
  await stop("SIGKILL");
  rmSync(join(directory, "n1"), { recursive: true });
  const command = [join(dirname(program), "holdfast.cjs"), "backup", "restore", "-"];
  const member = ["--name=n1", dataFlag, `--initial-advertise-peer-urls=${peerUrl}`];
  execFileSync(process.execPath, [...command, ...member, "--hold-sequences"], { input });
  node = start(SMALL_SNAPSHOTS);
  await ready();
  // From format 13, the grant to this waiter uses a revision that changes no key.
  const waiter = await done("lease/grant", { ...LONG, owner: "worker@restored" });
  await done("kv/append", { prefix: "after-quiet-time", value: "", lease: waiter.lease });
  await done("recovery/update", { quietMs: 0 });
  await setSequence(done, "restored-set", 20);
  return [
    ["recovery/get", {}],
    ["cluster/status", {}, ["clusterId"]],
    ["lock/inspect", { name: "after-quiet-time" }],
    ["lease/keepalive", { lease }],
    ["sequence/get", { name: "restored-unset" }],
    ["sequence/get", { name: "restored-set" }],
  ];
}
const restoreReads = await restore();

const isInSnapshot = text =>
  readdirSync(join(directory, "n1"))
    .filter(file => /^snapshot-[\da-f-]+$/.test(file))
    .some(file => readFileSync(join(directory, "n1", file)).includes(text));

/** With the default threshold, the node takes no further snapshot, so the rest is only in the log. */
async function stopSnapshots() {
  // A snapshot is written in the background, and a stop abandons it.
  await until(async () => {
    if (isInSnapshot("between/")) return true;
    await done("kv/put", { key: "between/padding", value: "x".repeat(4_000) });
    return false;
  });
  await stop("SIGTERM");
  node = start();
  await ready();
}
const content = await writeEverything(recorder, stopSnapshots);
await done("recovery/update", { releaseSequences: true, releaseQueues: true });
// The standby is removed again, so that a node that opens the directory does not dial its address.
const peerUrls = [`http://127.0.0.1:${await freePort()}`];
await done("cluster/add", { name: "far", peerUrls, standby: true });
await done("cluster/remove", { member: "far" });

content.reads = await withResponses(recorder, [...content.reads, ...restoreReads]);
const saved = await download();

await stop("SIGKILL");

const files = readdirSync(join(directory, "n1"));
if (!isInSnapshot("between/") || isInSnapshot("in-log"))
  throw new Error(`the last snapshot must be taken before the writes for the log: ${files}`);
const archive = ["--sparse", "--owner=0", "--group=0", "-C", directory, "-cf", "-", "n1"];
const tar = execFileSync("tar", archive, { maxBuffer: 2 ** 30 });
writeFileSync(
  join(releases, `${name}.tar.gz`),
  execFileSync("gzip", ["-9n"], { input: tar, maxBuffer: 2 ** 30 }),
);
writeFileSync(join(releases, `${name}.backup.gz`), gzipSync(saved, { level: 9 }));
writeFileSync(join(releases, `${name}.json.gz`), gzipSync(JSON.stringify(content), { level: 9 }));
rmSync(directory, { recursive: true, force: true });
console.log(`made ${name}.tar.gz and ${name}.json.gz: ${files.join(", ")}`);
