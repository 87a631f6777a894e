/** During an upgrade, an earlier release may lead, and then evaluates the stored expressions. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { PEER_RELEASES } from "../../scripts/test/peer-releases.js";
import { nextTimes } from "../../src/cli/job/times.js";
import * as current from "../../src/cron/index.js";
import { variations } from "../effort.js";

async function releasedCron(commit = ""): Promise<typeof current> {
  const directory = mkdtempSync(join(tmpdir(), "holdfast-cron-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const cwd = fileURLToPath(new URL("../..", import.meta.url));
  const input = execFileSync("git", ["archive", commit, "src/cron/*.ts"], { cwd });
  execFileSync("tar", ["-xf", "-"], { cwd: directory, input });
  return import(join(directory, "src/cron/index.ts"));
}

const CLOCKS = ["0 3", "30 2", "0/30 2", "15/30 2", "0/30,5 2", "0 0/2", "30 1/1", "0/45 *"];
const DAYS = ["* * ?", "? * sun", "1/2 * ?", "1/2 * sun", "27/2 3/7 ?"];
/** Each start is a few hours before a clock change. Lord Howe Island moves by half an hour. */
const STARTS = [
  ["Europe/Berlin", "2024-03-30T22:00Z"],
  ["Europe/Berlin", "2024-10-26T22:00Z"],
  ["Australia/Lord_Howe", "2024-04-06T12:00Z"],
  ["Australia/Lord_Howe", "2024-10-05T12:00Z"],
] as const;

test.each(variations(PEER_RELEASES))(
  "$version finds the same times for a stored ? and 0/5",
  async release => {
    const released = await releasedCron(release.commit);
    for (const text of CLOCKS.flatMap(clock => DAYS.map(days => `0 ${clock} ${days}`)))
      for (const [zone, start] of STARTS) {
        const times = ({ cronTimetable }: typeof current, expression: string): number[] =>
          nextTimes(cronTimetable(expression, zone), Date.parse(start), 12);
        const stored = current.parseCron(text).text;
        expect(times(released, stored), `${text} in ${zone}`).toEqual(times(current, text));
      }
  },
);

test("0/2 in the hour follows the clock, instead of replacing a skipped time", () => {
  const timetable = current.cronTimetable("0 0 0/2 * * ?", "Europe/Berlin");
  const midnight = Date.parse("2024-03-31T00:00+01:00");
  expect(timetable.next(midnight)).toBe(Date.parse("2024-03-31T04:00+02:00"));
});
