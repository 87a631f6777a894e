/** Deployments of a crontab, on a cluster with a virtual clock. Commands are recorded, not started. */
import { beforeEach, expect, test } from "vitest";
import { CHECK_EVERY_MS } from "../../src/cli/crontab/changes.js";
import { cancelledTime } from "../../src/cli/crontab/hand-over.js";
import { parseCrontab } from "../../src/cli/crontab/parse.js";
import { CrontabWorkers } from "../../src/cli/crontab/workers.js";
import type { JobHost } from "../../src/cli/job/host.js";
import type { TestCluster } from "../../src/testing/index.js";
import { begin } from "../testing/begin.js";

const release = (number: number): string => `*/2 * * * * /srv/${number}/bin/report`;

let cluster: TestCluster;
let operator: JobHost["client"];
/** The commands that have started, each with its scheduled time. */
let started: [string, number][];
let log: string[];
/** While this is set, commands do not finish. */
let hangs = false;

beforeEach(async () => {
  cluster = await begin({ nodes: 1 });
  operator = cluster.connect();
  [started, log, hangs] = [[], [], false];
  await cluster.until(operator.call("job.define", { job: "clock", cron: "*/2 * * * *" }));
  await passTime();
});

const jobs = async () => (await cluster.until(operator.call("job.list", { prefix: "app/" }))).jobs;
const inspect = (job: string) => cluster.until(operator.call("job.get", { job }));

/** Advances the clock beyond the next scheduled time, and returns that time. */
async function passTime(): Promise<number> {
  const { nextRunAtMs = 0 } = await inspect("clock");
  while ((await inspect("clock")).nextRunAtMs === nextRunAtMs) await cluster.advance(10_000);
  await cluster.advance(1_000);
  return nextRunAtMs;
}

function newHost() {
  const client = cluster.connect();
  const announcerOf = (name: string) => (_: string, text: string) => log.push(`${name}: ${text}`);
  const work: JobHost["work"] = ({ job, schedule, launch, onReady }, signal) =>
    client.schedule(job, schedule).work(
      run => {
        started.push([launch().command.join(), run.scheduledAt.getTime()]);
        return hangs ? new Promise(() => {}) : null;
      },
      { signal, onReady, onError() {} },
    );
  const stopping = new AbortController().signal;
  const host = { client, owner: "web", stopping, announce: announcerOf("app"), announcerOf, work };
  const workers = new CrontabWorkers(host as unknown as JobHost, "app", () => {});
  const load = async (text: string): Promise<void> => {
    const parsed = parseCrontab(text, { name: "app", system: false, hostZone: () => "UTC" });
    const lines = parsed.jobs.map(({ job, hasGivenName, cron, tz, settings, command }) => ({
      job,
      hasGivenName,
      schedule: { cron, tz, ...settings },
      launch: { command: [command], input: "", options: {} },
    }));
    workers.apply(await workers.withStoredNames(lines));
    await workers.checkRemoved();
  };
  const wait = async (checks = 3): Promise<void> => {
    for (let count = 0; count < checks; count++) {
      await cluster.advance(CHECK_EVERY_MS);
      await cluster.until(workers.checkRemoved());
    }
  };
  const stop = () => cluster.until(workers.stop());
  return { client, load, wait, stop, review: () => cluster.until(workers.review()) };
}

async function start(text: string) {
  const host = newHost();
  await cluster.until(host.load(text));
  await host.wait();
  return host;
}

test("a time that passes between two releases runs once, with the new command", async () => {
  await (await start(release(1))).stop();
  const time = await passTime();
  const hosts = [newHost(), newHost(), newHost()];
  await cluster.until(Promise.all(hosts.map(host => host.load(release(2)))));
  for (const host of hosts) await host.wait();
  expect(started).toEqual([["/srv/2/bin/report", time]]);
  expect(log.filter(line => line.includes("is made up"))).toHaveLength(1);
});

