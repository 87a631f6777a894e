/** Sequenced keys, watches that begin with the current values, and guards against silent mistakes. */
import { type Client, connect } from "holdfast-client";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { readListing } from "../../src/cli/kv/listing.js";
import { endAll, Holdfast, holdfast } from "./cli/holdfast.js";
import { Terminal, typed } from "./cli/terminal.js";
import { Cluster } from "./harness/cluster.js";
import { until } from "./harness/until.js";

let cluster: Cluster;
let endpoints: string;
let hf: Client;
const start = (...args: string[]) => new Holdfast(args, { endpoints });
const run = (...args: string[]) => start(...args).ended;

beforeAll(async () => {
  cluster = await Cluster.start(1);
  endpoints = cluster.endpoints.join(",");
  hf = connect(endpoints);
});
afterEach(endAll);
afterAll(async () => {
  await hf.close();
  await cluster.close();
});

describe("append", () => {
  test("prints keys in order, with or without a slash after the prefix", async () => {
    const first = await run("append", "tickets", "a");
    const second = await holdfast(["append", "tickets/"], { endpoints, input: "b" });
    expect(first.out).toMatch(/^tickets\/\d{20}\n$/);
    const { entries } = await readListing(hf, { prefix: "tickets/" });
    expect(entries.map(({ key, value }) => [`${key}\n`, value])).toEqual([
      [first.out, "a"],
      [second.out, "b"],
    ]);
  });

  test("with --ttl returns the lease that deletes the key", async () => {
    const { key, lease } = JSON.parse(
      (await run("append", "line", "a", "--ttl", "1h", "--json")).out,
    );
    expect(await hf.leases.get(lease)).toMatchObject({ ttlMs: 3_600_000, keys: [key] });
  });

  test("rejects an empty prefix, and --ttl together with --lease", async () => {
    expect(await run("append", "", "a")).toMatchObject({
      code: 2,
      err: expect.stringContaining("prefix is empty"),
    });
    expect(await run("append", "line", "a", "--ttl", "1s", "--lease", "1")).toMatchObject({
      code: 2,
    });
    const both = await cluster.nodes[0]!.post("/v1/kv/line/?ttlMs=5000&lease=1", "a");
    expect(both.body).toMatchObject({ error: { code: "INVALID_PARAMETER" } });
  });
});

describe("watch --current", () => {
  test("runs CMD for the values in the order of their writes, and then for each change", async () => {
    await hf.kv.put("conf/b", "old");
    await hf.kv.put("conf/a", "1");
    await hf.kv.put("conf/b", "2");
    const script = 'echo "$HOLDFAST_WATCH_EVENT $HOLDFAST_WATCH_KEY $(cat)"';
    const watch = start("watch", "conf/", "--prefix", "--current", "--", "sh", "-c", script);
    await watch.printed(/(conf\/a)/);
    await hf.kv.delete("conf/a");
    await watch.printed(/(delete)/);
    expect(watch.out).toBe("put conf/a 1\nput conf/b 2\ndelete conf/a \n");
  });

  test("neither misses nor repeats a write that races with its start", async () => {
    await hf.kv.put("racing", "0");
    const watch = start("watch", "racing", "--current", "--json");
    let last = 0;
    while (watch.out.split("\n").length < 5) await hf.kv.put("racing", String(++last));
    await watch.printed(new RegExp(`("value":"${last}")`));
    const values = watch.out
      .trimEnd()
      .split("\n")
      .map(line => Number(JSON.parse(line).value));
    expect(values).toEqual(Array.from(values, (_, i) => values[0]! + i));
  });

  test("reports a missing key as a delete, so that a restarted mirror removes its copy", async () => {
    const script = 'echo "$HOLDFAST_WATCH_EVENT $HOLDFAST_WATCH_KEY $(cat)"';
    const watch = start("watch", "missing", "--current", "--", "sh", "-c", script);
    await watch.printed(/(delete)/);
    await hf.kv.put("missing", "back");
    await watch.printed(/(back)/);
    expect(watch.out).toBe("delete missing \nput missing back\n");
  });

  test("cannot be combined with --from", async () => {
    expect(await run("watch", "a", "--current", "--from", "1")).toMatchObject({ code: 2 });
  });
});

