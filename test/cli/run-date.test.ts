/** The date of a run, as a node sends it and as a host computes it for a node that sends none. */
import type { JobRun, ScheduleOptions } from "holdfast-client";
import { describe, expect, test } from "vitest";
import { dateOfRun } from "../../src/cli/job/run-date.js";
import { scheduledDate } from "../../src/cron/index.js";
import { begin } from "../testing/begin.js";

const HOUR_MS = 3_600_000;
/** These zones are 26 hours apart, so they never have the same date. */
const [WEST, EAST] = ["Etc/GMT+12", "Etc/GMT-14"];
const dateIn = (timeZone: string, ms: number): string =>
  new Date(ms).toLocaleDateString("sv-SE", { timeZone });

test.each([
  ["0 19 L * *", "America/New_York", "2027-01-01T00:00Z", "2026-12-31"],
  ["@monthly", "Asia/Tokyo", "2026-12-31T15:00Z", "2027-01-01"],
  ["30 23 * * *", "America/Nuuk", "2025-03-30T01:00Z", "2025-03-29"],
  ["0 0 * * *", "America/Nuuk", "2025-03-30T01:00Z", "2025-03-30"],
  ["0 0 * * *", "America/Santiago", "2024-09-08T04:00Z", "2024-09-08"],
])("the run of %j in %s at %s belongs to %s", (cron, tz, time, date) => {
  expect(scheduledDate(Date.parse(time), { cron }, [tz])).toBe(date);
});

describe.each(["the node", "the host"])("the date from %s", source => {
  /** Fails a run in the first zone, declares the other zones, and then repeats the run. */
  async function repeatedAfter(cron: string, zones: readonly (string | undefined)[]) {
    const t = await begin({ nodes: 1 });
    const client = t.connect();
    const schedule = (tz?: string): ScheduleOptions => ({ cron, ...(tz && { tz }) });
    const runs: { slot: number; date: string }[] = [];
    const work = async (run: JobRun): Promise<void> => {
      const { job, scheduledAt, signal } = run;
      if (source === "the node") expect(run.scheduledDate).toBeDefined();
      const sent = source === "the node" ? run : { job, scheduledAt, signal };
      const date = await dateOfRun(client, sent, schedule(zones[0]), () => {});
      if (runs.push({ slot: +scheduledAt, date }) === 1) throw new Error("the first run fails");
    };
    const job = client.schedule("close", schedule(zones[0]));
    job.work(work, { onError: () => {} }).catch(() => {});
    while (runs.length === 0) await t.advance(1_000);
    await t.until(job.pause());
    for (const tz of zones.slice(1)) {
      await t.advance(1_000);
      await t.until(client.schedule("close", schedule(tz)).define());
    }
    await t.advance(1_000);
    const slot = runs[0]?.slot ?? 0;
    await t.until(job.repeat(slot));
    await t.advance(1_000);
    const manual = await t.until(job.runNow());
    await t.advance(1_000);
    return { dates: runs.map(({ date }) => date), slot, manualMs: manual.slot };
  }

  test("is in UTC if the job has no zone", async () => {
    const { dates, slot, manualMs } = await repeatedAfter("*/5 * * * * *", [undefined]);
    expect(dates).toEqual([slot, slot, manualMs].map(ms => dateIn("UTC", ms)));
  });

  test("follows another worker's new zone, except for earlier runs", async () => {
    const { dates, slot, manualMs } = await repeatedAfter("*/5 * * * * *", [WEST, EAST]);
    expect(dates).toEqual([dateIn(WEST, slot), dateIn(WEST, slot), dateIn(EAST, manualMs)]);
  });
});

test("a zone that cannot have produced the time is passed over, as after a rollback", () => {
  const slot = Date.parse("2027-01-01T00:00Z");
  const times = { cron: "0 19 * * *" };
  expect(scheduledDate(slot, times, ["UTC", "America/New_York"])).toBe("2026-12-31");
  expect(scheduledDate(slot + HOUR_MS, times, ["UTC", "America/New_York"])).toBe("2027-01-01");
});

test("a host that cannot read the definition uses its own, and reports an unknown zone", async () => {
  const t = await begin({ nodes: 1 });
  const run = { job: "none", scheduledAt: new Date(0), signal: new AbortController().signal };
  const warnings: string[] = [];
  const dateWith = (tz: string) =>
    t.until(dateOfRun(t.connect(), run, { every: 1_000, tz }, (_, text) => warnings.push(text)));
  expect([await dateWith(WEST), await dateWith("Mars/Base")]).toEqual(["1969-12-31", ""]);
  expect(warnings).toEqual([expect.stringContaining("HOLDFAST_SCHEDULED_DATE is empty")]);
});
