/** `export`, `import` and `get --wait`, and their sections in docs/guides/shell.md. */
import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, connect as dial, type Socket } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { type Client, connect } from "holdfast-client";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { endAll, Holdfast, holdfast, PROGRAM } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";
import { TcpProxy } from "./harness/proxy.js";
import { until } from "./harness/until.js";

let cluster: Cluster;
let url: string;
let client: Client;
beforeAll(async () => {
  cluster = await Cluster.start(1, ["--history-bytes", "1048576"]);
  url = cluster.endpoints.join();
  client = connect(url);
  const command = `#!/bin/sh\nexec "${process.execPath}" "${PROGRAM}" "$@"\n`;
  writeFileSync(join(cluster.directory, "holdfast"), command, { mode: 0o755 });
});
afterEach(endAll);
afterAll(async () => {
  await client.close();
  await cluster.close();
});

const run = (...args: string[]) => holdfast(args, { endpoints: url });
const load = (file: object, args: string[], endpoints = url) =>
  holdfast(["import", ...args], { endpoints, input: JSON.stringify(file) });
const put = (key: string | Uint8Array, value: string | Uint8Array, more = {}) =>
  client.call("kv.put", { key, value, ...more });
const records = async (prefix: string) => (await client.call("kv.range", { prefix })).records;
const values = async (prefix: string) =>
  Object.fromEntries((await records(prefix)).map(({ key, value }) => [key, value]));
