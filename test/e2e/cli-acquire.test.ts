/** `holdfast acquire` and the commands for its grant, including the guide's deployment. */
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { ROOT } from "../tidy/repository.js";
import { endAll, Holdfast, holdfast, PROGRAM } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";
import { blocksOf } from "./harness/page-files.js";
import { restoreQuietly } from "./harness/restore.js";
import { until } from "./harness/until.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.start(1);
});
afterEach(endAll);
afterAll(() => cluster.close());

const root = (): string => cluster.endpoints[0] ?? "";
const start = (...args: string[]) => new Holdfast(args, { endpoints: root() });
const run = (...args: string[]) => start(...args).ended;
const post = async (operation: string, body: unknown) =>
  (await cluster.nodes[0]!.post(`/v1/${operation}`, body)).body;
const inspect = (name: string) => post("lock/inspect", { name });
const leaseOf = (grant: string) => post("lease/get", { lease: grant.split(".")[1] });

async function acquire(name: string, ...flags: string[]): Promise<string> {
  const { code, out, err } = await run("acquire", name, "--ttl", "1h", ...flags);
  expect({ code, err }).toEqual({ code: 0, err: "" });
  return out.trimEnd();
}

/** Expects that no command accepts the grant, and that its release spares the current holder. */
async function expectLost(grant: string, name: string, cause: RegExp): Promise<void> {
  const writes = [
    ["put", "k", "v"],
    ["append", "line", "v"],
    ["del", "k"],
  ].map(words => [...words, "--held-by"]);
  const uses = [["renew"], ["check"], ...writes, ["release"]];
  for (const ended of await Promise.all(uses.map(words => run(...words, grant))))
    expect(ended).toMatchObject({ code: 1, out: "", err: expect.stringMatching(cause) });
  expect(await inspect(name)).toMatchObject({ holderCount: 1 });
}

/** Runs each step of the guide in its own shell, and passes on only the env file. */
async function deploy(endpoints: string, credentials = {}): Promise<void> {
  const cwd = mkdtempSync(join(cluster.directory, "pipeline-"));
  const script = '#!/bin/sh\necho "deploying $*"; holdfast who deploy/shop';
  writeFileSync(join(cwd, "deploy.sh"), script, { mode: 0o755 });
  const PATH = `${join(ROOT, "node_modules/.bin")}:${process.env.PATH}`;
  const step = (block = "", variables = {}) => {
    const environment = { PATH, PIPELINE_ID: "7", VERSION: "v2", ...credentials, ...variables };
    return holdfast([block], { command: ["sh", "-c"], cwd, endpoints, environment });
  };
  const steps = blocksOf("docs/guides/shell.md", "bash").filter(one => one.includes("$GRANT"));
  expect(steps).toHaveLength(3);

  expect(await step(steps[0])).toMatchObject({ code: 0, err: "" });
  const [, GRANT = "", token] =
    /^GRANT=((\d+)\..*)\n$/.exec(readFileSync(join(cwd, "deploy.env"), "utf8")) ?? [];
  const deployed = await step(steps[1], { GRANT });
  expect(deployed).toMatchObject({ code: 0, err: "" });
  expect(deployed.out).toContain(`deploying v2 --fencing-token ${token}\ndeploy/shop is held`);
  expect(deployed.out).toContain("pipeline 7");
  expect(await step(steps[2], { GRANT })).toMatchObject({ code: 0, out: "released\n" });

  const retried = await step(steps[1], { GRANT, VERSION: "v3" });
  expect(retried).toMatchObject({ code: 1, out: "" });
  expect(await step(steps[2])).toMatchObject({ code: 0, out: "" });
  expect((await step("holdfast get deployed/shop; holdfast who deploy/shop")).out).toMatch(
    /^v2deploy\/shop is free.*pipeline 7 +released/s,
  );
}

test("the guide's deployment works", () => deploy(root()));

