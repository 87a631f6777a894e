/** Findings about jobs whose schedule the cluster does not know. */
import { expect, test } from "vitest";
import type { Moment } from "../../../src/replica/diagnosis/findings/finding.js";
import { jobFindings } from "../../../src/replica/diagnosis/jobs/job-findings.js";
import type { SlotRun } from "../../../src/state/index.js";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const MONDAY = Date.UTC(2026, 0, 5);
const bytes = { utf8Decode: (text: string) => text } as Moment["bytes"];

/** A run whose slot is `atMs` after Monday's midnight, and which starts `offsetMs` later. */
function run(atMs: number, offsetMs = 0, more: Partial<SlotRun> = {}): SlotRun {
  const slot = MONDAY + atMs;
  const times = { heldMs: 10_000, endedWallMs: slot + offsetMs + 10_000 };
  return {
    slot,
    state: "done",
    note: "",
    progress: "",
    token: 1,
    owner: "web1",
    ...times,
    ...more,
  };
}
const ticks = (count: number, everyMs: number, has = (_atMs: number) => true): number[] =>
  Array.from({ length: count }, (_, i) => i * everyMs).filter(has);
const runs = (times: readonly number[], offsetMs = 0): SlotRun[] =>
  times.map(atMs => run(atMs, offsetMs));
const running = (atMs: number, heldMs: number) => run(atMs, 0, { state: "running", heldMs });

const isOfficeHour = (ms: number): boolean => ms % DAY >= 9 * HOUR && ms % DAY <= 17 * HOUR;
const isWeekday = (ms: number): boolean => ms % (7 * DAY) < 5 * DAY;
const daily = runs(ticks(6, DAY), 22 * HOUR);
const office = runs(ticks(72, HOUR, isOfficeHour));
const often = runs(ticks(12, 5 * MINUTE));
const weekdays = runs(ticks(14, DAY, isWeekday), 3 * HOUR);
const failed = run(HOUR, 0, { state: "failed" });

test.each<[string, readonly SlotRun[], number, readonly string[]]>([
  ["a job for 22:00, at 20:20", daily, 6 * DAY + 20 * HOUR + 20 * MINUTE, []],
  ["a job for half past, at 20 past", runs(ticks(6, HOUR), HOUR / 2), 6 * HOUR + 20 * MINUTE, []],
  ["a job for office hours, in the evening", office, 2 * DAY + 20 * HOUR, []],
  ["a job for weekdays, on Sunday night", weekdays, 13 * DAY + 23 * HOUR, []],
  ["a job with too few runs to guess", runs(ticks(3, HOUR)), DAY, []],
  ["a quick job that takes two minutes", [...often, running(HOUR, 2 * MINUTE)], 62 * MINUTE, []],
  ["a job that has recovered", [...often, failed, run(65 * MINUTE)], 66 * MINUTE, []],
  ["a job for 22:00 that did not run", daily, 7 * DAY + 5 * HOUR, ["run-late"]],
  ["a job for office hours that missed a morning", office, 3 * DAY + 14 * HOUR, ["run-late"]],
  ["a frequent job that stopped 20 minutes ago", often, 75 * MINUTE, ["run-late"]],
  ["a frequent job that stopped three days ago", often, 3 * DAY, ["run-late"]],
  ["a run that hangs", [...often, running(HOUR, 30 * MINUTE)], 90 * MINUTE, ["run-long"]],
  [
    "a run that hangs while later runs succeed",
    [...often, running(HOUR, 6 * MINUTE), run(65 * MINUTE)],
    66 * MINUTE,
    ["run-long"],
  ],
  ["a failed run", [...often, failed], 61 * MINUTE, ["run-failed"]],
])("%s", (_situation, oldestFirst, atMs, codes) => {
  const moment = { bytes, nowMs: atMs, wallMs: MONDAY + atMs, isQuiet: false } as Moment;
  const found = jobFindings(moment, "job", limit => oldestFirst.toReversed().slice(0, limit));
  expect(found.map(({ code, severity }) => [code, severity])).toEqual(
    codes.map(code => [code, "warning"]),
  );
});
