/** A real etcd is moved to Holdfast with the commands of docs/guides/migrating-from-etcd.md. */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { pathOf } from "../../scripts/test/programs.js";
import { endAll, holdfast } from "../e2e/cli/holdfast.js";
import { Cluster, type Node } from "../e2e/harness/cluster.js";
import { blocksOf } from "../e2e/harness/page-files.js";
import { PROGRAMS } from "../e2e/harness/programs.js";
import { until } from "../e2e/harness/until.js";
import { base64, type GatewayKey, gateway } from "./migration.js";
import { output } from "./programs.js";
import { RealEtcd } from "./real-etcd.js";

const [, copying = "", checking = "", restoring = "", counting = ""] = blocksOf(
  "docs/guides/migrating-from-etcd.md",
  "sh",
);

const BULK_KEYS = 100_000;
const ALL_KEYS = BULK_KEYS + 9;
const KEYS_PER_TXN = 1_000;
/** The holder's ID exceeds 2^53, and its key sorts after the waiter's key. */
const [HOLDER, WAITER, NEWCOMER, UNUSED] = ["7587890123456789012", "17", "18", "19"];
const lockKey = (lease: string): string => `billing/${BigInt(lease).toString(16)}`;
const prefix = (name: string): object => ({
  key: base64(`${name}/`),
  range_end: base64(`${name}0`),
});

let cluster: Cluster;
let node: Node;
beforeAll(async () => {
  cluster = await Cluster.plan(1);
  [node] = cluster.nodes as [Node];
  mkdirSync(join(cluster.directory, "bin"));
  symlinkSync(PROGRAMS.cli, join(cluster.directory, "bin/holdfast"));
});
afterAll(async () => {
  endAll();
  await cluster.close();
});

/** Runs commands of the guide against `url`. Rejects unless they exit with 0. */
async function run(commands: string, url: string): Promise<string> {
  const local = commands
    .replaceAll("http://10.0.0.1:2379", url)
    // On a busy machine, a large read can exceed the default time limits.
    .replace(/etcdctl|from-etcd/, "$& --command-timeout 200s")
    .replace("/var/lib/holdfast/data", node.dataDirectory)
    .replace(/n1=\S+/, node.initialCluster);
  const PATH = [join(cluster.directory, "bin"), dirname(pathOf("etcdctl")), process.env.PATH].join(
    ":",
  );
  const options = { cwd: cluster.directory, env: { ...process.env, PATH } };
  return (await promisify(execFile)("sh", ["-ec", local], options)).stdout;
}

const put = (url: string, key: string, value = "", lease = "0") =>
  gateway(url, "kv/put", { key: base64(key), value: base64(value), lease });

async function fill(url: string): Promise<void> {
  for (let first = 0; first < BULK_KEYS; first += KEYS_PER_TXN) {
    const success = Array.from({ length: KEYS_PER_TXN }, (_, at) => ({
      request_put: { key: base64(`bulk/${first + at}`), value: base64(`value ${first + at}`) },
    }));
    await gateway(url, "kv/txn", { success });
  }
  for (const name of ["c", "a", "b", "c"]) await put(url, `queue/${name}`, name);
  await put(url, "\0", "the first key");
  await put(url, "\xff\xfe\0binary", "\0\xff\x80\n");
  await put(url, "large", "x".repeat(1_500_000));
  await put(url, "events/00000001766000000000");
  for (const ID of [HOLDER, WAITER, UNUSED]) await gateway(url, "lease/grant", { ID, TTL: 3_000 });
  await gateway(url, "lock/lock", { name: base64("billing"), lease: HOLDER });
  await put(url, lockKey(WAITER), "", WAITER);
}

/** Writes one line for each key to `file`, with all the fields that etcdctl shows. */
const dump = (url: string, file: string): Promise<string> =>
  run(
    `etcdctl --endpoints ${url} get "" --prefix --write-out json |
       tr '{' '\\n' | grep '^"key"' > ${file}`,
    url,
  );

