/** The output of real commands, from `holdfast cron` and `once --cron` to `job logs`. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Client, connect } from "holdfast-client";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";

const RARELY = "0 0 29 2 *";
const directory = mkdtempSync(join(tmpdir(), "holdfast-logs-"));

let cluster: Cluster;
let client: Client;
const start = (...args: string[]) => new Holdfast(args, { endpoints: cluster.endpoints[0] ?? "" });

beforeAll(async () => {
  cluster = await Cluster.start(1);
  client = connect(cluster.endpoints[0] ?? "");
});
afterEach(endAll);
afterAll(async () => {
  await client.close();
  await cluster.close();
  rmSync(directory, { recursive: true });
});

/** Returns the attempt as it is at the first moment at which its end is visible. */
async function runNow(job: string) {
  await client.call("job.run", { job });
  let attempt: object | undefined;
  const hasEnded = async (): Promise<boolean> => {
    const last = (await client.call("job.output", { job })).run?.attempts.at(-1);
    attempt = last;
    return last !== undefined && last.state !== "running";
  };
  await expect.poll(hasEnded).toBe(true);
  return attempt;
}

test("the runs of a crontab have their output, note and description", async () => {
  const file = join(directory, "shop.crontab");
  const lines = [
    `# holdfast: fails store-command=yes\n${RARELY} echo out; sh -c 'exit 3'`,
    `# holdfast: accepted ok-exit=0,1\n${RARELY} echo $HOLDFAST_SCHEDULED_AT; exit 1`,
    `# holdfast: hidden private=yes\n${RARELY} echo secret >&2; exit 4`,
    `# holdfast: killed on-abandon=close\n${RARELY} echo last words; kill -9 $$`,
  ];
  writeFileSync(file, lines.join("\n"));
  const host = start("cron", file);
  await host.said(/(waiting for runs.*){4}/s);
  await expect.poll(() => client.call("job.get", { job: "killed" })).toHaveProperty("source");
  expect(await Promise.all(["fails", "accepted", "hidden", "killed"].map(runNow))).toMatchObject([
    { state: "failed", output: "out\n", command: "echo out; sh -c 'exit 3'" },
    { state: "done", output: expect.stringMatching(/^\d{4}-\d\d-\d\dT[\d:.]+Z\n$/) },
    { state: "failed", note: "the command's exit code was 4", missing: "private" },
    {
      note: "the command was killed by SIGKILL (exit code 137)",
      output: "last words\n",
      command: "kill",
    },
  ]);
  const { code, out } = await start("job", "logs", "fails").ended;
  expect(code).toBe(0);
  expect(out).toMatch(/Source +\/.*shop.crontab:2\n.*exit code was 3\n.*\nout\n$/s);
  writeFileSync(file, `\n${lines.join("\n")}`);
  host.signal("SIGHUP");
  const source = async () => (await client.call("job.get", { job: "fails" })).source;
  await expect.poll(source).toBe(`${file}:3`);
});

test.each(["job work", "cron", "once"])("%s changes privacy only on request", async kind => {
  const job = kind.replace(" ", "-");
  const file = join(directory, "payroll.crontab");
  writeFileSync(file, `# holdfast: ${job}\n${RARELY} uname\n`);
  let year = 2000;
  const argsWith = (flags: readonly string[]): string[] => {
    if (kind === "cron") return [kind, file, ...flags];
    year += 4;
    const at = kind === "once" ? ["--at", `${year}-06-01T00:00Z`] : [];
    return [...kind.split(" "), job, "--cron", RARELY, ...at, ...flags, "--", "uname"];
  };
  await client.call("job.define", { job, cron: RARELY, external: kind === "once" });
  for (const [flags, isPrivate] of [
    [[], true],
    [["--no-private"], undefined],
  ] as const) {
    await client.call("job.describe", { job, description: "earlier", private: true });
    const host = start(...argsWith(flags));
    const status = () => client.call("job.get", { job });
    await expect.poll(status).not.toMatchObject({ description: "earlier" });
    const { private: found, description } = await status();
    expect([found, description]).toEqual([isPrivate, isPrivate ? undefined : "uname"]);
    host.signal("SIGTERM");
    await host.ended;
  }
});

test("once --cron leaves its descriptors to the command, and stores no output", async () => {
  const log = join(directory, "once.log");
  const script = "[ -f /dev/stdout ] && echo inherited; echo failed >&2; exit 5";
  const options = [
    "--store-command",
    "--cron",
    RARELY,
    "--tz",
    "Asia/Tokyo",
    "--at",
    "2025-01-01T00:00Z",
  ];
  const once = new Holdfast(["once", "leap", ...options, "--", "sh", "-c", script], {
    endpoints: cluster.endpoints[0] ?? "",
    outTo: log,
  });
  expect(await once.ended).toMatchObject({ code: 5, err: "failed\n" });
  expect(readFileSync(log, "utf8")).toBe("inherited\n");
  const { code, out } = await start("job", "logs", "leap", "--at", "2024-02-29T00:00").ended;
  expect(out).toMatch(/exit code was 5\nCommand +sh -c .*\nOutput +none: .*system's cron.*\n$/);
  expect(code).toBe(1);
});

test("a host warns when it declares a forgotten job again, also with --json", async () => {
  const host = start("job", "work", "returns", "--cron", RARELY, "--json", "--", "true");
  await host.said(/waiting for runs/);
  expect(host.err).not.toContain("forgotten");
  await client.call("job.forget", { job: "returns" });
  await host.said(/"event":"warning","name":"returns","message":"job returns was forgotten/);
});
