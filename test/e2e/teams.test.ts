/** Two teams and a CI run follow docs/guides/namespaces.md. */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect } from "holdfast-client";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { endAll, Holdfast, holdfast } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";
import { PROGRAMS } from "./harness/programs.js";

const TEAMS = ["billing", "search"] as const;

afterEach(endAll);

const page = readFileSync(new URL("../../docs/guides/namespaces.md", import.meta.url), "utf8");
const [FIRST = "", TEAM = "", CI_RUN = ""] = Array.from(
  page.matchAll(/teams\.test\.ts runs this -->\s+```sh\n([\s\S]+?)```/g),
  match => match[1],
);

async function setUp() {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-teams-"));
  const cluster = await Cluster.start(1);
  const endpoints = cluster.endpoints.join();
  const client = connect(endpoints);
  onTestFinished(async () => {
    await client.close();
    await cluster.close();
    rmSync(directory, { recursive: true });
  });
  const command = `#!/bin/sh\nexec "${process.execPath}" "${PROGRAMS.cli}" "$@"\n`;
  writeFileSync(join(directory, "holdfast"), command, { mode: 0o755 });
  const PATH = `${directory}:${process.env.PATH}`;
  const env = { ...process.env, PATH, HOLDFAST_ENDPOINTS: endpoints, CI_JOB_ID: "7" };
  const sh = (recipe: string) => {
    const script = recipe.replaceAll("http://127.0.0.1:2379", endpoints);
    return promisify(execFile)("sh", ["-e", "-c", script], { cwd: directory, env });
  };
  return { directory, endpoints, client, sh };
}

test("a CI run leaves nothing behind, and spares the other namespaces", async () => {
  const { directory, client, sh } = await setUp();
  expect((await sh(FIRST)).stdout).toContain('{"key":"config/color","value":"blue"');
  const tests = "holdfast put k v && holdfast seq invoices >> numbers\n";
  writeFileSync(join(directory, "run-tests.sh"), tests, { mode: 0o755 });
  await sh(CI_RUN);
  await sh(CI_RUN);
  expect(readFileSync(join(directory, "numbers"), "utf8")).toBe("1\n1\n");
  const { records } = await client.call("kv.range", {});
  expect(records.map(({ key }) => key)).toEqual(["staging/billing/config/color"]);
});

test("each team sees and is told only its own names", async () => {
  const { directory, endpoints, client, sh } = await setUp();
  for (const team of TEAMS) {
    await sh(TEAM.replaceAll("billing", team));
    const job = `${team}/job-of-${team}`;
    await client.call("job.define", { job, cron: "0 0 29 2 *" });
    await client.call("job.run", { job });
    const { key } = await client.call("job.claim", { job, ttlMs: 60_000, waitMs: 10_000 });
    await client.call("slot.finish", { key, outcome: "failed", note: `an error of ${team}` });
    await client.call("lock.acquire", { name: `${team}/lock-of-${team}`, ttlMs: 600_000 });
    await client.call("queue.push", { name: `${team}/queue-of-${team}`, value: "" });
    await client.call("sequence.next", { name: `${team}/sequence-of-${team}` });
  }
  await client.call("user.add", { user: "root", password: "of root" });
  await client.call("user.grant", { user: "root", role: "root" });
  await client.call("auth.configure", { mode: "on" });

  const as = (team: string, path = `/ns/${team}`) => ({
    endpoints: endpoints + path,
    environment: { HOLDFAST_AUTH_TOKEN_FILE: join(directory, `${team}.token`) },
  });
  const notifiers = TEAMS.map(team => new Holdfast(["notify", "--", "cat"], as(team)));
  for (const list of [["locks"], ["queue", "list"], ["job", "list"], ["seq", "--list"]]) {
    for (const path of ["/ns/billing", ""]) {
      const { code, out } = await holdfast(list, as("billing", path));
      expect({ list, code, out }).toEqual({
        list,
        code: 0,
        out: expect.stringContaining("-of-billing"),
      });
      expect(out.includes("billing/")).toBe(path === "");
      expect(out).not.toContain("search");
    }
  }
  for (const [at, notifier] of notifiers.entries()) {
    await notifier.said(/sent a message/);
    notifier.signal("SIGTERM");
    const { out } = await notifier.ended;
    expect(out).toContain(`an error of ${TEAMS[at]}`);
    expect(out).not.toContain(TEAMS[1 - at]);
  }
  const other = await holdfast(["notify", "--team", "search", "--", "cat"], as("billing", ""));
  expect(other).toMatchObject({ code: 4, err: expect.stringContaining("notify/team/search/ --") });
  const keys = await holdfast(["range", ".holdfast/"], as("billing", "/ns/search"));
  expect(keys.code).toBe(4);
});
