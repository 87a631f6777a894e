/**
 * Records the data directory and the backup of a release. `npm run release` runs it:
 *
 *     node test/compat/make.js PROGRAM NAME
 *
 * PROGRAM is the built `dist/cjs/node.cjs` of that release. A node writes some of everything,
 * and its responses are saved too. `opens.test.ts` opens each directory with the current program.
 */
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

const [program, name] = process.argv.slice(2);
if (program === undefined || name === undefined) {
  console.error("usage: node test/compat/make.js PROGRAM NAME");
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
const [client, peer] = [await freePort(), await freePort()];
const url = `http://127.0.0.1:${client}`;
const peerUrl = `http://127.0.0.1:${peer}`;
const dataFlag = `--data-dir=${join(directory, "n1")}`;
const SMALL_SNAPSHOTS = "--snapshot-after-bytes=65536";
const flags = [
  "--name=n1",
  dataFlag,
  `--listen-client-urls=${url}`,
  `--listen-peer-urls=${peerUrl}`,
];
const start = (...more) =>
  spawn(process.execPath, [program, ...flags, ...more], { stdio: "ignore" });
let node = start(SMALL_SNAPSHOTS);
process.once("exit", () => node.kill("SIGKILL"));

function stop(signal) {
  node.kill(signal);
  return new Promise(resolve => node.once("exit", resolve));
}

async function call(path, body, key) {
  const headers = key === undefined ? {} : { "idempotency-key": key };
  const response = await fetch(`${url}/v1/${path}`, {
    method: "POST",
    headers,
    body: JSON.stringify(body),
  });
  return { status: response.status, body: await response.json() };
}

async function until(condition) {
  for (let tries = 0; tries < 600; tries++) {
    if (await condition().catch(() => false)) return;
    await new Promise(resolve => setTimeout(resolve, 50));
  }
  throw new Error("did not come about within 30 s");
}

/** Writes under an idempotency key: repeated, each must get the same response. */
const writes = [];
async function write(path, body) {
  const key = `write-${writes.length}`;
  const answer = await call(path, body, key);
  if (answer.status !== 200) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
  writes.push({ path, body, key, answer: answer.body });
  return answer.body;
}

const LONG = { ttlMs: 3_600_000 };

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
  await done("recovery/update", { quietMs: 0 });
  await setSequence("restored-set", 20);
  return [
    ["recovery/get", {}],
    ["lease/keepalive", { lease }],
    ["sequence/get", { name: "restored-unset" }],
    ["sequence/get", { name: "restored-set" }],
  ];
}
const setSequence = (name, nextNumber) =>
  done("sequence/set", { name, nextNumber, afterRestore: true });
const restoreReads = await restore();

// Enough for a snapshot or two before everything else, and again in the middle.
async function fill(prefix) {
  for (let i = 0; i < 60; i++) {
    await call("kv/put", { key: `${prefix}/${i % 20}`, value: `${i}`.repeat(1_000) });
  }
}
await fill("before");

await write("kv/put", { key: "data/text", value: "Grüße, 世界" });
await write("kv/put", { key: "data/text", value: "second version" });
await write("kv/put", { key: "data/empty", value: "" });
await write("kv/put", { key: "data/binary", valueBase64: "AP+A/w==" });
await write("kv/put", { key: "data/gone", value: "x" });
await write("kv/delete", { key: "data/gone" });
for (const value of ["first", "second", "third"]) {
  await write("kv/append", { prefix: "sequence", value });
}
await write("kv/txn", {
  compare: [{ key: "data/text", target: "version", op: "=", to: 2 }],
  success: [{ put: { key: "data/a", value: "1" } }, { put: { key: "data/b", value: "2" } }],
  failure: [{ delete: { key: "data/text" } }],
});

const session = await write("lease/grant", {
  ...LONG,
  owner: "worker@web1",
  labels: { zone: "a" },
});
const other = await write("lease/grant", { ...LONG, owner: "worker@web2" });
const third = await write("lease/grant", { ...LONG, owner: "worker@web3" });
await write("kv/put", { key: "members/web1", value: "up", lease: session.lease });

/** A lock request that waits: it is polled, so its first response says that it does. */
const waits = [];
async function wait(path, body) {
  const key = `wait-${waits.length}`;
  const request = { ...body, waitMs: 3_600_000, pollMs: 20 };
  const answer = await call(path, request, key);
  if (answer.body.waiting !== true) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
  waits.push({ path, body: request, key, name: body.name ?? body.names[0] });
}

