/** Jobs across leader changes, outages, restores and wrong clocks. */
import { describe, expect, test } from "vitest";
import { restoreEntry } from "../../../../src/server/offline/restore-entry.js";
import { JobWorld } from "../../job-world.js";

const YEAR_MS = 365 * 86_400_000;

test("after an outage, the last time runs and the earlier ones are recorded as missed", () => {
  const s = new JobWorld();
  s.logs.depose();
  s.at(45);
  s.logs.elect(s.log(2));
  s.at(46);
  expect(s.records()).toEqual(["10-30 missed", "40 due"]);
});

test("a year without a leader costs a few log entries", () => {
  const s = new JobWorld();
  s.logs.depose();
  s.loop.shiftWall(YEAR_MS);
  s.logs.elect(s.log(2));
  s.loop.advance(1_000);
  const year = YEAR_MS / 1000;
  expect(s.records()).toEqual([`10-${year - 10} missed`, `${year} due`]);
  expect(s.commandsCommitted().flat().length).toBeLessThan(10);
});

test("a time that passed before the schedule changed is not lost", () => {
  const s = new JobWorld();
  s.logs.depose();
  s.at(15);
  // The new leader cannot compare clocks at once, so the new definition is applied first.
  s.logs.askFate = () => "lose";
  s.logs.elect(s.log(1));
  s.define({ cron: "0 3 * * *" });
  s.logs.askFate = () => "deliver";
  s.at(18);
  expect(s.records()).toEqual(["10 due"]);
});

test("a leader whose clock disagrees with the majority makes nothing due, and hands over", () => {
  const s = new JobWorld();
  s.log(1).onTransfer = to => {
    s.loop.defer(() => s.logs.elect(s.log(to ?? 0)));
    return null;
  };
  s.at(5);
  s.wallAheadMs[0] = 600_000;
  s.at(15);
  expect(s.log(1).leadership().serving).toBe(false);
  expect(s.records()).toEqual(["10 due"]);
});

test("a leader that only one member contradicts makes nothing due early", () => {
  const s = new JobWorld();
  s.logs.askFate = (_from, to) => (to === s.log(3) ? "lose" : "deliver");
  s.wallAheadMs[0] = 3_000_000;
  s.at(12);
  s.wallAheadMs[0] = 0;
  s.at(22);
  expect(s.records()).toEqual(["10 missed", "20 due"]);
});

describe("while a single node doubts a jump of its clock", () => {
  const JUMP_MS = 8 * 3_600_000;

  test("no run starts that is too late by the new time", () => {
    const s = new JobWorld({ lateMs: 5_000 }, 1);
    s.at(11);
    s.wallAheadMs[0] = JUMP_MS;
    const wait = s.worker("a").wait({ request: { client: "0123456789abcdef", number: 1, low: 1 } });
    s.at(21);
    expect(s.records()).toEqual(["10-20 missed"]);
    s.wallAheadMs[0] = 0;
    expect(s.result(wait).slot).toBe(s.zeroMs + 30_000);
  });

  test("a claim with lateMs must be in time by the new time too", () => {
    const s = new JobWorld({}, 1);
    s.at(11);
    s.wallAheadMs[0] = JUMP_MS;
    expect(s.code(s.claimAt(10, { lateMs: 5_000 }))).toBe("SLOT_LATE");
    expect(s.code(s.claimAt(10 + JUMP_MS / 1_000, { lateMs: 5_000 }))).toBe("ok");
  });

  test.each([
    [{}, JUMP_MS],
    [{ lateMs: 2 * JUMP_MS }, JUMP_MS],
    [{ lateMs: 5_000 }, -JUMP_MS],
  ])("a run with %o starts after a jump of %i ms", (settings, jumpMs) => {
    const s = new JobWorld(settings, 1);
    s.wallAheadMs[0] = jumpMs;
    expect(s.worker("a").claim().slot).toBe(s.zeroMs + 10_000);
  });

  test.each(["queue.push", "kv.txn"])("%s accepts a time by either clock", operation => {
    const s = new JobWorld({}, 1);
    s.wallAheadMs[0] = JUMP_MS;
    const aheadMs = { past: JUMP_MS - 1_000, new: JUMP_MS + 2_000, old: 4_000, far: JUMP_MS / 2 };
    const items = Object.entries({ ...aheadMs, farther: JUMP_MS + 900_000 }).map(([value, ms]) => ({
      value,
      atMs: Math.floor(s.loop.wallMs()) + ms,
    }));
    const push = { name: "q", items };
    const context = { request: { client: "0123456789abcdef", number: 1, low: 1 } };
    const send = () =>
      operation === "kv.txn"
        ? s.code(s.client().call("kv.txn", { success: [{ push }] }, context))
        : s.code(s.client().call("queue.push", push, context));
    const readyAfter = (ms: number): unknown[] => {
      s.loop.advance(ms);
      const { items } = s.result(s.client().call("queue.items", { name: "q" }));
      return items.filter(({ state }) => state === "ready").map(({ value }) => value);
    };
    expect(send()).toBe("ok");
    expect(readyAfter(1_500)).toEqual(["past"]);
    expect(readyAfter(1_000)).toEqual(["past", "new"]);
    s.wallAheadMs[0] = 0;
    expect(send()).toBe("ok");
    expect(readyAfter(1_000_000)).toEqual(["past", "new", "old"]);
  });

  test("a manual run starts", () => {
    const s = new JobWorld({ lateMs: 5_000 }, 1);
    s.wallAheadMs[0] = JUMP_MS;
    const { slot } = s.do("job.run");
    expect(s.worker("a").claim().slot).toBe(slot);
  });
});

