/** `holdfast cron`, `holdfast job` and `holdfast once --cron` against a real node. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";

const RARELY = "0 0 29 2 *";
const directory = mkdtempSync(join(tmpdir(), "holdfast-cron-"));
const file = join(directory, "app.crontab");

let cluster: Cluster;
const start = (...args: string[]) => new Holdfast(args, { endpoints: cluster.endpoints[0] ?? "" });
const run = (...args: string[]) => start(...args).ended;
const shown = async (job: string) => (await run("job", "show", job)).out;

beforeAll(async () => {
  cluster = await Cluster.start(1);
});
afterEach(endAll);
afterAll(async () => {
  await cluster.close();
  rmSync(directory, { recursive: true });
});

test("the commands of the guide work with its crontab", async () => {
  const guide = readFileSync(new URL("../../docs/guides/cron.md", import.meta.url), "utf8");
  writeFileSync(file, /```crontab\n(.*?)```/s.exec(guide)?.[1] ?? "");
  const host = start("cron", file);
  await host.said(/report: waiting for runs/);
  const lines = [...guide.matchAll(/```sh\n(.*?)\n```/gs)].flatMap(([, text = ""]) =>
    text.split("\n"),
  );
  for (const line of lines) {
    const words = line.replace("app.crontab", file).match(/'[^']*'|\S+/g) ?? [];
    const { code, err } = await run(...words.slice(1).map(word => word.replaceAll("'", "")));
    expect({ line, code, err }).toEqual({ line, code: 0, err: "" });
    if (line.includes("job run")) await host.printed(/^(\[report\] writing the report)$/m);
  }
  host.signal("SIGTERM");
  expect((await host.ended).code).toBe(0);
});

test("a reload keeps the old file if a line is wrong, and pauses a removed job", async () => {
  const line = `# holdfast: fails\n${RARELY} cat >&2; exit 7%no disk`;
  const reload = (text: string): void => {
    writeFileSync(file, text);
    host.signal("SIGHUP");
  };
  writeFileSync(file, line);
  const host = start("cron", file);
  await host.said(/fails: waiting for runs/);
  reload("61 * * * * true");
  await host.said(/line 1: .* the previous version stays in use/);
  await run("job", "run", "fails");
  await expect.poll(() => shown("fails")).toMatch(/failed .* exit code was 7: no disk/);
  reload("");
  await host.said(/the job is now paused/);
  reload(line);
  await expect.poll(() => shown("fails")).toContain("Next run");
});

test("another host takes over the run of a killed host, and both attempts are listed", async () => {
  const script = 'echo attempt $HOLDFAST_ATTEMPT; [ "$HOLDFAST_ATTEMPT" != 1 ] || sleep 100';
  const work = (...options: string[]) =>
    start("job", "work", "kill", "--cron", RARELY, ...options, "--", "sh", "-c", script);
  const first = work("--ttl", "5s", "--owner", "web1");
  await first.said(/waiting for runs/);
  await run("job", "run", "kill");
  await first.printed(/(attempt 1)/);
  first.signal("SIGKILL");
  await work("--owner", "web2").printed(/(\[kill\] attempt 2)/);
  const runs = async () => (await run("runs", "kill")).out;
  await expect.poll(runs).toMatch(/done .* web2.*\n.* abandoned .* web1/);
});

test("once --cron runs the latest scheduled time on one host", async () => {
  const args = ["once", "leap", "--cron", RARELY, "--tz", "UTC", "--at", "2025-01-01T00:00Z"];
  const once = () => run(...args, "--", "sh", "-c", "echo $HOLDFAST_SLOT");
  expect(await once()).toMatchObject({ code: 0, out: `${Date.UTC(2024, 1, 29)}\n`, err: "" });
  expect(await once()).toMatchObject({ code: 0, out: "", err: "" });
  expect((await run("once", "x", "--cron", "5/15 * * * *", "--", "true")).code).toBe(125);
});

test("once --cron keeps the definition of a job that has a worker", async () => {
  start("job", "work", "mixed", "--cron", RARELY, "--retries", "2", "--", "true");
  await expect.poll(() => shown("mixed")).toMatch(/Workers +\S+@/);
  const once = (cron: string) => run("once", "mixed", "--cron", cron, "--tz", "UTC", "--", "true");
  expect(await once(RARELY)).toMatchObject({ code: 0, err: "" });
  expect((await once("0 0 1 1 *")).err).toContain("workers follow another schedule");
  expect(await shown("mixed")).toContain("retries 2");
});

test("a restart pauses the job of a line that was removed meanwhile", async () => {
  writeFileSync(file, `${RARELY} echo old`);
  const before = start("cron", file, "--name", "restart");
  await before.said(/waiting for runs/);
  before.signal("SIGTERM");
  await before.ended;
  writeFileSync(file, `${RARELY} echo new`);
  await start("cron", file, "--name", "restart").said(/echo-old-.* the job is now paused/);
});
