/** Known due times, most of them near clock changes. */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { cronTimetable } from "../../src/cron/index.js";

interface Example {
  readonly cron: string;
  readonly tz: string;
  readonly from: string;
  readonly next: readonly string[];
}

const examples: Example[] = JSON.parse(
  readFileSync(new URL("examples.json", import.meta.url), "utf8"),
);

test.each(examples)("$cron in $tz is due at the expected times", ({ cron, tz, from, next }) => {
  const timetable = cronTimetable(cron, tz);
  let previous = Date.parse(from);
  for (const [index, time] of next.map(Date.parse).entries()) {
    expect(timetable.next(previous)).toBe(time);
    expect(timetable.latest(time)).toBe(time);
    if (index > 0) expect(timetable.latest(time - 1)).toBe(previous);
    previous = time;
  }
});