test("a waiter keeps a short lease until its grant, and a signal withdraws it", async () => {
  const first = await acquire("line up ü");
  const waiters = [0, 1].map(() => start("acquire", "line up ü", "--ttl", "2h", "--json"));
  const [cancelled, served] = waiters as [Holdfast, Holdfast];
  await Promise.all(waiters.map(one => one.said(/"waiting"/)));
  const short = { ttlMs: 15_000 };
  expect(await inspect("line up ü")).toMatchObject({ waiters: [short, short] });
  cancelled.signal("SIGTERM");
  expect(await cancelled.ended).toMatchObject({ code: 143, out: "" });
  expect(await inspect("line up ü")).toMatchObject({ waiterCount: 1 });
  expect(await run("acquire", "line up ü", "--ttl", "1h", "--try")).toMatchObject({
    code: 1,
    out: "",
  });

  expect(await run("release", `${first}\r`)).toMatchObject({ code: 0, out: "released\n" });
  const { grant, ...fields } = JSON.parse((await served.ended).out);
  expect(fields).toMatchObject({ name: "line up ü", ttlMs: 7_200_000 });
  expect(await run("release", first)).toMatchObject({ code: 0, out: "already released\n" });
  expect(JSON.parse((await run("check", grant, "--json")).out).remainingMs).toBeGreaterThan(7e6);
  expect(await leaseOf(first)).toHaveProperty("ended");
});

test("a grant that cannot be printed is released", async () => {
  const first = await acquire("unread");
  // The pipeline's shell is gone, and with it the reader of the grant.
  const script = '{ "$0" "$1" acquire unread --ttl 1h; echo "exit $?" >&2; } | true';
  const command = ["sh", "-c", script, process.execPath, PROGRAM];
  const orphan = new Holdfast([], { command, endpoints: root() });
  await orphan.said(/in the queue/);
  await run("release", first);
  expect((await orphan.ended).err).toMatch(/cannot print the grant.*EPIPE.*exit 6/s);
  expect(await inspect("unread")).toMatchObject({ holderCount: 0 });
});

test("a waiter whose shell has been killed does not keep the lock", async () => {
  const first = await acquire("orphan");
  const script = '"$0" "$1" acquire orphan --ttl 1h > /dev/null & wait';
  const command = ["sh", "-c", script, process.execPath, PROGRAM];
  const shell = new Holdfast([], { command, endpoints: root() });
  await shell.said(/in the queue/);
  shell.signal("SIGKILL");
  await run("release", first);
  await shell.said(/has exited, so the lock is released/);
  await until("the lock is free", async () => (await inspect("orphan")).holderCount === 0);
});

test("a short TTL is lengthened too, so its holder is not taken for dead", async () => {
  await run("acquire", "short", "--ttl", "15s");
  const { holders } = await inspect("short");
  expect(holders).toMatchObject([{ ttlMs: 15_000 }]);
  expect(holders).not.toHaveProperty("0.aliveMs");
});

test("an expired grant is useless", async () => {
  const expired = await acquire("brief", "--ttl", "2s");
  await post("lock/acquire", { name: "brief", ttlMs: 600_000, waitMs: 30_000 });
  await expectLost(expired, "brief", /brief is not held with token \d+: .*\(expired\)/);
});

test("a grant of another cluster or namespace is useless, even if its token is in use", async () => {
  const grant = await acquire("twin");
  await expectLost(grant.replace(/\.\w+\./, ".abc."), "twin", /another cluster or namespace/);
  const elsewhere = await holdfast(["release", grant], { endpoints: `${root()}/ns/other` });
  expect([elsewhere.code, (await run("check", grant)).code]).toEqual([1, 0]);
});