test("a time that passes during a rollback runs too", async () => {
  for (const number of [1, 2]) await (await start(release(number))).stop();
  const time = await passTime();
  await start(release(1));
  expect(started).toEqual([["/srv/1/bin/report", time]]);
});

test("a run whose host was killed starts again under the next release", async () => {
  const killed = await start(release(1));
  hangs = true;
  const time = await passTime();
  cluster.pause(killed.client);
  hangs = false;
  await (await start(release(2))).wait(6);
  expect(started.slice(1)).toEqual([["/srv/2/bin/report", time]]);
});

test("a time that either release has already run does not run again", async () => {
  const first = await start(release(1));
  const ranBefore = await passTime();
  await first.stop();
  const second = await start(release(2));
  const third = await start(release(3));
  await second.stop();
  const ranAfter = await passTime();
  await third.wait();
  expect(started).toEqual([
    ["/srv/1/bin/report", ranBefore],
    ["/srv/3/bin/report", ranAfter],
  ]);
});

test("a due run goes to the line with the same program, and not to an added line", async () => {
  await (await start(release(1))).stop();
  const time = await passTime();
  await start(`*/2 * * * * purge\n${release(2)}`);
  expect(started).toEqual([["/srv/2/bin/report", time]]);
});

test("the log names a due run that no line can take", async () => {
  await (await start(release(1))).stop();
  await passTime();
  await start("@yearly other");
  expect(started).toEqual([]);
  expect(log.filter(line => line.includes("was cancelled"))).toHaveLength(1);
});

test("a time that the leader reports only after the pause counts as cancelled", () => {
  const job = { job: "a", workers: [], lastRuns: [] };
  const pausedAt = (atMs: number) => ({
    ...job,
    paused: { atMs },
    lastRuns: [{ slot: 1_000, lastSlot: 5_000, state: "paused" as const, attempts: [] }],
  });
  expect(cancelledTime(job, pausedAt(5_500))).toBe(5_000);
  expect(cancelledTime(job, pausedAt(500))).toBeNull();
  expect(cancelledTime(pausedAt(0), pausedAt(5_500))).toBeNull();
});

test("a job is paused when its last old host stops without a reload", async () => {
  const old = await start(release(1));
  const host = await start(release(2));
  expect((await jobs()).filter(({ paused }) => paused)).toEqual([]);
  await old.stop();
  await host.wait();
  expect((await jobs()).filter(({ paused }) => paused)).toHaveLength(1);
});

test.each([
  ["with", "# holdfast: report\n"],
  ["without", ""],
])("a line %s a name does not make up a time at which it was removed", async (_, comment) => {
  await (await start(comment + release(1))).stop();
  const without = await start("");
  await passTime();
  await without.stop();
  await start(comment + release(1));
  expect(started).toEqual([]);
  const time = await passTime();
  expect(started).toEqual([["/srv/1/bin/report", time]]);
});

test("only the previous version of a line is kept after many deployments", async () => {
  const host = await start(`@yearly removed\n${release(1)}`);
  for (const number of [2, 3, 4]) {
    await cluster.until(host.load(release(number)));
    await host.wait();
  }
  const before = await jobs();
  await host.review();
  const times = before.flatMap(({ paused }) => (paused ? [paused.atMs] : []));
  const after = await jobs();
  expect(before).toHaveLength(5);
  expect(after.map(({ job }) => String(job).slice(4, 10))).toEqual(["remove", "report", "report"]);
  expect(after.map(({ paused }) => paused?.atMs)).toContain(Math.max(...times));
});

test("a pause by an operator is neither ended nor deleted", async () => {
  await (await start(release(1))).stop();
  const job = String((await jobs())[0]?.job);
  await cluster.until(operator.call("job.pause", { job, why: "maintenance" }));
  for (const number of [2, 3]) await (await start(release(number))).stop();
  await (await start(release(4))).review();
  await start(release(1));
  expect((await inspect(job)).paused?.why).toBe("maintenance");
});

test("two equal lines both run", async () => {
  await start(`${release(1)}\n${release(1)}`);
  await passTime();
  expect(started).toHaveLength(2);
});