describe("a cluster that was copied from etcd", () => {
  let lastRevision: number;
  beforeAll(async () => {
    const etcd = await RealEtcd.start("old", [`--max-txn-ops=${KEYS_PER_TXN}`]);
    try {
      await etcd.ready();
      await fill(etcd.url);
      await dump(etcd.url, "before");
      const saved = await run(copying, etcd.url);
      expect(saved).toContain(`keys: ${ALL_KEYS}, leases: 3, held locks: 1`);
      expect(await run(checking, etcd.url)).toContain("etcd has not changed");
      lastRevision = Number((await put(etcd.url, "late")).header.revision);
    } finally {
      await etcd.close();
    }
    await run(restoring, "");
    node.start();
    await cluster.ready();
  });

  test("has the same keys, values, revisions, versions and leases", async () => {
    expect(await run(counting, node.url)).toContain(`"Count" : ${ALL_KEYS}`);
    await dump(node.url, "after");
    expect(Number(await run("cmp before after && wc -l < after", ""))).toBe(ALL_KEYS);
    for (const ID of [HOLDER, WAITER, UNUSED])
      expect(await gateway(node.url, "lease/timetolive", { ID })).toHaveProperty(
        "grantedTTL",
        "3000",
      );
  });

  test("renews etcd's leases", async () => {
    const renewal = await gateway(node.url, "lease/keepalive", { ID: HOLDER });
    expect(renewal).toHaveProperty("result.TTL", "3000");
  });

  test("keeps the order of a queue that is sorted by create revision", async () => {
    const sorted = { ...prefix("queue"), sort_target: "CREATE", sort_order: "ASCEND" };
    const { kvs = [] } = await gateway(node.url, "kv/range", sorted);
    expect(kvs.map(({ key }) => atob(key))).toEqual(["queue/c", "queue/a", "queue/b"]);
  });

  test("reports etcd's revisions as compacted", async () => {
    const read = gateway(node.url, "kv/range", { ...prefix("queue"), revision: lastRevision - 1 });
    await expect(read).rejects.toThrow("required revision has been compacted");
    for (const revision of [2, lastRevision, lastRevision + 1]) {
      const watch = [`--endpoints=${node.url}`, "watch", "late", `--rev=${revision}`];
      await expect(output(pathOf("etcdctl"), watch)).rejects.toThrow("has been compacted");
    }
  });

  test("grants a held lock to etcd's waiter first, and then with a higher token", async () => {
    const holder = async (): Promise<string> =>
      JSON.stringify((await node.post("/v1/lock/inspect", { name: "billing" })).body.holders);
    await gateway(node.url, "lease/grant", { ID: NEWCOMER, TTL: 3_000 });
    const granted = gateway(node.url, "lock/lock", { name: base64("billing"), lease: NEWCOMER });
    const requests = async (): Promise<readonly GatewayKey[]> =>
      (await gateway(node.url, "kv/range", prefix("billing"))).kvs ?? [];
    await until("the new request", async () => (await requests()).length === 3);
    for (const ID of [HOLDER, WAITER]) {
      expect(await holder()).toContain(`"${lockKey(ID)}"`);
      await gateway(node.url, "lease/revoke", { ID });
    }
    expect((await granted).key).toBe(base64(lockKey(NEWCOMER)));
    expect(Number((await requests())[0]?.create_revision)).toBeGreaterThan(lastRevision);
  });
});

describe("holdfast backup from-etcd", () => {
  let etcd: RealEtcd;
  beforeAll(async () => {
    etcd = await RealEtcd.start("small", ["--max-request-bytes=4000000"]);
    await etcd.ready();
  });
  afterAll(() => etcd.close());

  const path = (name: string): string => join(cluster.directory, name);
  const copy = (name: string, ...flags: string[]) =>
    holdfast(["backup", "from-etcd", etcd.url, path(name), ...flags]);

  test("--check reports later writes, and lists keys whose leases ended separately", async () => {
    await gateway(etcd.url, "lease/grant", { ID: 5, TTL: 3_000 });
    await put(etcd.url, "expiring", "", "5");
    await put(etcd.url, "deleted");
    await gateway(etcd.url, "lease/grant", { ID: 6, TTL: 3_000 });
    await put(etcd.url, "logged-out", "", "6");
    expect(await copy("checked")).toMatchObject({ code: 0 });
    await gateway(etcd.url, "lease/revoke", { ID: 5 });
    expect(await copy("checked", "--check")).toMatchObject({
      code: 0,
      out: expect.stringContaining("have expired or were revoked:\n  expiring\n"),
    });
    for (const key of ["deleted", "logged-out"])
      await gateway(etcd.url, "kv/deleterange", { key: base64(key) });
    const { revision } = (await put(etcd.url, "new\xff")).header;
    const changed = await copy("checked", "--check", "--json");
    expect(changed.code).toBe(1);
    expect(JSON.parse(changed.out)).toMatchObject({
      changedKeys: [{ key: "deleted" }, { key: "logged-out" }, { keyBase64: base64("new\xff") }],
      changedKeysComplete: true,
      endedKeys: [{ key: "expiring" }],
    });
    await gateway(etcd.url, "kv/compaction", { revision, physical: true });
    expect(await copy("checked", "--check")).toMatchObject({
      code: 1,
      out: expect.stringContaining("no longer in etcd's history"),
    });
  });

  test("lists the keys that cannot be stored, and leaves them out only on request", async () => {
    await put(etcd.url, "huge\x1b", "x".repeat(2_000_000));
    await gateway(etcd.url, "lease/grant", { ID: -7, TTL: 3_000 });
    await put(etcd.url, "negative", "", "-7");
    const refused = await copy("partial");
    expect([refused.code, existsSync(path("partial"))]).toEqual([4, false]);
    expect(refused.err).toContain("huge\\x1b: the value is longer than 1572864 bytes");
    const skipped = await copy("partial", "--skip-unstorable", "--json");
    expect(skipped.err).toContain("warning: the backup lacks 2 keys");
    expect(JSON.parse(skipped.out).notCopied.unstorableKeys).toEqual([
      { key: "huge\x1b", reason: "VALUE_TOO_LARGE" },
      { key: "negative", reason: "NEGATIVE_LEASE_ID" },
    ]);
  });

  test("exits with 3 if etcd does not respond", async () => {
    etcd.signal("SIGSTOP");
    onTestFinished(() => etcd.signal("SIGCONT"));
    const { code, err } = await copy("silent", "--command-timeout=100ms");
    expect([code, existsSync(path("silent"))]).toEqual([3, false]);
    expect(err).toContain("no response for 0.1 s");
  });

  test("is what a restore recommends for an etcd snapshot", async () => {
    await output(pathOf("etcdctl"), [
      `--endpoints=${etcd.url}`,
      "snapshot",
      "save",
      path("snap.db"),
    ]);
    const { code, err } = await holdfast(["backup", "verify", path("snap.db")]);
    expect(code).toBe(1);
    expect(err).toMatch(/it is an etcd snapshot.*snapshot restore \S+snap\.db.*from-etcd/s);
  });
});
