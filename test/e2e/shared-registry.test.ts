/**
 * The TypeScript, Python and Go clients share a registry and a live map on real nodes. The drivers
 * of the conformance scenarios serve as the programs.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Client, connect } from "holdfast-client";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Driver } from "../../clients/conformance/driver.js";
import type { Fields } from "../../clients/conformance/healthy-answer.js";
import { runOrThrow } from "../../scripts/test/commands.js";
import { GO_BUILD } from "../../scripts/test/installers.js";
import { pathOf } from "../../scripts/test/programs.js";
import { FOLDER, pythonDriver } from "../conformance/suite.js";
import { Cluster } from "./harness/cluster.js";
import { PROGRAMS } from "./harness/programs.js";

const LANGUAGES = ["go", "py", "ts"] as const;
const PATIENT = { timeoutMs: 60_000, ttlMs: 60_000 };
const LARGE = "ä".repeat(10_240);

const folder = mkdtempSync(join(tmpdir(), "holdfast-registry-"));
let drivers: Record<(typeof LANGUAGES)[number], Driver>;
let cluster: Cluster;
let hf: Client;
let commands = 0;

beforeAll(async () => {
  const go = join(folder, "driver");
  const build = ["-C", "clients/go", "build", "-o", go, "./internal/conformance"];
  await runOrThrow([pathOf("go"), ...build], { env: GO_BUILD });
  cluster = await Cluster.start(3);
  hf = connect(cluster.endpoints, { ...PATIENT, quiet: true });
  drivers = {
    go: new Driver([go]),
    py: new Driver(pythonDriver()),
    ts: new Driver([process.execPath, join(FOLDER, "drivers/typescript.mjs")]),
  };
});
afterAll(async () => {
  await Promise.all([hf?.close(), ...Object.values(drivers ?? {}).map(driver => driver.close())]);
  await cluster?.close();
  rmSync(folder, { recursive: true, force: true });
});

/** Sends a command to every driver. `more` returns the fields that depend on the language. */
function send(command: Fields, more: (language: string) => Fields = () => ({})): void {
  for (const language of LANGUAGES)
    drivers[language].send({ client: "main", ...command, ...more(language) });
}

/** Waits until the latest report of every driver about a command contains `fields`. */
const reported = (of: string, fields: Fields) =>
  cluster.until(`the reports about ${of}`, () => {
    for (const language of LANGUAGES)
      expect(drivers[language].told(of).at(-1), language).toMatchObject(fields);
    return true;
  });

async function call(command: Fields, more?: (language: string) => Fields): Promise<void> {
  const as = String(command.as ?? ++commands);
  send({ ...command, as }, more);
  await reported(as, { ok: {} });
}

const register = (as: string, service: string, value: unknown, client = "main") =>
  call({ do: "register", as, service, value, client }, id => ({ id }));

/** Waits until each language has a key with `value`, and all drivers list them in one order. */
async function listed(value: unknown, after = 0): Promise<number> {
  const entries = await cluster.until("the keys of the instances", async () => {
    const found = [];
    for await (const entry of hf.kv.list({ prefix: "api/" })) found.push(entry);
    const current = found.filter(one => one.modRevision > after);
    expect(current.map(one => JSON.parse(one.value))).toEqual(LANGUAGES.map(() => value));
    return found.sort((a, b) => a.createRevision - b.createRevision);
  });
  await reported("members", { list: entries.map(({ key }) => [key.slice(4), value]) });
  return Math.max(...entries.map(({ modRevision }) => modRevision));
}

const holdfast = (...words: string[]) => runOrThrow([process.execPath, PROGRAMS.cli, ...words]);

test("instances see each other through deletions, lost leases, a leader failure and a restore", async () => {
  await call({ do: "connect", as: "main", endpoints: cluster.endpoints, ...PATIENT });
  send({ do: "members", as: "members", service: "api" });
  send({ do: "live", as: "map", prefix: "settings/" });
  await hf.kv.put("settings/kept", LARGE);
  await register("old", "api", { url: "old" });
  await listed({ url: "old" });
  const backup = join(folder, "backup");
  await holdfast("backup", "save", backup, "--endpoints", cluster.endpoints.join());

  await register("new", "api", { url: LARGE });
  await reported("old", { event: "replaced" });
  // A predecessor that kept running would compete for the key after each deletion.
  await call({ do: "unregister", of: "old" });
  let revision = await listed({ url: LARGE });
  for (const id of LANGUAGES) await hf.kv.delete(`api/${id}`);
  revision = await listed({ url: LARGE }, revision);
  for (const id of LANGUAGES)
    await hf.call("lease.revoke", { lease: (await hf.kv.get(`api/${id}`))?.lease ?? "" });
  await listed({ url: LARGE }, revision);

  await (await cluster.leader()).kill();
  await hf.kv.put("settings/lost", "1");
  await call({ do: "update", of: "new", value: { url: "new" } });
  await listed({ url: "new" });
  await reported("map", { contents: { kept: LARGE, lost: "1" } });

  // The backup contains the keys of the predecessors, and lacks the second setting.
  await Promise.all(cluster.nodes.map(node => node.kill()));
  await Promise.all(
    cluster.nodes.map(({ name, dataDirectory, initialCluster }) => {
      rmSync(dataDirectory, { recursive: true });
      const place = ["--name", name, "--data-dir", dataDirectory];
      return holdfast("backup", "restore", backup, ...place, "--initial-cluster", initialCluster);
    }),
  );
  for (const node of cluster.nodes) node.start();
  await cluster.ready();
  await listed({ url: "new" });
  await reported("map", { contents: expect.toSatisfy(map => `${Object.keys(map)}` === "kept") });

  await call({ do: "unregister", of: "new" });
  await reported("members", { list: [] });
  await call({ do: "close" });
  await reported("map", { error: { code: "UNAVAILABLE" } });
});

test("a revoked permission stops a list, and an instance returns once it may write again", async () => {
  const grant = { role: "web", prefix: "web/", verbs: ["read", "write"] } as const;
  await hf.call("role.add", { role: "web" });
  await hf.call("role.grant", grant);
  await hf.call("user.add", { user: "web" });
  await hf.call("user.grant", { user: "web", role: "web" });
  await hf.call("user.add", { user: "root" });
  await hf.call("user.grant", { user: "root", role: "root" });
  const tokenOf = async (user: string) => (await hf.call("token.create", { user })).token;
  const [fixedToken, token] = [await tokenOf("web"), await tokenOf("root")];
  await hf.close();
  hf = connect(cluster.endpoints, { ...PATIENT, token });
  await hf.call("auth.configure", { mode: "on" });

  const logs = "is currently not registered";
  const options = { endpoints: cluster.endpoints, fixedToken, logs, ...PATIENT };
  await call({ do: "connect", as: "web", ...options });
  await register("limited", "web", 1, "web");
  send({ do: "members", as: "peers", service: "web", client: "web" });
  await reported("peers", { list: { length: 3 } });
  send({ do: "register", as: "foreign", service: "api", value: 1, client: "web" });
  await reported("foreign", { error: { code: "PERMISSION_DENIED" } });

  await hf.call("role.revoke", { role: "web", prefix: "web/" });
  await reported("peers", { error: { code: "PERMISSION_DENIED" } });
  for (const id of LANGUAGES)
    await hf.call("lease.revoke", { lease: (await hf.kv.get(`web/${id}`))?.lease ?? "" });
  await reported("weblog", { event: "logged" });
  await hf.call("role.grant", grant);
  for (const id of LANGUAGES) await cluster.until(`web/${id}`, () => hf.kv.get(`web/${id}`));
});
