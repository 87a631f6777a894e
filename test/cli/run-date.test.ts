/** The date of a run, which the node sends with the claim. */
import type { JobRun, ScheduleOptions } from "holdfast-client";
import { describe, expect, test, vi } from "vitest";
import type { Capture } from "../../src/cli/held/capture.js";
import { runClaimed } from "../../src/cli/held/run-claimed.js";
import { type Launch, runCommand } from "../../src/cli/job/run-command.js";
import { scheduledDate } from "../../src/cron/index.js";
import { begin } from "../testing/begin.js";

vi.mock("../../src/cli/held/run-claimed.js", () => ({ runClaimed: vi.fn(async () => null) }));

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

describe("the date from the node", () => {
  /** Fails a run in the first zone, declares the other zones, and then repeats the run. */
  async function repeatedAfter(cron: string, zones: readonly (string | undefined)[]) {
    const t = await begin({ nodes: 1 });
    const client = t.connect();
    const schedule = (tz?: string): ScheduleOptions => ({ cron, ...(tz && { tz }) });
    const runs: { slot: number; date: string | undefined }[] = [];
    const work = async ({ scheduledAt, scheduledDate: date }: JobRun): Promise<void> => {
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

test.each([
  ["1970-01-01", []],
  [undefined, [["warning", expect.stringContaining("HOLDFAST_SCHEDULED_DATE is empty")]]],
])("a host passes on the date %s, and warns only if the node sent none", async (date, warnings) => {
  const run = { job: "close", scheduledAt: new Date(0), scheduledDate: date } as JobRun;
  const host = { shutdown: new AbortController().signal, ttlMs: 1_000, announce: vi.fn() };
  await runCommand({ options: {} } as Launch, run, host, { capture: {} as Capture });
  const environment = vi.mocked(runClaimed).mock.lastCall?.[0].options?.env;
  expect(environment).toMatchObject({ HOLDFAST_SCHEDULED_DATE: date ?? "" });
  expect(host.announce.mock.calls).toEqual(warnings);
});
