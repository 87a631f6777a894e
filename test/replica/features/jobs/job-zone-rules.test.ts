/** Jobs whose successive leaders have different rules for their time zone. */
import { afterEach, expect, test } from "vitest";
import { useZoneRules } from "../../../../src/cron/zone.js";
import { JobWorld } from "../../job-world.js";

const HOUR_MS = 3_600_000;
/** The first midnight in UTC of the virtual clock. Tests give times as hours after it. */
const MIDNIGHT_MS = Date.UTC(2023, 10, 15);

const useOffset = (hours: number): void => useZoneRules(() => () => hours * HOUR_MS);
afterEach(() => useZoneRules(() => null));

/** Starts with the offset -7, at which 09:00 is 16:00 in UTC. */
function worldOf(cron: string) {
  useOffset(-7);
  const s = new JobWorld({ cron, tz: "America/Vancouver" });
  let hour = 15;
  let leader = 1;
  const due = new Set<number>();
  return {
    s,
    until(endHour: number): void {
      for (; hour <= endHour; hour += 0.5) {
        s.loop.shiftWall(MIDNIGHT_MS + hour * HOUR_MS - s.loop.wallMs());
        s.loop.advance(3_000);
        // Without a worker, consecutive missed runs later share one record.
        for (const { slot, state } of s.do("job.runs").runs) if (state === "due") due.add(slot);
      }
    },
    electWith(offset: number): void {
      s.logs.depose();
      useOffset(offset);
      leader = (leader % 3) + 1;
      s.logs.elect(s.log(leader));
      s.loop.advance(3_000);
    },
    times: (): number[] => [...due].map(slot => (slot - MIDNIGHT_MS) / HOUR_MS),
  };
}

test.each<[string, string, number, number, number[]]>([
  ["the same rules", "0 9 * * *", -7, 16.5, [16, 40]],
  ["later times, before the repeated time", "0 9 * * *", -8, 16.5, [16, 41]],
  ["later times, hours after the repeated time", "0 9 * * *", -8, 30, [16, 41]],
  ["later times, before the first run", "0 9 * * *", -8, 15.5, [17, 41]],
  ["two repeated times", "0 9,10 * * *", -9, 17.5, [16, 17, 42, 43]],
  ["earlier times", "0 9 * * *", -6, 16.5, [16, 39]],
  ["earlier times, after the moved time", "0 9 * * *", -6, 39.5, [16, 39]],
  ["a run that moves close to the previous run", "0 9,13 * * *", -4, 16.5, [16, 17, 37, 41]],
  ["a zone that crosses the date line", "0 9 15,17 * *", 17, 16.5, [16, 40]],
])("each local time is due once with %s", (_name, cron, offset, changeHour, expected) => {
  const world = worldOf(cron);
  world.until(changeHour);
  world.electWith(offset);
  world.until(44);
  expect(world.times()).toEqual(expected);
});

test("a repeated time stays omitted after further changes of the leader", () => {
  const world = worldOf("0 9,10 * * *");
  for (const hour of [17.5, 18, 20]) {
    world.until(hour);
    world.electWith(-9);
  }
  world.until(44);
  expect(world.times()).toEqual([16, 17, 42, 43]);
});

test("a later change of the job does not make a repeated time due", () => {
  const world = worldOf("0 9 * * *");
  world.until(18);
  world.electWith(-8);
  world.s.define({ cron: "0 10 * * *", tz: "America/Vancouver" });
  world.until(44);
  expect(world.times()).toEqual([16, 42]);
});

test("a new schedule may have a time soon after the last run", () => {
  const world = worldOf("0 9 * * *");
  world.until(16.5);
  world.s.define({ cron: "0 10 * * *", tz: "America/Vancouver" });
  world.electWith(-7);
  world.until(44);
  expect(world.times()).toEqual([16, 17, 41]);
});
