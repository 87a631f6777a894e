/** The list of a job's runs shows each scheduled time exactly once. */
import { describe, expect, test } from "vitest";
import { JobWorld } from "../../job-world.js";

/** Reads the records one page at a time, as the seconds at which they begin and end. */
function paged(s: JobWorld): string[] {
  const seconds = (ms: number): number => (ms - s.zeroMs) / 1_000;
  const found: string[] = [];
  for (let before = 2 ** 50, more = true; more; ) {
    const page = s.do("job.runs", { limit: 1, before });
    for (const { slot, lastSlot = slot } of page.runs) {
      found.unshift(`${seconds(slot)}-${seconds(lastSlot)}`);
      before = slot;
    }
    more = page.more;
  }
  return found;
}

describe("a claim inside a range of missed times", () => {
  test("divides the range, on every page", () => {
    const s = new JobWorld({ external: true });
    s.at(85);
    s.define({ external: true, retries: 1 });
    for (const seconds of [30, 40, 70]) s.result(s.claimAt(seconds, { owner: "h" }));
    expect(s.records()).toEqual([
      "10-20 missed",
      "30 running h:running",
      "40 running h:running",
      "50-60 missed",
      "70 running h:running",
      "80 due",
    ]);
    expect(paged(s)).toEqual(["10-20", "30-30", "40-40", "50-60", "70-70", "80-80"]);
  });

  test("hides no other time after the schedule has changed", () => {
    const s = new JobWorld({ external: true });
    s.at(65);
    s.define({ external: true, cron: "0 3 * * *" });
    for (const seconds of [10, 40]) s.result(s.claimAt(seconds));
    expect(paged(s)).toEqual(["10-10", "11-39", "40-40", "41-50", "60-60"]);
  });
});

describe("a paused job", () => {
  test("shows its paused times, but writes only the first one to the log", () => {
    const s = new JobWorld();
    s.do("job.pause");
    s.at(15);
    const entries = s.logs.committed.length;
    s.at(65);
    expect(s.records()).toEqual(["10-60 paused"]);
    expect(s.logs.committed.length).toBe(entries);
    s.do("job.resume");
    expect(s.records()).toEqual(["10-60 paused"]);
    s.at(75);
    expect(s.records()).toEqual(["10-60 paused", "70 due"]);
  });

  test("shows its manual runs between the paused times", () => {
    const s = new JobWorld({ lateMs: 12_000 });
    s.do("job.pause");
    s.at(35.5);
    s.do("job.run");
    s.at(75);
    const records = ["10-30 paused", "manual missed", "40-70 paused"];
    expect(s.records()).toEqual(records);
    s.do("job.resume");
    s.at(76);
    expect(s.records()).toEqual(records);
    expect(s.code(s.claimAt(60, { asJob: true }))).toBe("SLOT_CLOSED");
  });

  test("keeps the paused times of both schedules if its schedule changes", () => {
    const s = new JobWorld();
    s.do("job.pause");
    s.at(35);
    s.define({ everyMs: 1_000 });
    s.at(42.5);
    expect(s.records()).toEqual(["10-42 paused"]);
  });
});

test("a run in progress is listed after more than 10,000 recent runs", () => {
  const s = new JobWorld({}, 1);
  const client = s.client();
  const { lease } = s.worker("a");
  const job = "frequent";
  for (let first = 0; first < 10_500; first += 500) {
    const claims = Array.from({ length: 500 }, (_, at) =>
      client.call("slot.claim", { job, slot: first + at, lease }),
    );
    const finish = ({ key }: { key: string }) =>
      client.call("slot.finish", { key, outcome: "done" });
    s.results(...s.results(...claims).map(finish));
  }
  s.result(client.call("slot.claim", { job, slot: 20_000, lease }));
  expect(s.do("job.get", { job }).lastRuns[0]).toMatchObject({ slot: 20_000, state: "running" });
});

test("a job whose floor lies in the future is reported, and none of its times becomes due", () => {
  const s = new JobWorld({}, 1, { slotsPerJob: 2 });
  const a = s.worker("a");
  for (const seconds of [1_000, 1_010, 1_020]) a.finish(s.result(s.claimAt(seconds)));
  const waiting = a.wait();
  s.at(25);
  expect(waiting.outcome).toBeNull();
  const { findings } = s.result(s.client().call("diagnosis.list", {}));
  expect(findings.map(({ cause }) => cause).join()).toMatch(/so many runs in the future/);
});
