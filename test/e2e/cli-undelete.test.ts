/** An `undelete` that does not finish, although its own writes have used up the history. */
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { endAll, Holdfast, type RunOptions } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";
import { until } from "./harness/until.js";

const KEYS = 45;
const VALUE = Buffer.concat([Buffer.of(0xff, 0x0a), Buffer.alloc(20_000, "v")]).toString("base64");

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.start(1, ["--history-bytes", "1048576"]);
});
afterEach(endAll);
afterAll(() => cluster.close());

const start = (args: string[], options: RunOptions = {}) =>
  new Holdfast(["undelete", ...args], { endpoints: cluster.endpoints.join(","), ...options });
const post = async (path: string, body: unknown) =>
  (await cluster.nodes[0]?.post(path, body))?.body as Record<string, unknown>;
const count = async (prefix: string) =>
  (await post("/v1/kv/range", { prefix, countOnly: true })).count as number;

function emptyDirectory(): string {
  const path = mkdtempSync(join(tmpdir(), "holdfast-undelete-"));
  onTestFinished(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

/** A proxy that holds back a client's requests after the first group of writes. */
async function stallingProxy() {
  const pairs: [Socket, Socket][] = [];
  let [bytes, limit] = [0, 700_000];
  const server = createServer(client => {
    const node = connect(Number(new URL(cluster.endpoints[0] ?? "").port), "127.0.0.1");
    for (const socket of [client, node]) socket.on("error", () => {});
    pairs.push([client, node]);
    node.pipe(client);
    client.on("data", piece => {
      node.write(piece);
      bytes += piece.length;
      if (bytes > limit) client.pause();
    });
  });
  await new Promise<void>(resolve => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => {
    for (const socket of pairs.flat()) socket.destroy();
    server.close();
  });
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    stalled: () => until("the writes stall", () => bytes > limit),
    resume() {
      limit = Number.POSITIVE_INFINITY;
      for (const [client] of pairs) client.resume();
    },
  };
}

/** Deletes keys, and returns the arguments with which to restore them. */
async function deleted(prefix: string): Promise<string[]> {
  for (let at = 0; at < KEYS; at++)
    await post("/v1/kv/put", { key: `${prefix}${at}`, valueBase64: VALUE });
  const { revision } = await post("/v1/kv/delete", { prefix });
  return [prefix, "--prefix", "--revision", String(Number(revision) - 1)];
}

test.for(["SIGINT", "SIGTERM"] as const)("%s saves the remaining keys", async signal => {
  const [cwd, proxy, args] = [emptyDirectory(), await stallingProxy(), await deleted(`${signal}/`)];
  const first = start([...args, "--timeout", "1m"], { cwd, endpoints: proxy.url });
  await proxy.stalled();
  first.signal(signal);
  const { code, err } = await first.ended;
  expect(code).toBe(signal === "SIGINT" ? 130 : 143);
  const file = /^ {2}holdfast undelete --resume (\S+)$/m.exec(err)?.[1] ?? "";
  expect(readdirSync(cwd).map(name => statSync(join(cwd, name)).mode & 0o777)).toEqual([0o600]);
  expect((await start([...args, "--json"]).ended).out).toContain("HISTORY_GONE");
  expect(await count(`${signal}/`)).toBeLessThan(KEYS);

  expect((await start(["--resume", file]).ended).code).toBe(0);
  expect(await start(["--resume", file]).ended).toMatchObject({
    code: 0,
    out: "restored 0 keys\n",
  });
  const { records } = await post("/v1/kv/range", { prefix: `${signal}/` });
  expect(records).toMatchObject(Array.from({ length: KEYS }, () => ({ valueBase64: VALUE })));
});

test("a timeout saves the keys, in the temporary directory if necessary", async () => {
  const [cwd, TMPDIR, proxy] = [emptyDirectory(), emptyDirectory(), await stallingProxy()];
  const args = [...(await deleted("timeout/")), "--json", "--endpoints", proxy.url];
  const first = start(args, { cwd, environment: { TMPDIR } });
  await proxy.stalled();
  rmSync(cwd, { recursive: true });
  const { code, out, err } = await first.ended;
  const { file, remaining } = JSON.parse(out).error.details;
  expect([code, remaining, file.startsWith(TMPDIR)]).toEqual([5, KEYS - 32, true]);
  expect(err).toContain(`--resume ${file} --endpoints ${proxy.url}`);
  await start(["--resume", file]).ended;
  expect(await count("timeout/")).toBe(KEYS);
});

test("a signal does not stop the writes if the keys cannot be saved", async () => {
  const [cwd, proxy] = [emptyDirectory(), await stallingProxy()];
  const environment = { TMPDIR: join(cwd, "missing") };
  const args = [...(await deleted("unsaved/")), "--timeout", "1m"];
  const first = start(args, { cwd, environment, endpoints: proxy.url });
  await proxy.stalled();
  rmSync(cwd, { recursive: true });
  first.signal("SIGTERM");
  await first.said(/cannot save the remaining keys/);
  proxy.resume();
  expect(await first.ended).toMatchObject({ code: 0, out: `restored ${KEYS} keys\n` });
});

test("a rejected key does not keep later keys from being restored", async () => {
  const cwd = emptyDirectory();
  const keys = ["x".repeat(100_000), ...Array.from({ length: 40 }, (_, at) => `later/${at}`)];
  const lines = keys.map(key => `${JSON.stringify({ key, value: "é\u2028" })}\n`);
  writeFileSync(join(cwd, "keys"), lines.join(""));
  const { code, out } = await start(["--resume", "keys", "--json"], { cwd }).ended;
  const { details } = JSON.parse(out).error;
  expect([code, details.restored, await count("later/")]).toEqual([4, 40, 40]);
  expect(readFileSync(details.file, "utf8")).toBe(lines[0]);
  expect(existsSync(join(cwd, "keys"))).toBe(true);
});

test("--resume skips blank lines", async () => {
  const cwd = emptyDirectory();
  writeFileSync(join(cwd, "keys"), ' \r\n{"key":"blank/a","value":""}\n\n');
  expect((await start(["--resume", "keys"], { cwd }).ended).code).toBe(0);
  expect(await count("blank/")).toBe(1);
});

test("--resume rejects another file, and a selection of keys", async () => {
  const cwd = emptyDirectory();
  writeFileSync(join(cwd, "other"), '{"key":"other/a","value":""}\r\n{"key":"other/b"}\n');
  expect(await start(["--resume", "other"], { cwd }).ended).toMatchObject({
    code: 2,
    err: expect.stringContaining("line 2 of other"),
  });
  expect((await start(["other/a", "--resume", "other"], { cwd }).ended).err).toContain("no KEY");
  expect(await count("other/")).toBe(0);
});
