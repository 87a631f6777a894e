/** The tick of a given time, in UTC and with clock changes. */
import { describe, expect, test } from "vitest";
import { tickAt, zoneNamed } from "../../clients/typescript/core/lock/ticks.js";

const at = (text: string): number => Date.parse(text);
const HOUR = 3_600_000;
const DAY = 24 * HOUR;

describe("the tick of a given time", () => {
  test.each([
    ["2026-03-01T12:00:00.000Z", 300_000, "2026-03-01T12:00:00.000Z"],
    ["2026-03-01T12:04:59.999Z", 300_000, "2026-03-01T12:00:00.000Z"],
    ["2026-03-01T12:05:00.000Z", 300_000, "2026-03-01T12:05:00.000Z"],
    ["2026-03-01T23:59:59.999Z", 86_400_000, "2026-03-01T00:00:00.000Z"],
    ["2026-03-01T12:00:00.750Z", 500, "2026-03-01T12:00:00.500Z"],
  ])("%s, every %i ms, began at %s", (now, everyMs, tick) =>
    expect(tickAt(at(now), everyMs)).toBe(at(tick)),
  );
});

/**
 * The ticks of a crontab line "30 0 * * *", as `cron` runs it, for `days` days beginning at `from`.
 */
function ticksOf(zone: string, from: string, days: number): Set<number> {
  const clock = new Intl.DateTimeFormat("en-GB", { timeZone: zone, timeStyle: "short" });
  const ticks = new Set<number>();
  for (let ms = at(from); ms < at(from) + days * DAY; ms += 30 * 60_000)
    if (clock.format(ms) === "00:30") ticks.add(tickAt(ms, DAY, zone));
  return ticks;
}

describe("in a time zone", () => {
  test.each([
    ["Europe/London", 50],
    ["Europe/Berlin", 50],
    ["Asia/Kolkata", 50],
    ["UTC", 50],
    // In spring its clocks go from 0:00 to 1:00; in autumn they show 0:30 twice.
    ["America/Havana", 49],
  ])("a daily job has a run on each day, also when clocks change: %s", (zone, runs) => {
    expect(ticksOf(zone, "2026-03-01T12:00:00Z", 50).size).toBe(runs);
    expect(ticksOf(zone, "2026-10-10T12:00:00Z", 50).size).toBe(50);
  });

  test("a day has one tick, however long it is", () => {
    const hours = Array.from({ length: 23 }, (_, hour) => at("2026-03-29T00:00:00Z") + hour * HOUR);
    const ticks = new Set(hours.map(ms => tickAt(ms, DAY, "Europe/London")));
    expect([...ticks]).toEqual([at("2026-03-29T00:00:00Z")]);
    expect(tickAt(at("2026-03-29T23:00:00Z"), DAY, "Europe/London")).toBe(
      at("2026-03-29T23:00:00Z"),
    );
  });

  test("an hour that occurs twice has two hourly ticks", () => {
    const ticks = ["2026-10-25T00:30:00Z", "2026-10-25T01:30:00Z"].map(text =>
      tickAt(at(text), HOUR, "Europe/London"),
    );
    expect(ticks).toEqual([at("2026-10-25T00:00:00Z"), at("2026-10-25T01:00:00Z")]);
  });

  test("a zone is given by its name, or as this machine's", () => {
    expect(zoneNamed("europe/london")).toBe("Europe/London");
    expect(zoneNamed("local")).toBe(Intl.DateTimeFormat().resolvedOptions().timeZone);
    expect(zoneNamed("Mars/Olympus")).toBeNull();
  });
});