const held = await write("lock/acquire", { name: "jobs/42", lease: session.lease, waitMs: 0 });
await wait("lock/acquire", { name: "jobs/42", lease: other.lease });
await wait("lock/acquire", { name: "jobs/42", lease: third.lease });
await write("lock/annotate", { key: held.key, progress: "half of it" });
await write("lock/acquire", { name: "catalogue", lease: session.lease, mode: "shared", waitMs: 0 });
await write("lock/acquire", { name: "catalogue", lease: other.lease, mode: "shared", waitMs: 0 });
await write("lock/acquire", { name: "gpu", lease: session.lease, permits: 2, waitMs: 0 });
await write("lock/acquire", { names: ["acct/a", "acct/b"], lease: session.lease, waitMs: 0 });
await write("lock/configure", { name: "slow", lockDelayMs: 5_000, maxHoldMs: 3_600_000 });
await write("lock/acquire", { name: "slow", lease: session.lease, waitMs: 0 });
const over = await write("lock/acquire", { name: "over", lease: session.lease, waitMs: 0 });
await write("lock/release", { key: over.key });

const led = { name: "scheduler", lease: session.lease, value: "10.0.0.7", waitMs: 0 };
await write("election/campaign", led);
await wait("election/campaign", { name: "scheduler", lease: other.lease, value: "10.0.0.8" });

/**
 * Writes job definitions with their runs, and settings of the diagnosis. The results must not
 * depend on the date on which they are read, so runs are started by hand and the job is paused.
 */
async function defineJob(job) {
  const schedule = { cron: "0 3 29 2 *", tz: "Europe/Berlin", retries: 0, overlap: "allow" };
  await write("job/define", { job, ...schedule, maxRunMs: 86_400_000, by: "worker@web1" });
  await done("job/describe", { job, description: "sends the digest", source: "crontab:7" });
  await done("job/report", { job, ...schedule, lease: session.lease, fingerprint: "f1" });
  let slot = 0;
  let failed = 0;
  for (const outcome of ["done", "failed", null]) {
    ({ slot } = await write("job/run", { job }));
    const { key } = await write("job/claim", { job, lease: session.lease, waitMs: 5_000 });
    await done("job/attach", { key, command: "send-digest", output: `Grüße: ${outcome}\n` });
    if (outcome !== null) await write("slot/finish", { key, outcome, note: "a note" });
    if (outcome === "failed") failed = slot;
  }
  await write("job/stop", { job, by: "ana", why: "it hangs", graceMs: 3_600_000 });
  await write("job/request", { job, slot: failed, by: "ana" });
  await write("job/pause", { job, by: "ana", why: "a migration" });
  await write("diagnosis/expect", { kind: "lock", name: `${job}/lock`, holdMs: 7_200_000 });
  await write("diagnosis/mute", { kind: "job", name: job, forMs: 3_600_000, why: "known" });
  return [
    ["job/get", { job, runs: 0 }, ["job", "definition", "changedBy", "changedAtMs", "paused"]],
    ["job/get", { job, runs: 1 }, ["description", "source", "requests"]],
    ["job/output", { job, slot: failed }],
    ["job/runs", { job, before: slot + 1 }],
    ["lock/inspect", { name: `${job}/lock` }],
  ];
}

/** Writes a balanced partition set, so that the program that opens it has nothing to move. */
async function dividePartitions(name) {
  for (const { lease } of [session, other, third])
    await write("partition/join", { name, count: 6, lease, settleMs: 0 });
  // This worker leaves but keeps a partition, for which the next owner waits.
  await write("lock/acquire", { name: `${name}/0`, lease: third.lease, waitMs: 0 });
  await write("partition/leave", { name, lease: third.lease });
  const workers = async () => (await done("partition/inspect", { name })).workers;
  await until(async () => (await workers()).every(one => !one.joined || one.assigned.length === 3));
  for (const { lease, assigned } of await workers())
    for (const index of assigned.slice(0, 2)) {
      const request = { name: `${name}/${index}`, lease };
      if (index === 0) await wait("lock/acquire", request);
      else await write("lock/acquire", { ...request, waitMs: 0 });
    }
  return [
    ["partition/inspect", { name }],
    ["partition/list", { prefix: name }],
    ["lock/inspect", { name: `${name}/0` }],
  ];
}

async function labelItems(name) {
  const items = [{ value: "first", labels: { tenant: "Müller", zone: "a" } }, { value: "second" }];
  await write("queue/push", { name, items });
  return [["queue/items", { name }]];
}