test("a break fails the next renewal, and a forced break ends the grant", async () => {
  const grant = await acquire("stuck");
  await start("break", "stuck", "--reason", "hotfix").said(/will be broken/);
  const checked = await until("the break", async () => {
    const ended = await run("check", grant);
    return ended.err !== "" && ended;
  });
  expect(checked).toMatchObject({ code: 0, err: expect.stringMatching(/hotfix.*be broken in/) });
  expect(await run("renew", grant)).toMatchObject({
    code: 1,
    err: expect.stringMatching(/cannot be held for another .*being broken by .*hotfix/),
  });
  await run("break", "stuck", "--reason", "dead", "--force");
  await acquire("stuck");
  expect((await run("renew", grant)).err).toMatch(/\(broken by .*: dead\)/);
  await expectLost(grant, "stuck", /broken/);
});

test("a TTL beyond the lock's maxHoldMs is not promised", async () => {
  await post("lock/configure", { name: "limited", maxHoldMs: 600_000 });
  expect(await run("acquire", "limited", "--ttl", "1h")).toMatchObject({
    code: 1,
    out: "",
    err: expect.stringContaining("use a shorter --ttl"),
  });
  await acquire("limited", "--ttl", "5m", "--try");
});

test("one grant covers several names, or a permit", async () => {
  const grants = await Promise.all([acquire("m/a", "m/b"), acquire("pool", "--permits", "2")]);
  await acquire("pool", "--permits", "2", "--try");
  expect(await inspect("m/b")).toMatchObject({ holderCount: 1 });
  for (const grant of grants) expect(await run("release", grant)).toMatchObject({ code: 0 });
  expect(await inspect("m/b")).toMatchObject({ holderCount: 0 });
  expect(await inspect("pool")).toMatchObject({ holderCount: 1 });
});

test.each([
  [["acquire", "a"], "--ttl"],
  [["acquire", "a", "--ttl", "1h", "--", "make"], "runs no command"],
  [["release", ""], "is a variable unset?"],
  [["put", "k", "v", "--held-by", ""], "needs a grant"],
])("%j is a usage error", async (args, text) => {
  expect(await run(...args)).toMatchObject({ code: 2, err: expect.stringContaining(text) });
});

// These tests come last, because they change the whole cluster.
describe("in a changed cluster", () => {
  test("a restore ends all grants, and a release spares the successor", async () => {
    const grant = await acquire("restored");
    await (await restoreQuietly(cluster))();
    expect(await run("renew", grant)).toMatchObject({ code: 1 });
    expect(await run("release", grant)).toMatchObject({ code: 1 });
    await acquire("restored", "--try");
    await expectLost(grant, "restored", /not held/);
  });

  test("the guide's deployment works with access control in a namespace", async () => {
    const users = ["root", "ci", "operator"];
    for (const user of users) await post("user/add", { user, password: "correct horse" });
    for (const role of ["ci", "operator"]) await post("role/add", { role });
    await post("role/grant", { role: "operator", verbs: ["break"], prefix: "prod/" });
    await post("role/grant", { role: "ci", verbs: ["lock"], prefix: "prod/deploy/" });
    await post("role/grant", { role: "ci", verbs: ["read", "write"], prefix: "prod/deployed/" });
    for (const user of users) await post("user/grant", { user, role: user });
    const { token } = await post("token/create", { user: "ci" });
    expect(await post("auth/configure", { mode: "on" })).not.toHaveProperty("error");
    await deploy(`${root()}/ns/prod`, { HOLDFAST_AUTH_TOKEN: token });

    const as = (user: string, ...args: string[]) =>
      start(...args, "--user", user, "--password", "correct horse");
    await as("root", "put", "prod/deploy/cas", "v").ended;
    expect((await as("ci", "why", "prod/deploy/cas").ended).out).toMatch(
      /No lock(?!.*never used)/s,
    );
    await as("ci", "acquire", "prod/deploy/stuck", "--ttl", "1h").ended;
    await as("operator", "break", "prod/deploy/stuck", "--reason", "x").said(
      /at most (60 min|1 h)/,
    );
  });
});
