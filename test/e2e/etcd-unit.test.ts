/** A node that is started as the units of etcd's packages start etcd: with variables only. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { freePorts } from "./harness/ports.js";
import { PROGRAMS } from "./harness/programs.js";

async function unit() {
  const cwd = mkdtempSync(join(tmpdir(), "holdfast-unit-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const urls = (await freePorts(5)).map(port => `http://127.0.0.1:${port}`);
  const [client = "", probes = "", a = "", b, c] = urls;
  const env = {
    ETCD_NAME: "a",
    ETCD_DATA_DIR: join(cwd, "data"),
    ETCD_LISTEN_METRICS_URLS: probes,
  };
  // As flags, these keep a node that overlooks the variables away from the default ports.
  const words = [PROGRAMS.cli, "serve", "--listen-client-urls", client, "--listen-peer-urls", a];
  return { cwd, env, words, client, probes, members: `a=${a},b=${b},c=${c}` };
}

const statusOf = (url: string): Promise<number> =>
  fetch(url, { method: "HEAD" }).then(
    ({ status }) => status,
    () => 0,
  );

test("the first of three members waits for the others, and is live but not ready", async () => {
  const { cwd, env, words, client, probes, members } = await unit();
  const node = spawn(process.execPath, words, {
    cwd,
    env: { ...env, ETCD_INITIAL_CLUSTER: members },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exited = once(node, "exit");
  let log = "";
  node.stdout.on("data", data => {
    log += data;
  });
  try {
    await expect.poll(() => log, { timeout: 60_000 }).toContain('"msg":"listening"');
    expect(log).toContain(`"initial-cluster":"${members}"`);
    expect(await statusOf(`${probes}/livez`)).toBe(200);
    expect(await statusOf(`${client}/readyz`)).toBe(503);
    expect(readdirSync(cwd)).toEqual(["data"]);
  } finally {
    node.kill("SIGKILL");
    await exited;
  }
});

test("an empty settings file starts no cluster of one, and nothing is written", async () => {
  const { cwd, env, words } = await unit();
  writeFileSync(join(cwd, "etcd.yaml"), "");
  const { status, stderr } = spawnSync(process.execPath, words, {
    cwd,
    env: { ...env, ETCD_CONFIG_FILE: "etcd.yaml" },
    encoding: "utf8",
    timeout: 60_000,
  });
  expect(stderr).toContain("etcd.yaml contains no settings");
  expect(status).toBe(4);
  expect(readdirSync(cwd)).toEqual(["etcd.yaml"]);
});

test("an empty HOLDFAST_INITIAL_CLUSTER starts no cluster of one", async () => {
  const { cwd, env, words } = await unit();
  const { status, stderr } = spawnSync(process.execPath, words, {
    cwd,
    env: { ...env, HOLDFAST_INITIAL_CLUSTER: "" },
    encoding: "utf8",
    timeout: 60_000,
  });
  expect(stderr).toContain("the variable HOLDFAST_INITIAL_CLUSTER is empty");
  expect(status).toBe(4);
  expect(readdirSync(cwd)).toEqual([]);
});
