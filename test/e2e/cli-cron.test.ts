/** `holdfast cron`, `holdfast job` and `holdfast once --cron` against a real node. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "holdfast-client";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";

const RARELY = "0 0 29 2 *";
const directory = mkdtempSync(join(tmpdir(), "holdfast-cron-"));
const file = join(directory, "shop.crontab");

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
    const words = line.replace("shop.crontab", file).match(/'[^']*'|\S+/g) ?? [];
    const { code, err } = await run(...words.slice(1).map(word => word.replaceAll("'", "")));
    expect({ line, code, err }).toEqual({ line, code: 0, err: "" });
    if (line.includes("job run")) await host.printed(/^(\[shop\/report\] writing the report)$/m);
  }
  host.signal("SIGTERM");
  expect((await host.ended).code).toBe(0);
});

test("no command declares or previews an expression whose days differ in Spring", async () => {
  const cron = "0 3 ? * */2";
  writeFileSync(file, `# holdfast: unclear\n${cron} true\n`);
  for (const args of [
    ["cron", file],
    ["cron", file, "--check"],
    ["job", "work", "unclear", "--cron", cron, "--", "true"],
    ["once", "unclear", "--cron", cron, "--", "true"],
    ["job", "next", cron],
  ]) {
    const { code, err } = await run(...args);
    expect(err, args.join(" ")).toContain("ambiguous cron expression");
    expect(code).not.toBe(0);
  }
});

test("a file named crontab needs --name", async () => {
  const common = join(directory, "crontab");
  writeFileSync(common, `${RARELY} true\n`);
  for (const more of [[], ["--check"]])
    expect(await run("cron", common, ...more)).toMatchObject({
      code: 2,
      err: expect.stringContaining("pass --name"),
    });
});

test("a reload keeps the old file if a line is wrong, and pauses a removed job", async () => {
  const line = `# holdfast: fails\n${RARELY} cat >&2; exit 7%no disk`;
  const reload = (text: string, signal: NodeJS.Signals = "SIGHUP"): void => {
    writeFileSync(file, text);
    host.signal(signal);
  };
  writeFileSync(file, line);
  const host = start("cron", file);
  await host.said(/fails: waiting for runs/);
  reload("61 * * * * true");
  await host.said(/line 1: .* the previous version stays in use/);
  await run("job", "run", "fails");
  await expect.poll(() => shown("fails")).toMatch(/failed .* exit code was 7: no disk/);
  reload("", "SIGUSR2");
  await host.said(/the job is now paused/);
  reload(line);
  await expect.poll(() => shown("fails")).toContain("Next run");
});

test("a changed file is reloaded with --watch, and is otherwise only reported", async () => {
  writeFileSync(file, `${RARELY} echo old\n`);
  const watching = start("cron", file, "--name", "watching", "--watch");
  const other = start("cron", file, "--name", "other");
  await Promise.all([watching, other].map(host => host.said(/waiting for runs/)));
  writeFileSync(file, `${RARELY} echo new\n`);
  await watching.said(/echo-new-.* waiting for runs/);
  await other.said(/the file has changed.* send SIGHUP/);
  expect(other.err).not.toContain("echo-new");
});

test("the host of a run logs the times that are skipped because of that run", async () => {
  const host = start("job", "work", "slow", "--every", "1s", "--", "sleep", "1.5");
  await host.said(/slow: the runs? .* skipped, because the run for .* was still in progress/);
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
  await expect.poll(() => shown("kill")).toMatch(/done .* web2.*\n.* abandoned .* web1/);
});

test("once --cron runs the latest scheduled time on one host", async () => {
  const args = ["once", "leap", "--cron", RARELY, "--tz", "UTC", "--at", "2025-01-01T00:00Z"];
  const once = () => run(...args, "--", "sh", "-c", "echo $HOLDFAST_SLOT");
  expect(await once()).toMatchObject({ code: 0, out: `${Date.UTC(2024, 1, 29)}\n`, err: "" });
  expect(await once()).toMatchObject({ code: 0, out: "", err: "" });
  expect((await run("once", "x", "--cron", "0 0 15W * *", "--", "true")).code).toBe(125);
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

test("a repeated command keeps its job at a reload and a start without the first line", async () => {
  const second = "0 1 29 2 * true";
  writeFileSync(file, `${RARELY} true\n${second}`);
  const host = start("cron", file, "--name", "repeat");
  await host.said(/true-[0-9a-f]{8}: waiting for runs/);
  await host.said(/-2: waiting for runs/);
  writeFileSync(file, second);
  host.signal("SIGHUP");
  await host.said(/true-[0-9a-f]{8}: its line was removed/);
  await start("cron", file, "--name", "repeat").said(/-2: waiting for runs/);
});

test("a host resumes its named job that another host paused as removed during the start", async () => {
  writeFileSync(file, `# holdfast: raced\n${RARELY} true`);
  const client = connect(cluster.endpoints[0] ?? "");
  try {
    await start("cron", file).said(/raced: waiting for runs/);
    const why = "its line was removed from the crontab";
    await client.call("job.pause", { job: "raced", why });
    const paused = async () => (await client.call("job.get", { job: "raced" })).paused;
    // A slow machine can miss the early check, and then needs the periodic check.
    await expect.poll(paused, { timeout: 90_000 }).toBeUndefined();
  } finally {
    await client.close();
  }
}, 120_000);

test("job forget changes nothing while the job has a worker, unless it is forced", async () => {
  start("job", "work", "busy", "--cron", RARELY, "--", "true");
  await expect.poll(() => shown("busy")).toMatch(/Workers +\S+@/);
  expect(await run("job", "pause", "busy", "--why", "retired")).toMatchObject({
    code: 2,
    err: expect.stringContaining("unknown option '--why': use --reason"),
  });
  await run("job", "pause", "busy", "--reason", "retired");
  const refused = await run("job", "forget", "busy");
  expect(refused).toMatchObject({
    code: 4,
    err: expect.stringContaining("stop the workers first"),
  });
  expect(await shown("busy")).toContain("retired");
  expect((await run("job", "forget", "busy", "--force")).code).toBe(0);
  expect(await shown("busy")).not.toContain("retired");
});

test("resuming a prefix leaves removed lines and pauses with other reasons alone", async () => {
  const client = connect(cluster.endpoints[0] ?? "");
  try {
    for (const job of ["store/a", "store/b", "store/c", "storeping"])
      await client.call("job.define", { job, cron: "0 0 0 29 2 ?" });
    await client.call("job.pause", { job: "store/b", why: "broken" });
    await client.call("job.pause", {
      job: "store/c",
      why: "its line was removed from the crontab",
    });
    const reasonsAfter = async (verb: string, ...options: string[]) => {
      expect((await run("job", verb, "store/", "--prefix", ...options)).code).toBe(0);
      const { jobs } = await client.call("job.list", { prefix: "store" });
      return jobs.map(({ paused }) => paused?.why?.slice(0, 6) ?? "-").join();
    };
    expect(await reasonsAfter("pause", "--reason", "deploy")).toBe("deploy,broken,its li,-");
    expect(await reasonsAfter("resume", "--reason", "deploy")).toBe("-,broken,its li,-");
    expect(await reasonsAfter("resume")).toBe("-,-,its li,-");
  } finally {
    await client.close();
  }
});
