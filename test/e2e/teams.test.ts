/** Two teams follow "Sharing a cluster between teams" in docs/operating/security.md. */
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

test("each team sees and is told only its own names", async () => {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-teams-"));
  const cluster = await Cluster.start(1);
  const endpoints = cluster.endpoints.join();
  const client = connect(endpoints);
  onTestFinished(async () => {
    await client.close();
    await cluster.close();
    rmSync(directory, { recursive: true });
  });
  const page = readFileSync(new URL("../../docs/operating/security.md", import.meta.url), "utf8");
  const [, recipe = ""] = /teams\.test\.ts runs this -->\s+```sh\n([\s\S]+?)```/.exec(page) ?? [];
  const command = `#!/bin/sh\nexec "${process.execPath}" "${PROGRAMS.cli}" "$@"\n`;
  writeFileSync(join(directory, "holdfast"), command, { mode: 0o755 });
  const PATH = `${directory}:${process.env.PATH}`;
  const env = { ...process.env, PATH, HOLDFAST_ENDPOINTS: endpoints };
  for (const team of TEAMS) {
    const script = recipe.replaceAll("billing", team);
    await promisify(execFile)("sh", ["-e", "-c", script], { cwd: directory, env });
    const job = `${team}/job`;
    await client.call("job.define", { job, cron: "0 0 29 2 *" });
    await client.call("job.run", { job });
    const { key } = await client.call("job.claim", { job, ttlMs: 60_000, waitMs: 10_000 });
    await client.call("slot.finish", { key, outcome: "failed", note: `an error of ${team}` });
    await client.call("lock.acquire", { name: `${team}/lock`, ttlMs: 600_000 });
    await client.call("queue.push", { name: `${team}/queue`, value: "" });
    await client.call("sequence.next", { name: `${team}/sequence` });
  }
  await client.call("user.add", { user: "root", password: "of root" });
  await client.call("user.grant", { user: "root", role: "root" });
  await client.call("auth.configure", { mode: "on" });

  const as = (team: string) => ({
    endpoints,
    environment: { HOLDFAST_AUTH_TOKEN_FILE: join(directory, `${team}.token`) },
  });
  const notifiers = TEAMS.map(team => new Holdfast(["notify", "--", "cat"], as(team)));
  for (const list of [["locks"], ["queue", "list"], ["job", "list"], ["seq", "--list"]]) {
    const { code, out } = await holdfast(list, as("billing"));
    expect({ list, code, out }).toEqual({
      list,
      code: 0,
      out: expect.stringContaining("billing/"),
    });
    expect(out).not.toContain("search");
  }
  for (const [at, notifier] of notifiers.entries()) {
    await notifier.said(/sent a message/);
    notifier.signal("SIGTERM");
    const { out } = await notifier.ended;
    expect(out).toContain(`an error of ${TEAMS[at]}`);
    expect(out).not.toContain(TEAMS[1 - at]);
  }
  const other = await holdfast(["notify", "--team", "search", "--", "cat"], as("billing"));
  expect(other).toMatchObject({ code: 4, err: expect.stringContaining("notify/team/search/ --") });
  const keys = await holdfast(["range", ".holdfast/notify/team/search/"], as("billing"));
  expect(keys.code).toBe(4);
});