const revision = async () => (await client.call("kv.range", { countOnly: true })).revision;
const numbered = (count: number, value: string) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${1e6 + at}`, value]));

const watches = (node: string, count: number) =>
  until(`${count} watches`, async () =>
    (await (await fetch(`${node}/metrics`)).text()).includes(`\nholdfast_watches ${count}\n`),
  );

async function fillHistory(): Promise<void> {
  for (let count = 0; count < 30; count++) await put("history", "v".repeat(100_000));
}

async function sh(script: string, variables = {}): Promise<string> {
  const PATH = `${cluster.directory}:${process.env.PATH}`;
  const env = { ...process.env, PATH, HOLDFAST_ENDPOINTS: url, ...variables };
  return (await promisify(execFile)("sh", ["-ec", script], { cwd: cluster.directory, env })).stdout;
}

/** A proxy that holds back a client's requests from the first piece above `pieceBytes`. */
async function proxyThatHolds(pieceBytes: number) {
  const sockets: Socket[] = [];
  let held: { near: Socket; far: Socket; piece: Buffer } | undefined;
  const server = createServer(near => {
    const far = dial(Number(new URL(url).port), "127.0.0.1");
    for (const socket of [near, far]) sockets.push(socket.on("error", () => {}));
    far.pipe(near);
    near.on("data", piece => {
      if (held !== undefined || piece.length < pieceBytes) far.write(piece);
      else held = { near: near.pause(), far, piece };
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    server,
    async held() {
      const { near, far, piece } = await until("a large request", () => held);
      const pass = (): void => {
        far.write(piece);
        near.resume();
      };
      return { near, far, pass };
    },
  };
}
/** A value that makes a transaction the first large request. */
const LARGE = "v".repeat(3000);

describe("export", () => {
  test("writes the sorted keys of the directory, and counts the keys with a lease", async () => {
    for (const key of ["app/b", "app/a/10", "app/a/9", "app", "app-old/a"]) await put(key, "1");
    await put("app/ttl", "1", { ttlMs: 600_000 });
    await client.call("lock.acquire", { name: "app/lock", ttlMs: 600_000 });
    for (const prefix of ["app", "app/"])
      expect(await run("export", prefix)).toMatchObject({
        code: 0,
        out: '{\n  "a/10": "1",\n  "a/9": "1",\n  "b": "1"\n}\n',
        err: "holdfast: left out 2 keys with a lease or a TTL\n",
      });
    expect(await run("export", "ap")).toMatchObject({ code: 1, out: "{}\n" });
    expect(await run("export", "")).toMatchObject({ code: 2, out: "" });
  });

  test("and import keep every byte, through an editor on Windows", async () => {
    const marked = Buffer.from(`\ufeff${"m".repeat(100)}`);
    for (const odd of [marked, Buffer.of(0xff, 0), Buffer.from("a\r\nb\n"), Buffer.of()])
      await put(Buffer.concat([Buffer.from("bytes/"), odd]), odd);
    const { out } = await run("export", "bytes");
    const input = `\ufeff${out.replaceAll("\n", "\r\n")}`;
    expect((await holdfast(["import", "çopy"], { endpoints: url, input })).code).toBe(0);
    const stored = async (prefix: string) =>
      (await records(prefix)).map(({ key, value }) => [
        Buffer.from(key).subarray(Buffer.byteLength(prefix)),
        value,
      ]);
    expect(await stored("çopy/")).toEqual(await stored("bytes/"));
  });

  test("fails if the file takes only a part of the last write", async () => {
    await put("short/k", "v".repeat(20_000));
    expect(await sh("ulimit -f 8; holdfast export short > short.json || echo $?")).toBe("6\n");
  });

  test("streams 100,000 keys in a heap of 64 MiB, and large values in 32 MiB", async () => {
    for (const [count, length, heapMiB] of [
      [100_000, 100, 64],
      [2_500, 20_000, 32],
    ] as const) {
      const file = numbered(count, "v".repeat(length));
      expect((await load(file, ["large", "--batches"])).code).toBe(0);
      const outTo = join(cluster.directory, "large.json");
      const command = [process.execPath, `--max-old-space-size=${heapMiB}`, PROGRAM];
      const exported = await holdfast(["export", "large"], { endpoints: url, command, outTo });
      expect(exported).toMatchObject({ code: 0, err: "" });
      expect(readFileSync(outTo, "utf8") === `${JSON.stringify(file, null, 2)}\n`).toBe(true);
      await client.call("kv.delete", { prefix: "large/" });
    }
  });

  test("reads one revision, and leaves no valid file if it loses the revision", async () => {
    const value = "v".repeat(100_000);
    await load(numbered(100, value), ["slow", "--batches"]);
    /** Runs `meanwhile` while the full pipe keeps the export in its first page. */
    async function exportDuring(meanwhile: () => Promise<unknown>) {
      const child = spawn(process.execPath, [PROGRAM, "export", "slow", "--endpoints", url]);
      onTestFinished(() => void child.kill());
      await once(child.stdout, "readable");
      await meanwhile();
      const ended = [text(child.stdout), text(child.stderr), once(child, "exit")] as const;
      const [out, err, [code]] = await Promise.all(ended);
      return { out, err, code };
    }
    const whole = await exportDuring(() => put("slow/k1000099", "newer"));
    expect(JSON.parse(whole.out).k1000099 === value).toBe(true);

    const lost = await exportDuring(fillHistory);
    expect([lost.code, lost.err]).toEqual([4, expect.stringContaining("export is incomplete")]);
    const input = lost.out;
    const imported = await holdfast(["import", "slow", "--prune"], { endpoints: url, input });
    expect(imported).toMatchObject({ code: 2, err: expect.stringContaining("may be cut off") });
  });
});

describe("import", () => {
  test("writes only the differences, at one revision, and prunes only plain keys", async () => {
    for (const key of ["i/same", "i/changed", "i/extra", "i", "i-old/a"]) await put(key, "1");
    await put("i/ttl", "1", { ttlMs: 600_000 });
    await client.call("lock.acquire", { name: "i/lock", ttlMs: 600_000 });
    const isSpared = ({ key }: { key: unknown }) => !/changed|extra|new/.test(String(key));
    const [spared, before] = [(await records("i")).filter(isSpared), await revision()];
    const file = { same: "1", changed: "2", new: "3" };
    const counts = { created: 1, updated: 1, deleted: 0, unchanged: 1, extra: 1, leased: 2 };
    expect(JSON.parse((await load(file, ["i", "--dry-run", "--json"])).out)).toEqual({
      ...counts,
      changes: [
        { kind: "update", key: "i/changed", before: "1", after: "2" },
        { kind: "create", key: "i/new", after: "3" },
      ],
    });
    const { out } = await load(file, ["i", "--json"]);
    expect(JSON.parse(out)).toEqual({ ...counts, revision: before + 1 });
    expect((await load(file, ["i", "--prune"])).out).toBe(
      "0 created, 0 updated, 1 deleted, 3 unchanged\nignored 2 keys with a lease or a TTL\n",
    );
    expect((await records("i")).filter(isSpared)).toEqual(spared);
  });

  test("changes nothing after a wrong file, prefix or token, or for a leased key", async () => {
    await put("no/plain", "1");
    await put("no/ttl", "1", { ttlMs: 600_000 });
    const grant = await client.call("lock.acquire", { name: "no/l", ttlMs: 600_000 });
    const { key, token } = grant as { key: string; token: number };
    const before = await revision();
    const failures = await Promise.all([
      load({}, ["no", "--prune"]),
      run("import", "no", "--prune"),
      load({ a: "1" }, [""]),
      load({ a: "1" }, ["/", "--prune"]),
      load({ a: "1", ttl: "1" }, ["no"]),
      load({ a: "1", [key.slice("no/".length)]: "1" }, ["no"]),
      load({ a: "1" }, ["no", "--held-by", "no/l", "--token", String(token - 1)]),
    ]);
    expect(failures.map(({ code }) => code)).toEqual([2, 2, 2, 2, 4, 4, 1]);
    expect(failures[4]?.err).toContain("no/ttl would expire with a lease or a TTL");
    expect(await revision()).toBe(before);
  });

  test("copies v2 directories, and spares a directory with a TTL with its keys", async () => {
    const v2 = (path: string, body: Record<string, string> | null = null) =>
      fetch(
        `${url}/v2/keys/${path}`,
        body ? { method: "PUT", body: new URLSearchParams(body) } : {},
      );
    await v2("v2", { dir: "true" });
    await v2("v2/empty", { dir: "true" });
    await v2("v2/live", { dir: "true", ttl: "600" });
    await v2("v2/live/a", { value: "1" });
    await v2("v2/z", { value: "1" });
    const file = JSON.parse((await run("export", "/v2")).out);
    expect(file).toEqual({ "": "", "empty/": "", z: "1" });
    await load(file, ["/v2-copy"]);
    expect(await (await v2("v2-copy/empty")).json()).toMatchObject({ node: { dir: true } });
    expect((await load({ "live/b": "1" }, ["/v2"])).code).toBe(4);
    expect((await load({ b: "1" }, ["/v2/live"])).code).toBe(4);
    expect((await load({ b: "1" }, ["/v2/live/below"])).code).toBe(4);
    await load({ z: "1" }, ["/v2", "--prune"]);
    expect(await values("/v2/")).toEqual({ "/v2/live/": "", "/v2/live/a": "1", "/v2/z": "1" });
  });

  test("and export spare a lock in its delay, but not the keys below a key with a TTL", async () => {
    await put("delay/web/", "alive", { ttlMs: 600_000 });
    await put("delay/web/port", "80");
    await client.call("lock.configure", { name: "delay/l", lockDelayMs: 60_000 });
    await client.call("lock.acquire", { name: "delay/l", ttlMs: 1_000 });
    const key = (await records("delay/l/"))[0]?.key;
    await until("the delay", async () => (await records("delay/l/"))[0]?.lease === undefined);
    expect(JSON.parse((await run("export", "delay")).out)).toEqual({ "web/port": "80" });
    await load({ "web/host": "a" }, ["delay", "--prune"]);
    expect(await values("delay/")).toEqual({
      [String(key)]: "",
      "delay/web/": "alive",
      "delay/web/host": "a",
    });
  });

  test("checks the lease of a grant", async () => {
    const [token] = (await run("acquire", "guard", "--ttl", "1h")).out.split(".");
    const { code } = await load({ k: "v" }, ["guarded", "--held-by", `${token}.1.guard`]);
    expect([code, await values("guarded/")]).toEqual([1, {}]);
  });

  test.each(["created", "updated", "deleted"])(
    "fails if a key to be %s gets a TTL after the read",
    async name => {
      const prefix = `race-${name}/`;
      await load({ updated: "1", deleted: "1" }, [prefix]);
      const proxy = await proxyThatHolds(LARGE.length);
      const importing = load({ created: LARGE, updated: "2" }, [prefix, "--prune"], proxy.url);
      const { pass } = await proxy.held();
      await put(prefix + name, "1", { ttlMs: 600_000 });
      const before = await records(prefix);
      pass();
      expect(await importing).toMatchObject({
        code: 1,
        err: `holdfast: another client changed ${prefix}${name} during the import (nothing was imported)\n`,
      });
      expect(await records(prefix)).toEqual(before);
    },
  );

  test.each([
    ["succeeds after a reconnect", 0, ""],
    ["reports an unknown outcome without a reconnect", 5, "may have been applied"],
  ])("with a lost response %s", async (_, code, message) => {
    const proxy = await proxyThatHolds(LARGE.length);
    const importing = load({ a: LARGE }, [`lost${code}`, "--timeout", "3s"], proxy.url);
    const { near, far, pass } = await proxy.held();
    far.unpipe(near);
    pass();
    await until("the write", () => client.kv.get(`lost${code}/a`));
    if (code !== 0) proxy.server.close();
    near.destroy();
    expect(await importing).toMatchObject({ code, err: expect.stringContaining(message) });
    expect(await records(`lost${code}/`)).toMatchObject([{ version: 1 }]);
  });

  test("fits a batch into one log entry, also in the longest namespace", async () => {
    const endpoints = `${url}/ns/${"n".repeat(127)}`;
    const args = ["full", "--batches"];
    expect((await load(numbered(128, "v".repeat(32_540)), args, endpoints)).code).toBe(0);
  });

  test("needs --batches above one transaction, and a repeated run finishes", async () => {
    await put("many/a-old", "1");
    const file = { ...numbered(128, "1"), z: "v".repeat(40_000) };
    expect((await load(file, ["many", "--dry-run"])).code).toBe(1);
    expect(await load(file, ["many"])).toMatchObject({
      code: 4,
      err: expect.stringContaining("add --batches"),
    });
    const proxy = await proxyThatHolds(30_000);
    const importing = load(file, ["many", "--batches", "--prune"], proxy.url);
    const { pass } = await proxy.held();
    await put("many/z", "of another client");
    pass();
    expect((await importing).err).toContain("128 of 130 changes were applied");
    expect(await values("many/a")).toEqual({ "many/a-old": "1" });
    expect((await load(file, ["many", "--batches", "--prune"])).out).toBe(
      "0 created, 1 updated, 1 deleted, 128 unchanged\n",
    );
  });
});

test("get --wait finds a key whose write has left the history during a disconnect", async () => {
  const proxy = await TcpProxy.open({ targetPort: Number(new URL(url).port) });
  onTestFinished(() => proxy.close());
  const waiting = holdfast(["get", "awaited", "--wait", "2m"], { endpoints: proxy.url });
  await watches(url, 1);
  proxy.refuse(true);
  proxy.cut("reset");
  await put("awaited", "here");
  await fillHistory();
  proxy.refuse(false);
  expect(await waiting).toMatchObject({ code: 0, out: "here" });
});

test("undelete --all restores a namespace that has the empty key", async () => {
  await put("undo/", "outside");
  const before = (await put("undo/a", "1")).revision;
  await client.call("kv.delete", { prefix: "undo/" });
  const { code, err } = await holdfast(["undelete", "--all", "--revision", String(before)], {
    endpoints: `${url}/ns/undo`,
    cwd: cluster.directory,
  });
  expect(code).toBe(0);
  await sh(/^ +(holdfast .*)$/m.exec(err)?.[1] ?? "false");
  expect(await values("undo/")).toEqual({ "undo/": "outside", "undo/a": "1" });
});

test.each([
  ["its own output", ""],
  ["the output of CMD", "-- sh -c 'echo changed'"],
])("watch exits at a change after head has read %s", async (_, command) => {
  const reader = "{ head -1; exec <&-; holdfast put piped 2; }";
  const out = await sh(`timeout 30 sh -c "holdfast watch piped --current ${command} | ${reader}"`);
  expect(out).toMatch(/^(changed|\d+ deleted piped)\n\w+ at revision/);
});

const page = readFileSync(new URL("../../docs/guides/shell.md", import.meta.url), "utf8");
const [EXPORT = "", EDITED = "", IMPORT = "", WAIT = ""] = Array.from(
  page.matchAll(/cli-tree\.test\.ts runs this -->\s+```\w+\n([\s\S]+?)```/g),
  match => match[1],
);

async function followGuide(variables: Record<string, string>): Promise<void> {
  const file = join(cluster.directory, "config.json");
  await sh(EXPORT, variables);
  expect(readFileSync(file, "utf8")).toBe('{\n  "db/host": "db1",\n  "debug": "true"\n}\n');
  writeFileSync(file, EDITED);
  expect((await sh(IMPORT + WAIT, variables)).split("\n")).toEqual([
    ...["update config/db/host", '  - "db1"', '  + "db2"'],
    ...["create config/db/port", '  + "5432"', "delete config/debug", '  - "true"'],
    "1 to create, 1 to update, 1 to delete, 0 unchanged",
    "1 created, 1 updated, 1 deleted, 0 unchanged",
    "connecting to db2",
    "",
  ]);
  expect(await sh("holdfast export config", variables)).toBe(EDITED);
}

describe("on a cluster that is not finalized", () => {
  const EARLIER = fileURLToPath(new URL("../compat/releases/0.12.0.tar.gz", import.meta.url));
  let old: Cluster;
  let endpoints: string;
  beforeAll(async () => {
    old = await Cluster.plan(1);
    endpoints = old.endpoints.join();
    execFileSync("tar", ["-xzf", EARLIER, "-C", old.directory]);
    old.nodes[0]?.start(undefined, ["--force-new-cluster"]);
    await old.ready();
    expect((await holdfast(["status"], { endpoints })).out).toContain("not finalized");
  });
  afterAll(() => old.close());

  test("the guide works", () => followGuide({ HOLDFAST_ENDPOINTS: endpoints }));

  test("get --wait tells a missing key from an outage, and waits through a restart", async () => {
    const node = old.nodes[0]!;
    const wait = (key: string, ...args: string[]) =>
      new Holdfast(["get", key, "--timeout", "1s", "--wait", ...args], { endpoints });
    expect((await wait("late", "1s", "--prefix").ended).code).toBe(2);
    const missing = await holdfast(["get", "late", "--wait", "200ms", "--json"], { endpoints });
    expect(missing).toMatchObject({ code: 1, out: "null\n" });
    const patient = wait("late", "2m");
    await watches(node.url, 1);
    const impatient = wait("late", "4s");
    await watches(node.url, 2);
    await node.kill();
    const early = wait("late", "2m");
    expect((await impatient.ended).code).toBe(3);
    node.start(undefined, ["--force-new-cluster"]);
    await old.ready();
    await node.post("/v1/kv/put", { key: "late", value: "here" });
    for (const { ended } of [patient, early])
      expect(await ended).toMatchObject({ code: 0, out: "here" });
  });
});

// This test comes last, because it enables access control on the shared cluster.
test("the guide works in a namespace with access control, and a denied import changes nothing", async () => {
  await sh(`
    holdfast role add team
    holdfast role grant team read,write team/config/ --prefix
    holdfast role grant team read team/half/ --prefix
    holdfast role grant team write team/half/mine/ --prefix
    holdfast user add team --no-password --role team
    holdfast token create --for team > team.token`);
  await client.call("user.add", { user: "root", password: "of root" });
  await client.call("user.grant", { user: "root", role: "root" });
  await put("team/half/theirs", "1");
  await client.call("auth.configure", { mode: "on" });
  const endpoints = `${url}/ns/team`;
  const environment = { HOLDFAST_AUTH_TOKEN_FILE: join(cluster.directory, "team.token") };
  await followGuide({ HOLDFAST_ENDPOINTS: endpoints, ...environment });

  const as = (args: string[], file = {}) =>
    holdfast(args, { endpoints, environment, input: JSON.stringify(file) });
  expect(await as(["import", "half", "--prune"], { "mine/a": "1" })).toMatchObject({
    code: 4,
    err: expect.stringMatching(/PERMISSION_DENIED.*team\/half\/theirs.*nothing was imported/s),
  });
  expect((await as(["import", "half"], { "mine/a": "1", theirs: "1" })).out).toMatch(/^1 created/);
  // An export of only the readable keys would make a later --prune delete the other keys.
  const partial = await holdfast(["export", "team"], { endpoints: url, environment });
  expect(partial).toMatchObject({ code: 4, out: "" });
  expect((await as(["get", "other", "--wait", "5m"])).code).toBe(4);
});