/** Only a second request with the same key shows that the sequence remembers the key. */
async function numberOrders(name) {
  const requests = [
    { name, key: "order-a7" },
    { name, key: "Bestellung-ü", count: 3, keepMs: 86_400_000 },
  ];
  await setSequence(name, 1);
  for (const request of requests) await write("sequence/next", request);
  return requests.map(request => ["sequence/next", request]);
}

/** Each key is used twice, which has an effect only if the key was dropped in between. */
async function dropKeys(name) {
  await setSequence(name, 1);
  await write("sequence/next", { name, key: "a7" });
  await write("sequence/dropkeys", { name });
  await write("sequence/next", { name, key: "a7" });
  await write("queue/push", { name, value: "first", dedupeKey: "a7" });
  await write("queue/dropkeys", { name });
  await write("queue/push", { name, value: "again", dedupeKey: "a7" });
  return [
    ["sequence/get", { name }],
    ["queue/items", { name }],
  ];
}

/** Snapshots and log entries have separate encodings, so both must contain these features. */
const writeFeatures = async place => [
  ...(await defineJob(place)),
  ...(await dividePartitions(`feeds-${place}`)),
  ...(await labelItems(`labelled-${place}`)),
  ...(await numberOrders(`orders-${place}`)),
  ...(await dropKeys(`dropped-${place}`)),
];
const featureReads = await writeFeatures("in-snapshot");
await fill("between");
// With the default threshold, the node takes no further snapshot, so the rest is only in the log.
await stop("SIGTERM");
node = start();
await ready();
featureReads.push(...(await writeFeatures("in-log")));
await done("recovery/update", { releaseSequences: true });
// The standby is removed again, so that a node that opens the directory does not dial its address.
const peerUrls = [`http://127.0.0.1:${await freePort()}`];
await done("cluster/add", { name: "far", peerUrls, standby: true });
await done("cluster/remove", { member: "far" });

const claims = [];
for (const [slot, outcome] of [
  [1_700_000_000_000, "done"],
  [1_700_000_060_000, "failed"],
  [1_700_000_120_000, null],
]) {
  const claim = await write("slot/claim", { job: "digest", slot, lease: session.lease });
  claims.push(claim);
  if (outcome !== null) await write("slot/finish", { key: claim.key, outcome, note: "a note" });
}

/** Without a key: the response has a secret, or is not kept. */
async function done(path, body) {
  const answer = await call(path, body);
  if (answer.status !== 200) throw new Error(`${path}: ${JSON.stringify(answer.body)}`);
  return answer.body;
}

// Work queues: waiting, delayed, claimed, dead and done items, one with a number.
await write("queue/configure", { name: "mails", maxAttempts: 1, rateLimit: 1_000 });
for (const [value, rest] of [
  ["dead", {}],
  ["done", { group: "g" }],
  ["claimed", { group: "g" }],
  ["behind it", { group: "g" }],
  ["later", { delayMs: 86_400_000 }],
  ["once", { dedupeKey: "a7" }],
])
  await write("queue/push", { name: "mails", value, ...rest });
const [dead, finished] = await Promise.all(
  [0, 1].map(() => done("queue/claim", { name: "mails", lease: session.lease })),
);
const [deadItem, finishedItem] = [...dead.items, ...finished.items].sort((a, b) => a.id - b.id);
await done("queue/nack", { name: "mails", token: deadItem.token, error: "no such address" });
await done("queue/ack", { name: "mails", token: finishedItem.token });
const claimed = await done("queue/claim", { name: "mails", lease: session.lease });
const item = { queue: "mails", token: claimed.items[0].token };
await write("sequence/next", { name: "invoices", count: 3 });
await write("sequence/next", { name: "invoices", item });

// Two items that are tried apart after three crashes of their worker, in a queue that is paused.
await write("queue/configure", { name: "crashes", maxAttempts: 6, retryMs: 0 });
await write("queue/push", { name: "crashes", items: [{ value: "first" }, { value: "second" }] });
for (let crashes = 0; crashes < 3; crashes++) {
  const { lease } = await done("queue/claim", { name: "crashes", ...LONG, limit: 2 });
  await done("lease/revoke", { lease });
}
await write("queue/configure", { name: "crashes", paused: true, by: "ana", why: "a deployment" });