test("a job whose times are recorded far ahead is reported", () => {
  const s = new JobWorld();
  s.worker("a").wait();
  s.loop.shiftWall(YEAR_MS);
  s.loop.advance(2_000);
  s.loop.shiftWall(-YEAR_MS);
  const { findings } = s.result(s.client().call("diagnosis.list", {}));
  expect(findings.map(({ cause }) => cause).join()).toMatch(/already recorded up to/);
});

test("a single node ignores a jump of its clock that does not last", () => {
  const s = new JobWorld({}, 1);
  s.wallAheadMs[0] = YEAR_MS;
  s.at(25);
  s.wallAheadMs[0] = 0;
  s.at(35);
  expect(s.records()).toEqual(["10-20 missed", "30 due"]);
});

test("a single node believes a jump after ten minutes", () => {
  const s = new JobWorld({}, 1);
  s.wallAheadMs[0] = 7_200_000;
  s.at(595);
  expect(s.records().at(-1)).toBe("590 due");
  s.at(615);
  expect(s.records()).toEqual(["10-7800 missed", "7810 due"]);
});

test("no run is repeated when the clock goes back", () => {
  const s = new JobWorld({}, 1);
  const a = s.worker("a");
  a.finish(a.claim());
  s.loop.shiftWall(-15_000);
  expect(a.claim().slot).toBe(s.zeroMs + 20_000);
});

test("times before a restore are recorded as missed, because they may have run", () => {
  const s = new JobWorld({}, 1);
  s.at(15);
  s.loop.shiftWall(30_000);
  s.log(1).append(restoreEntry({ quietMs: 13_000, wallMs: s.loop.wallMs() }), null);
  s.loop.settle();
  const wait = s.worker("a").wait();
  s.at(52);
  expect(wait.outcome).toBeNull();
  expect(s.result(wait).slot).toBe(s.zeroMs + 50_000);
  expect(s.records()).toEqual(["10-40 missed", "50 running a:running"]);
});

test("a member that installs a snapshot continues the job as leader", () => {
  const s = new JobWorld({ retries: 1 });
  s.logs.isolate(s.log(3));
  s.at(25);
  const a = s.worker("a");
  a.finish(a.claim(), "failed");
  s.log(1).host.snapshotWanted();
  s.loop.advance(500);
  s.log(3).jump(s.log(1));
  s.logs.rejoin(s.log(3));
  s.loop.settle();
  expect(s.replicas[2]?.hash()).toEqual(s.replicas[0]?.hash());
  s.logs.elect(s.log(3));
  expect(s.worker("b", 3).claim()).toMatchObject({ slot: s.zeroMs + 20_000, attempt: 2 });
});

test("a nightly job runs once a day for a year, while workers and leaders are killed", () => {
  const s = new JobWorld({ cron: "30 2 * * *", tz: "Europe/Berlin" });
  const dayOf = new Intl.DateTimeFormat("sv", { timeZone: "Europe/Berlin" });
  const days: string[] = [];
  let worker = s.worker("w");
  for (let day = 0; day < 366; day++) {
    s.loop.shiftWall((s.do("job.get").nextRunAtMs ?? 0) - s.loop.wallMs() - 10);
    if (day % 5 === 0) s.logs.elect(s.log(1 + (day % 3)));
    let run = worker.claim();
    if (day % 7 === 0) {
      worker.die();
      worker = s.worker("w", 1 + (day % 3));
      run = worker.claim();
    }
    worker.finish(run);
    days.push(dayOf.format(run.slot));
  }
  expect([days[0], days.at(-1), new Set(days).size]).toEqual(["2023-11-15", "2024-11-14", 366]);
  expect(s.records().map(record => record.replace(/^\d+ /, ""))).toEqual(
    days.map((_, day) => (day % 7 === 0 ? "done w:abandoned w:done" : "done w:done")),
  );
});
