/** Writes every kind of object that a cluster stores, through a recorder of `recorder.js`. */
import { until } from "./recorder.js";

/** @typedef {import("./recorder.js").Recorder} Recorder */
/** @typedef {{ held: any, over: any, leases: any[] }} Locks */
/** @typedef {[path: string, body: object, fields?: string[]]} Read */

export const LONG = { ttlMs: 3_600_000 };
export const SMALL_SNAPSHOTS = "--snapshot-after-bytes=65536";

/**
 * Also ends the hold on the sequence, if the cluster has been restored.
 * @type {(done: Recorder["done"], name: string, nextNumber: number) => Promise<unknown>}
 */
export const setSequence = (done, name, nextNumber) =>
  done("sequence/set", { name, nextNumber, afterRestore: true });

/**
 * Writes enough for a node with `SMALL_SNAPSHOTS` to take a snapshot.
 * @type {(node: Recorder, prefix: string) => Promise<void>}
 */
async function fill({ call }, prefix) {
  for (let i = 0; i < 60; i++) {
    await call("kv/put", { key: `${prefix}/${i % 20}`, value: `${i}`.repeat(1_000) });
  }
}

/** @type {(node: Recorder) => Promise<void>} */
async function writeKeys({ write }) {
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
}

/** @type {(node: Recorder) => Promise<Locks>} */
async function writeLocks({ write, wait }) {
  const session = await write("lease/grant", {
    ...LONG,
    owner: "worker@web1",
    labels: { zone: "a" },
  });
  const other = await write("lease/grant", { ...LONG, owner: "worker@web2" });
  const third = await write("lease/grant", { ...LONG, owner: "worker@web3" });
  await write("kv/put", { key: "members/web1", value: "up", lease: session.lease });

  const held = await write("lock/acquire", { name: "jobs/42", lease: session.lease, waitMs: 0 });
  await wait("lock/acquire", { name: "jobs/42", lease: other.lease });
  await wait("lock/acquire", { name: "jobs/42", lease: third.lease });
  await write("lock/annotate", { key: held.key, progress: "half of it" });
  await write("lock/acquire", {
    name: "catalogue",
    lease: session.lease,
    mode: "shared",
    waitMs: 0,
  });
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

  return { held, over, leases: [session, other, third] };
}

/**
 * Writes job definitions with their runs, and settings of the diagnosis. The results must not
 * depend on the date on which they are read, so runs are started by hand and the job is paused.
 * @type {(node: Recorder, leases: any[], name: string) => Promise<Read[]>}
 */