// Rights, which nobody enforces here: the reads below need no login.
await done("role/add", { role: "ops" });
await done("role/grant", { role: "ops", verbs: ["read", "lock"], prefix: "jobs/" });
await done("user/add", { user: "ana", password: "correct horse" });
await done("user/grant", { user: "ana", role: "ops" });
await done("token/create", { user: "ana", label: "ci", ttlMs: 3_600_000_000 });

// A directory that ends with its lease, as etcd's v2 API makes it.
const directoryPut = { key: "tree/", value: "", directory: true, lease: other.lease };
await write("kv/txn", { success: [{ put: directoryPut }] });
await write("kv/put", { key: "tree/leaf", value: "green" });

/** The changes below `data/`, as a watch from the first revision brings them. */
async function changes() {
  const events = [];
  const response = await fetch(`${url}/v1/watch?prefix=data/&from=${writes[0].answer.revision}`);
  let text = "";
  for await (const piece of response.body.pipeThrough(new TextDecoderStream())) {
    text += piece;
    const blocks = text.split("\n\n");
    text = blocks.pop();
    for (const block of blocks) {
      const data = /^data: (.*)$/m.exec(block)?.[1];
      if (!/^event: /m.test(block) && data !== undefined) events.push(JSON.parse(data));
    }
    if (events.some(event => JSON.stringify(event).includes("data/b"))) return events;
  }
  throw new Error("the watch ended");
}
const history = await changes();

/** These reads must have the same results with the next program, except for times. */
const reads = [];
for (const [path, body, fields] of [
  ["kv/range", { prefix: "data/" }],
  ["kv/range", { prefix: "sequence" }],
  ["kv/range", { prefix: "members/" }],
  ["kv/range", { prefix: "", countOnly: true }],
  ["kv/get", { key: "before/7" }],
  ["kv/get", { key: "between/7" }],
  ["kv/get", { key: "data/text" }],
  ["kv/get", { key: "data/text", revision: writes[0].answer.revision }],
  ["lease/list", {}],
  ["lease/get", { lease: session.lease }],
  ["lock/list", {}],
  ["lock/check", { key: held.key }],
  ["lock/check", { name: "jobs/42", token: held.token }],
  ["lock/check", { key: over.key }],
  ...["jobs/42", "catalogue", "gpu", "acct/a", "acct/b", "slow", "over", "scheduler"].map(lock => [
    "lock/inspect",
    { name: lock },
  ]),
  ["election/leader", { name: "scheduler" }],
  ["kv/range", { prefix: "tree/" }],
  ["queue/list", {}],
  ["queue/inspect", { name: "mails" }],
  ["queue/items", { name: "mails" }],
  ["queue/items", { name: "mails", state: "dead" }],
  ["queue/inspect", { name: "crashes" }],
  ["queue/items", { name: "crashes" }],
  ["sequence/list", {}],
  ["user/list", {}],
  ["role/list", {}],
  ["role/get", { role: "ops" }],
  ["token/list", { user: "ana" }],
  ...featureReads,
  ...restoreReads,
]) {
  const { status, body: all } = await call(path, body);
  const answer = fields ? Object.fromEntries(fields.map(field => [field, all[field]])) : all;
  reads.push({ path, body, status, answer });
}

const saved = await download();

await stop("SIGKILL");

const releases = fileURLToPath(new URL("releases/", import.meta.url));
const files = readdirSync(join(directory, "n1"));
const isInSnapshot = text =>
  files
    .filter(file => file.startsWith("snapshot-"))
    .some(file => readFileSync(join(directory, "n1", file)).includes(text));
if (!isInSnapshot("between/") || isInSnapshot("in-log"))
  throw new Error(`the last snapshot must be taken before the writes for the log: ${files}`);
const archive = ["--sparse", "--owner=0", "--group=0", "-C", directory, "-cf", "-", "n1"];
const tar = execFileSync("tar", archive, { maxBuffer: 2 ** 30 });
writeFileSync(
  join(releases, `${name}.tar.gz`),
  execFileSync("gzip", ["-9n"], { input: tar, maxBuffer: 2 ** 30 }),
);
writeFileSync(join(releases, `${name}.backup.gz`), gzipSync(saved, { level: 9 }));
const content = { held, waits, claims, writes, reads, history };
writeFileSync(join(releases, `${name}.json`), `${JSON.stringify(content, null, 2)}\n`);
rmSync(directory, { recursive: true, force: true });
console.log(`made releases/${name}.tar.gz and ${name}.json: ${files.join(", ")}`);