test("a listing reads all pages at one revision, and stops at its limit", async () => {
  await Promise.all(Array.from({ length: 1_001 }, (_, i) => hf.kv.put(`many/${1_000 + i}`, "")));
  const call: Client["call"] = async (...args) => {
    const page = await hf.call(...args);
    await hf.kv.put("many/late", "");
    return page;
  };
  expect((await readListing({ call } as Client, { prefix: "many/" })).entries).toHaveLength(1_001);
  for (const [limit, isMore] of [
    [1, true],
    [1_000, true],
    [1_001, true],
    [1_002, false],
  ] as const)
    expect(await readListing(hf, { prefix: "many/" }, limit)).toMatchObject({
      entries: { length: limit },
      isMore,
    });
});

describe("leases", () => {
  test("survive put --keep-lease, which needs an existing key", async () => {
    const { lease } = await hf.leases.grant({ ttlMs: 60_000 });
    await hf.call("kv.put", { key: "api/web1", value: "1", lease });
    expect((await run("put", "api/web1", "5", "--keep-lease")).code).toBe(0);
    expect(await hf.kv.get("api/web1")).toMatchObject({ value: "5", lease });
    for (const other of [["--ttl", "1m"], ["--lease", lease], ["--if-absent"]])
      expect((await run("put", "api/web1", "6", "--keep-lease", ...other)).code).toBe(2);
    await hf.call("lease.revoke", { lease });
    expect((await run("put", "api/web1", "7", "--keep-lease")).code).toBe(1);
    expect(await hf.kv.get("api/web1")).toBeNull();
  });

  test("are reported when a compare-and-swap removes them", async () => {
    const edit = async (key: string, ...flags: string[]) =>
      (await run("put", key, "edited", "--if-exists", ...flags)).err;
    await hf.kv.put("expiring", "1", { ttlMs: 60_000 });
    expect(await edit("expiring", "--keep-lease")).toBe("");
    expect(await edit("expiring", "--ttl", "1m")).toBe("");
    expect(await edit("expiring")).toContain("expiring no longer expires");
    expect(await edit("expiring")).toBe("");
    const held = await hf.lock("edited").acquire();
    expect(await edit(held.key)).toBe("");
    await held.release();
  });

  test("are accepted as etcdctl prints them", async () => {
    const { lease } = await hf.leases.grant({ ttlMs: 60_000 });
    const padded = lease.padStart(16, "0");
    expect(padded).not.toBe(lease);
    const commands = [
      "put leased v --lease",
      "append leased v --lease",
      "lease timetolive",
      "lease keep-alive",
      "lease revoke",
    ];
    for (const words of commands)
      expect(await run(...words.split(" "), padded), words).toMatchObject({ code: 0, err: "" });
    expect(await hf.kv.get("leased")).toBeNull();
  });

  test("keep-alive says in a terminal that it renews once", async () => {
    const { lease } = await hf.leases.grant({ ttlMs: 60_000 });
    const terminal = new Terminal(typed("lease", "keep-alive", lease), endpoints);
    expect(await terminal.ended()).toBe(0);
    expect(terminal.shown).toContain("renewed once");
  });
});

test("a listing with --serializable works without a quorum", async () => {
  const three = await Cluster.start(3);
  onTestFinished(() => three.close());
  const [survivor, ...others] = three.nodes;
  await survivor!.post("/v1/kv/put", { key: "settings/host", value: "db1" });
  await Promise.all(others.map(node => node.kill()));
  await until(
    "no leader is left",
    async () => (await fetch(`${survivor!.url}/readyz`)).status === 503,
  );
  for (const args of [
    ["get", "settings/", "--prefix"],
    ["range", "settings/"],
  ])
    expect(await holdfast([...args, "--serializable"], { endpoints: survivor!.url })).toMatchObject(
      {
        code: 0,
        out: expect.stringContaining("db1"),
      },
    );
});
