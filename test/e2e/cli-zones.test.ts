/** A country changes its offset, and the system's zone files know this before Node.js does. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, onTestFinished, test } from "vitest";
import { fileLike, HOUR_MS, writeFile } from "../zoneinfo/zone-file.js";
import { endAll, Holdfast, holdfast } from "./cli/holdfast.js";
import { Cluster } from "./harness/cluster.js";
import { until } from "./harness/until.js";

const TZDIR = mkdtempSync(join(tmpdir(), "holdfast-zones-"));
const crontab = join(TZDIR, "shop.crontab");
/** In these files 09:00 in Tokyo is 23:00 UTC, and no longer midnight. */
writeFile(join(TZDIR, "Asia/Tokyo"), fileLike("Asia/Tokyo", "JDT-10"));
writeFile(crontab, "# holdfast: shop\n0 9 * * * true\n");
const environment = { TZDIR, TZ: `:${TZDIR}/Asia/Tokyo` };

afterEach(endAll);
afterAll(() => rmSync(TZDIR, { recursive: true }));

test("the host and the cluster warn of outdated rules until the node uses the files", async () => {
  const env: NodeJS.ProcessEnv = { TZDIR };
  const cluster = await Cluster.start(1, [], { env: () => env });
  onTestFinished(() => cluster.close());
  const options = { endpoints: cluster.endpoints[0] ?? "", environment };
  const why = async () => (await holdfast(["why", "shop"], options)).out.replace(/\s+/g, " ");
  const host = new Holdfast(["cron", crontab], options);
  await host.said(/next run .* 10:00:00 \+10:00/);
  await host.said(/scheduled the next run for \S+T00:00:00Z, but .* give \S+T23:00:00Z/);
  await until("the finding", async () =>
    /rules for Asia\/Tokyo differ.*--zone-dir/.test(await why()),
  );

  env.HOLDFAST_ZONE_DIR = TZDIR;
  for (const node of cluster.nodes) await node.stop();
  for (const node of cluster.nodes) node.start();
  await cluster.ready();
  const answer = await why();
  expect(answer).toMatch(/next run is scheduled for \S+T09:00:00\+10:00/);
  expect(answer).not.toContain("differ");
});

test("cron --check warns of outdated rules, and follows HOLDFAST_ZONE_DIR", async () => {
  const check = (more = {}) =>
    holdfast(["cron", crontab, "--check"], { environment: { ...environment, ...more } });
  expect((await check()).err).toMatch(/line 2: a run is due at .* set HOLDFAST_ZONE_DIR/);
  expect(await check({ HOLDFAST_ZONE_DIR: TZDIR })).toMatchObject({
    out: expect.stringMatching(/in Asia\/Tokyo.* 09:00:00 \+10:00/s),
    err: "",
  });
});

test("a local zone without a name stops only a crontab that needs it", async () => {
  const options = { environment: { TZ: "ODD-1:10" } };
  const rejected = await holdfast(["cron", crontab], options);
  expect(rejected).toMatchObject({ code: 2, err: expect.stringContaining("CRON_TZ=") });
  writeFile(join(TZDIR, "named"), "CRON_TZ=UTC\n0 9 * * * true\n");
  expect((await holdfast(["cron", join(TZDIR, "named"), "--check"], options)).code).toBe(0);
});

test("every command that runs a job sets its date, whatever it has inherited", async () => {
  // Only the node has these rules, by which the zone is 26 hours behind its real time.
  const [zone, files] = ["Pacific/Kiritimati", join(TZDIR, "node")];
  writeFile(join(files, zone), fileLike(zone, "ODD12"));
  const cluster = await Cluster.start(1, ["--zone-dir", files]);
  onTestFinished(() => cluster.close());
  const endpoints = cluster.endpoints[0] ?? "";
  const options = { endpoints, environment: { HOLDFAST_SCHEDULED_DATE: "stale" } };
  const print = ["--", "sh", "-c", 'echo "$HOLDFAST_SCHEDULED_AT $HOLDFAST_SCHEDULED_DATE."'];

  const work = ["job", "work", "a", "--every", "1s", "--tz", zone];
  const line = await new Holdfast([...work, ...print], options).printed(/\[a\] (.*)\.\n/);
  const [time = "", date] = line.split(" ");
  expect(date).toBe(new Date(Date.parse(time) - 12 * HOUR_MS).toISOString().slice(0, 10));

  const once = async (...args: string[]) =>
    (await holdfast(["once", ...args, "--at", "2025-01-01T00:30Z", ...print], options)).out;
  const newYork = ["--tz", "America/New_York"];
  expect(
    await Promise.all([
      once("b", "--cron", "0 19 L * *", ...newYork),
      once("c", "--cron", "@hourly", ...newYork),
      once("d", "--cron", "@hourly", "--tz", "UTC"),
    ]),
  ).toEqual(
    ["2024-12-31", "2024-12-31", "2025-01-01"].map(day => `2025-01-01T00:00:00Z ${day}.\n`),
  );

  const withoutOffset = (job: string, ...more: string[]) => {
    const schedule = ["--cron", "0 19 L * *", ...newYork, "--at", "2024-12-31 19:00"];
    const args = ["once", job, ...schedule, ...more, ...print];
    return holdfast(args, { endpoints, environment: { TZ: "UTC" } });
  };
  const out = expect.stringContaining(" 2024-11-30.");
  expect(await Promise.all([withoutOffset("e", "--retry"), withoutOffset("f")])).toMatchObject([
    { out, err: expect.stringContaining("selects the run of 2024-11-30T19:00:00-05:00") },
    { out, err: "" },
  ]);
});
