/** The parsers of zone files and POSIX rules. */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { expect, test } from "vitest";
import { comingYear, type ZoneRules } from "../../src/cron/index.js";
import { ZoneDirectory } from "../../src/zoneinfo/index.js";
import { parsePosixRules } from "../../src/zoneinfo/posix.js";
import { parseZoneFile } from "../../src/zoneinfo/tzif.js";
import { HOUR_MS, zoneFile } from "./zone-file.js";

const system = ZoneDirectory.ofSystem({});
const hasGnuDate = process.platform === "linux" && existsSync(`${system.path}/Asia/Gaza`);

test
  .runIf(hasGnuDate)
  .each([
    ...["Europe/Dublin", "Africa/Casablanca", "America/Nuuk", "Asia/Gaza", "Australia/Lord_Howe"],
    ...["<+0545>-5:45", "NZST-12NZDT,M9.5.0,M4.1.0/3", "<-02>2<-01>,M3.5.0/-1,M10.5.0/0"],
    ...["AAA3BBB1:30,J60/26,J300/1:02:03", "AAA-3BBB,59,300"],
  ])("the offsets for TZ=%s are those that date shows", TZ => {
  const rules = (parsePosixRules(TZ) ?? system.rules(TZ)) as ZoneRules;
  // Files list their changes until 2037 at most, and describe later years by rules.
  const times = [1996, 2027, 2028, 2050]
    .flatMap(year => comingYear(rules, Date.UTC(year, 0)).spans)
    .flatMap(({ fromMs }) => [fromMs - 1_000, fromMs, fromMs + 2_000 * HOUR_MS]);
  const input = times.map(ms => `@${ms / 1_000}`).join("\n");
  const env = { PATH: process.env.PATH, TZ };
  const shown = execFileSync("date", ["-f", "-", "+%FT%T"], { input, env, encoding: "utf8" });
  expect(times.map(ms => new Date(ms + rules(ms)).toISOString().slice(0, 19))).toEqual(
    shown.trim().split("\n"),
  );
});

test("summer time that lasts all year has no gap at the turn of the year", () => {
  const rules = parsePosixRules("EST5EDT,0/0,J365/25") as ZoneRules;
  for (let hour = -30; hour < 30; hour++)
    expect(rules(Date.UTC(2027, 0, 1, hour))).toBe(-4 * HOUR_MS);
});

const CHANGE_MS = Date.UTC(2027, 2, 1);
const SPANS = [
  { fromMs: 0, offsetMs: HOUR_MS },
  { fromMs: CHANGE_MS, offsetMs: 2 * HOUR_MS },
];

test("leap seconds in a file do not move its clock changes", () => {
  const rules = parseZoneFile(zoneFile(SPANS, "", 27));
  expect([rules?.(CHANGE_MS - 1), rules?.(CHANGE_MS)]).toEqual([HOUR_MS, 2 * HOUR_MS]);
});

test("a file is rejected if it is cut short, out of order, or has invalid rules", () => {
  const file = zoneFile(SPANS, "EET-2");
  expect(parseZoneFile(file)).not.toBeNull();
  for (let length = 0; length < file.length; length++)
    expect(parseZoneFile(file.subarray(0, length))).toBeNull();
  expect(parseZoneFile(zoneFile(SPANS.toReversed(), "EET-2"))).toBeNull();
  expect(parseZoneFile(zoneFile(SPANS, "EET"))).toBeNull();
});