async function defineJob({ write, done }, [session], job) {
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

/**
 * Writes a balanced partition set, so that the program that opens it has nothing to move.
 * @type {(node: Recorder, leases: any[], name: string) => Promise<Read[]>}
 */
async function dividePartitions({ write, done, wait }, [session, other, third], name) {
  for (const { lease } of [session, other, third])
    await write("partition/join", { name, count: 6, lease, settleMs: 0 });
  // This worker leaves but keeps a partition, for which the next owner waits.
  await write("lock/acquire", { name: `${name}/0`, lease: third.lease, waitMs: 0 });
  await write("partition/leave", { name, lease: third.lease });
  /** @type {() => Promise<any[]>} */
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

/** @type {(node: Recorder, name: string) => Promise<Read[]>} */
async function labelItems({ write }, name) {
  const items = [{ value: "first", labels: { tenant: "Müller", zone: "a" } }, { value: "second" }];
  await write("queue/push", { name, items });
  return [["queue/items", { name }]];
}

/**
 * Writes what needs log format 9: tenants with limits, a used rate, a pause and a delay, and the
 * retry of a group, which waits in a line of its own.
 * @type {(node: Recorder, leases: any[], name: string) => Promise<Read[]>}
 */
async function shareQueue({ write, done }, [{ lease }], name) {
  const rate = { rateLimit: 100, rateWindowMs: 86_400_000 };
  const defaults = { label: "tenant", maxClaimed: 3, ...rate, returnDelaysTenant: true };
  await write("queue/configuretenants", { name, ...defaults });
  await write("queue/limittenant", { name, tenant: "Müller", maxItems: 5, maxClaimed: 1 });
  await write("queue/limittenant", {
    name,
    tenant: "paused",
    paused: true,
    by: "ana",
    why: "debt",
  });
  const items = ["Müller", "Müller", "delayed", "retried", "paused"].map((tenant, at) => ({
    value: `item ${at}`,
    group: `group ${at}`,
    labels: { tenant },
  }));
  await write("queue/push", { name, items });
  const claimed = await done("queue/claim", { name, lease, limit: items.length });
  for (const { token, labels } of claimed.items) {
    const delayMs = labels.tenant === "delayed" ? 86_400_000 : 0;
    if (labels.tenant !== "Müller")
      await done("queue/nack", { name, token, outcome: "return", delayMs });
  }
  await write("queue/push", { name, value: "without a tenant" });
  return [
    ["queue/inspect", { name }],
    ["queue/items", { name }],
    ["queue/tenants", { name, after: "" }],
  ];
}

/**
 * Writes what needs log format 10: kept, replaced and cancelled keys, a dead item that will expire,
 * and priorities, with a level that has been passed over.
 * @type {(node: Recorder, leases: any[], name: string) => Promise<Read[]>}
 */
async function prioritizeQueue({ write, done }, [{ lease }], name) {
  await write("queue/configure", { name, priorityLabel: "level" });
  await write("queue/configuretenants", { name, label: "tenant" });
  const levels = { dead: "high", running: "High", replaced: "low", cancelled: "low", kept: "" };
  const items = Object.entries(levels).map(([dedupeKey, level]) => ({
    value: dedupeKey,
    dedupeKey,
    dedupeMode: "untilFinished",
    labels: { level, tenant: "Müller" },
  }));
  await write("queue/push", { name, items });
  const claimed = await done("queue/claim", { name, lease, limit: 2 });
  // In a hold before format 13, this setting would have prevented the claim.
  await write("queue/configure", { name, keepDeadMs: 86_400_000 });
  await done("queue/nack", { name, token: claimed.items[0].token, outcome: "dead" });
  await write("queue/push", { name, ...items[2], value: "replacement", dedupeMode: "replace" });
  await write("queue/cancel", { name, dedupeKey: "cancelled" });
  /** @type {Read[]} */
  const finds = items.map(({ dedupeKey }) => ["queue/find", { name, dedupeKey }]);
  return [["queue/inspect", { name }], ["queue/items", { name }], ...finds];
}

/**
 * Only a second request with the same key shows that the sequence remembers the key.
 * @type {(node: Recorder, name: string) => Promise<Read[]>}
 */
async function numberOrders({ write, done }, name) {
  const requests = [
    { name, key: "order-a7" },
    { name, key: "Bestellung-ü", count: 3, keepMs: 86_400_000 },
  ];
  await setSequence(done, name, 1);
  for (const request of requests) await write("sequence/next", request);
  return requests.map(request => ["sequence/next", request]);
}

/**
 * Each key is used twice, which has an effect only if the key was dropped in between.
 * @type {(node: Recorder, name: string) => Promise<Read[]>}
 */
async function dropKeys({ write, done }, name) {
  await setSequence(done, name, 1);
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

/** @type {(node: Recorder, name: string) => Promise<Read[]>} */
async function keyItems({ write }, name) {
  await write("queue/configure", { name, keepDeadMs: 86_400_000, priorityLabel: "level" });
  await write("queue/configuretenants", { name, label: "tenant" });
  for (const [dedupeKey, dedupeMode, level] of [
    ["a", "untilFinished", "low"],
    ["b", "untilFinished", "low"],
    ["b", "replace", "high"],
    ["c", "replace", "normal"],
  ])
    await write("queue/push", {
      name,
      value: level,
      dedupeKey,
      dedupeMode,
      labels: { level, tenant: "t" },
    });
  await write("queue/cancel", { name, dedupeKey: "c" });
  return [
    ["queue/find", { name, dedupeKey: "b" }],
    ["queue/inspect", { name }],
    ["queue/items", { name }],
  ];
}

/**
 * Leaves a key with a delayed item, and a key whose running item has a successor.
 * @type {(node: Recorder, leases: any[], name: string) => Promise<Read[]>}
 */
async function keepLatestValues({ write, done }, [{ lease }], name) {
  const latest = { name, dedupeKey: "running", dedupeMode: "latest" };
  await write("queue/push", { ...latest, value: "first" });
  await done("queue/claim", { name, lease });
  await write("queue/push", { ...latest, value: "second" });
  const delays = { delayMs: 86_400_000, maxDelayMs: 86_400_000 };
  for (const value of ["old", "new"])
    await write("queue/push", { ...latest, ...delays, dedupeKey: "delayed", value });
  return [["queue/items", { name }]];
}

/**
 * Deletes a prefix that contains a lock. Format 13 adds steps that keep or end locks, keys that are
 * deleted and put in one revision, and appends that ignore a slash.
 * @type {(node: Recorder, leases: any[], name: string, format: number) => Promise<Read[]>}
 */
async function replaceKeys({ write, done }, [{ lease }], name, format) {
  const prefix = `${name}/`;
  const key = `${prefix}key`;
  for (const lock of ["kept", "ended"])
    await write("lock/acquire", { name: `${prefix}${lock}`, lease, waitMs: 0 });
  await write("kv/put", { key, value: "deleted" });
  // Release 0.12.0 encodes this request differently, so it would not recognize a retry.
  await done("kv/delete", { prefix });
  const { revision } = await write("kv/put", { key, value: "old" });
  if (format >= 13)
    await write("kv/txn", {
      success: [
        { delete: { prefix: `${prefix}ended/`, locks: true } },
        { delete: { prefix } },
        { put: { key, value: "new" } },
        { append: { prefix: `${prefix}line/`, value: "" } },
      ],
    });
  return [
    ["kv/range", { prefix }, ["records"]],
    ["kv/get", { key, revision }],
  ];
}

/**
 * Writes the dedupe keys of log format 13: a key that a dead item has lost, a key that links to the
 * dead item that blocks its group, a replaced claim, and a key that names its tenant.
 * @type {(node: Recorder, leases: any[], name: string) => Promise<Read[]>}
 */
async function passKeysOn({ write, done }, [{ lease }], name) {
  await write("queue/configuretenants", { name, label: "tenant" });
  const labels = { tenant: "Müller" };
  const kept = { labels, dedupeMode: "untilFinished" };
  const items = [
    { ...kept, dedupeKey: "lost" },
    { ...kept, dedupeKey: "linked", group: "g" },
    { labels, dedupeMode: "replace", dedupeKey: "replaced" },
  ];
  await write("queue/push", { name, items: items.map(item => ({ ...item, value: "old" })) });
  const [lost, linked] = (await done("queue/claim", { name, lease, limit: items.length })).items;
  for (const { token } of [lost, linked])
    await done("queue/nack", { name, token, outcome: "dead" });
  await write("queue/push", { name, items: items.map(item => ({ ...item, value: "new" })) });
  await write("queue/requeue", { name, ids: [lost.id] });
  const plain = { name, value: "", dedupeKey: "plain" };
  await write("queue/push", { ...plain, labels });
  return [
    ["queue/inspect", { name }],
    ["queue/items", { name }],
    ["queue/items", { name, state: "dead" }],
    // These two writes have no effect as long as the mark and the tenant are stored.
    ["queue/requeue", { name, ids: [lost.id] }, ["requeued", "skipped"]],
    ["queue/push", { ...plain, labels: { tenant: "another" } }],
  ];
}

/**
 * Writes the other data of log format 13: a lengthened lease, commands that carry their namespace,
 * and a description that keeps a job private.
 * @type {(node: Recorder, name: string) => Promise<Read[]>}
 */
async function writeFormat13({ write, done }, name) {
  const { lease } = await write("lease/grant", { ttlMs: LONG.ttlMs / 2, owner: "pipeline" });
  await write("lease/lengthen", { lease, ...LONG });

  // Paths are relative to `/v1/`. Only a name like a partition's takes its namespace into the log.
  const inside = `../ns/${name}/v1`;
  await write(`${inside}/lock/acquire`, { name: "7", lease, waitMs: 0 });
  await write(`${inside}/kv/put`, { key: "8", value: "inside" });

  await write("job/define", { job: name, cron: "0 3 29 2 *", tz: "UTC" });
  await write("job/pause", { job: name });
  await done("job/describe", { job: name, private: true });
  await done("job/describe", { job: name, description: "stays private" });
  return [
    ["lease/get", { lease }],
    ["lock/inspect", { name: `${name}/7` }],
    ["kv/get", { key: `${name}/8` }],
    ["job/get", { job: name, runs: 0 }, ["description", "private"]],
  ];
}

/**
 * Snapshots and log entries have separate encodings, so both must contain these features.
 * @type {(node: Recorder, leases: any[], name: string, format: number) => Promise<Read[]>}
 */
const writeFeatures = async (node, leases, place, format) => [
  ...(format >= 13 ? await writeFormat13(node, `format13-${place}`) : []),
  ...(format >= 13 ? await passKeysOn(node, leases, `passed-${place}`) : []),
  ...(format >= 11 ? await keepLatestValues(node, leases, `latest-${place}`) : []),
  ...(format >= 10 ? await keyItems(node, `keyed-${place}`) : []),
  ...(format >= 9 ? await shareQueue(node, leases, `tenants-${place}`) : []),
  ...(format >= 10 ? await prioritizeQueue(node, leases, `priorities-${place}`) : []),
  ...(await replaceKeys(node, leases, `replaced-${place}`, format)),
  ...(await defineJob(node, leases, place)),
  ...(await dividePartitions(node, leases, `feeds-${place}`)),
  ...(await labelItems(node, `labelled-${place}`)),
  ...(await numberOrders(node, `orders-${place}`)),
  ...(await dropKeys(node, `dropped-${place}`)),
];

/** @type {(node: Recorder, leases: any[]) => Promise<unknown[]>} */
async function claimRuns({ write }, [session]) {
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

  return claims;
}

/** @type {(node: Recorder, leases: any[]) => Promise<void>} */
async function writeQueues({ write, done }, [session]) {
  // Work queues: waiting, delayed, claimed, dead and done items, one with a number.
  await write("queue/configure", {
    name: "mails",
    maxAttempts: 1,
    rateLimit: 1_000,
    rateWindowMs: 86_400_000,
  });
  for (const item of [
    { value: "dead" },
    { value: "done", group: "g" },
    { value: "claimed", group: "g" },
    { value: "behind it", group: "g" },
    { value: "later", delayMs: 86_400_000 },
    { value: "once", dedupeKey: "a7" },
  ])
    await write("queue/push", { name: "mails", ...item });
  const [dead, finished] = await Promise.all(
    [0, 1].map(() => done("queue/claim", { name: "mails", lease: session.lease })),
  );
  const [deadItem, finishedItem] = [...dead.items, ...finished.items].sort((a, b) => a.id - b.id);
  await done("queue/nack", { name: "mails", token: deadItem.token, error: "no such address" });
  await done("queue/ack", { name: "mails", token: finishedItem.token });
  const claimed = await done("queue/claim", { name: "mails", lease: session.lease });
  const item = { queue: "mails", token: claimed.items[0].token };
  await setSequence(done, "invoices", 1);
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
}

/**
 * Access control stays off, so the reads need no login.
 * @type {(node: Recorder) => Promise<void>}
 */
async function writeUsers({ done }) {
  await done("role/add", { role: "ops" });
  await done("role/grant", { role: "ops", verbs: ["read", "lock"], prefix: "jobs/" });
  await done("user/add", { user: "ana", password: "correct horse" });
  await done("user/grant", { user: "ana", role: "ops" });
  await done("token/create", { user: "ana", label: "ci", ttlMs: 3_600_000_000 });
}

/**
 * The changes below `data/`, as a watch from the first revision brings them.
 * @type {(node: Recorder) => Promise<unknown[]>}
 */
async function changes({ url, writes }) {
  const events = [];
  const response = await fetch(`${url}/v1/watch?prefix=data/&from=${writes[0].answer.revision}`);
  let text = "";
  for await (const piece of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += piece;
    const blocks = text.split("\n\n");
    text = blocks.pop() ?? "";
    for (const block of blocks) {
      const data = /^data: (.*)$/m.exec(block)?.[1];
      if (!/^event: /m.test(block) && data !== undefined) events.push(JSON.parse(data));
    }
    if (events.some(event => JSON.stringify(event).includes("data/b"))) return events;
  }
  throw new Error("the watch ended");
}

/**
 * These reads must have the same results with another release, except for times.
 * @type {(node: Recorder, locks: Locks) => Read[]}
 */
const readsOf = ({ writes }, { held, over, leases: [session] }) => [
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
  ...["jobs/42", "catalogue", "gpu", "acct/a", "acct/b", "slow", "over", "scheduler"].map(
    name => /** @type {Read} */ (["lock/inspect", { name }]),
  ),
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
];

/**
 * Returns the writes with their responses, and the reads that show their effects. `afterSnapshot`
 * runs between the writes that a snapshot must contain and the remaining writes. The cluster
 * gets only the writes that its log format allows.
 * @type {(node: Recorder, afterSnapshot: () => unknown) => Promise<any>}
 */
export async function writeEverything(node, afterSnapshot) {
  const { format } = await node.done("cluster/releases", {});
  await fill(node, "before");
  await writeKeys(node);
  const locks = await writeLocks(node);
  const { held, leases } = locks;
  const inSnapshot = await writeFeatures(node, leases, "in-snapshot", format);
  await fill(node, "between");
  await afterSnapshot();
  const inLog = await writeFeatures(node, leases, "in-log", format);
  const claims = await claimRuns(node, leases);
  await writeQueues(node, leases);
  await writeUsers(node);
  // A directory that ends with its lease, as etcd's v2 API makes it.
  const directoryPut = { key: "tree/", value: "", directory: true, lease: leases[1].lease };
  await node.write("kv/txn", { success: [{ put: directoryPut }] });
  await node.write("kv/put", { key: "tree/leaf", value: "green" });

  const history = await changes(node);
  const reads = [...readsOf(node, locks), ...inSnapshot, ...inLog];
  return { held, waits: node.waits, claims, writes: node.writes, reads, history };
}

/**
 * Adds the current response to each read.
 * @type {(node: Recorder, reads: Read[]) => Promise<any[]>}
 */
export async function withResponses({ call }, reads) {
  const result = [];
  for (const [path, body, fields] of reads) {
    const { status, body: all } = await call(path, body);
    const answer = fields ? Object.fromEntries(fields.map(field => [field, all[field]])) : all;
    result.push({ path, body, status, answer });
  }
  return result;
}
