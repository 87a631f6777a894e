/** `job run --at`, `job run --from`, `job stop` and `job pause --for` against a real node. */
import { type Client, connect } from "holdfast-client";
import { REMOVED_LINE } from "holdfast-protocol";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { zonedTime } from "../../src/cli/job/times.js";
import { endAll, Holdfast } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";

const ZONE = "Asia/Kolkata";

let cluster: Cluster;
let client: Client;
const start = (...args: string[]) => new Holdfast(args, { endpoints: cluster.endpoints[0] ?? "" });
const run = (...args: string[]) => start("job", ...args).ended;
const work = (job: string, cron: string, script: string, ...options: string[]) =>
  start("job", "work", job, "--cron", cron, "--tz", ZONE, ...options, "--", "sh", "-c", script);
const recordsOf = async (job: string) => (await client.call("job.runs", { job })).runs;
/** Returns a time without its weekday and offset. */
const local = (ms: number): string => zonedTime(ms, ZONE).slice(4, 23);

beforeAll(async () => {
  cluster = await Cluster.start(1);
  client = connect(cluster.endpoints);
});
afterEach(endAll);
afterAll(async () => {
  await client.close();
  await cluster.close();
});

test("missed times run again by their local time, singly and as a confirmed range", async () => {
  const [job, cron] = ["missed", "* * * * * *"];
  await client.call("job.define", { job, cron, tz: ZONE });
  const missed = async () => (await recordsOf(job)).find(({ state }) => state === "missed");
  await cluster.until("three missed times", async () => {
    const { slot = 0, lastSlot = 0 } = (await missed()) ?? {};
    return lastSlot >= slot + 2_000;
  });
  expect((await run("pause", job, "--for", "1h")).out).toMatch(/paused until .* \+05:30/);
  const first = (await missed())?.slot ?? 0;
  const [second, third] = [first + 1_000, first + 2_000];

  const single = await run("run", job, "--at", local(second), "--json");
  expect(JSON.parse(single.out)).toEqual({ slot: second, added: 1, pending: 1 });
  const range = ["run", job, "--from", local(first), "--to", local(third)];
  const unconfirmed = await run(...range);
  expect(unconfirmed).toMatchObject({ code: 4, err: expect.stringContaining("add --yes") });
  expect(unconfirmed.err).toContain("today's work 2 more times");
  expect(unconfirmed.out).toContain(zonedTime(third, ZONE));
  expect((await run("show", job)).out).toMatch(/^Paused .* until .*^Requested +1 time /ms);
  expect((await run(...range, "--yes")).out).toContain("requested 2 runs");

  const host = work(job, cron, "echo $HOLDFAST_SLOT");
  await host.printed(new RegExp(`(${third})`));
  expect(host.out.match(/\d+/g)?.map(Number)).toEqual([first, second, third]);
  const again = await run("run", job, "--at", zonedTime(first, ZONE));
  expect(again).toMatchObject({ code: 4, err: expect.stringContaining("is never repeated") });
});

test("a stopped command has time to clean up, and its run fails without a retry", async () => {
  // The clean-up takes longer than a command has after the loss of its claim.
  const script = "trap 'sleep 2; echo cleaned; exit 0' TERM; echo began; sleep 100 & wait";
  const host = work("stuck", "0 0 29 2 *", script, "--retries", "3");
  await host.said(/waiting for runs/);
  await client.call("job.run", { job: "stuck" });
  await host.printed(/(began)/);
  const broken = await start("break", "stuck", "--reason", "test").ended;
  expect(broken).toMatchObject({ code: 1, err: expect.stringContaining("job stop stuck") });

  const at = local((await recordsOf("stuck"))[0]?.slot ?? 0);
  const stop = await run("stop", "stuck", "--at", at, "--reason", "wrong input", "--grace", "1m");
  expect(stop).toMatchObject({ code: 0, out: expect.stringContaining("stopping the run for") });
  await host.said(/stopped by .*: wrong input/);
  await expect.poll(() => host.out).toContain("cleaned");
  await expect
    .poll(() => recordsOf("stuck"))
    .toMatchObject([{ state: "failed", attempts: [{ stopped: true }] }]);
  expect((await run("stop", "stuck")).code).toBe(1);
});

test("job run says how to start the work of an edited crontab line", async () => {
  const job = "edited";
  const repeat = () => run("run", job, "--at", "2024-02-29T00:00");
  await client.call("job.define", { job, cron: "0 0 29 2 *" });
  expect(await repeat()).toMatchObject({ code: 4, err: expect.stringContaining("omit --at") });
  await client.call("job.pause", { job, why: REMOVED_LINE });
  const err = expect.stringContaining("the line's new job");
  expect(await repeat()).toMatchObject({ code: 4, err });
  // A deployment may request the run before its hosts have loaded the line again.
  expect(await run("run", job)).toMatchObject({ code: 0, err });
});

test.each(["pause", "resume"])("job %s rejects an empty prefix", async command => {
  const { code, err } = await run(command, "", "--prefix");
  expect([code, err]).toEqual([4, expect.stringContaining("the prefix is empty")]);
});

test("a usage error in JSON omits the value of an unknown option", async () => {
  const { out, err } = await run("list", "--json", "--webhook=https://example.com/secret");
  expect(out).toContain("unknown option '--webhook'");
  expect(out + err).not.toContain("secret");
});
