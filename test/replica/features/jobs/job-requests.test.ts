/** Running past times of a job again. */
import { describe, expect, test } from "vitest";
import { restoreEntry } from "../../../../src/server/offline/restore-entry.js";
import { JobWorld } from "../../job-world.js";

const job = "report";

/** A job whose times 10 to 40 were missed, and whose time 50 is done. It is now second 51. */
function afterMissedTimes(settings = {}, nodes = 1, limits = {}) {
  const s = new JobWorld(settings, nodes, limits);
  s.at(51);
  const a = s.worker("a");
  a.finish(a.claim());
  const time = (seconds: number): number => s.zeroMs + seconds * 1_000;
  const request = (seconds: number) => s.client().call("job.request", { job, slot: time(seconds) });
  return { s, a, time, request };
}

describe("a requested time", () => {
  test("keeps its record until it is claimed, and then divides its range", () => {
    const { s, a, time, request } = afterMissedTimes();
    expect(s.result(request(20))).toEqual({ added: 1, pending: 1 });
    expect(s.result(request(20))).toEqual({ added: 0, pending: 1 });
    expect(s.do("job.get")).toMatchObject({
      requests: { pending: 1, firstSlot: time(20) },
      lastRuns: [{ state: "done" }, { state: "missed", lastSlot: time(40), requested: 1 }],
    });
    const run = a.claim();
    expect(run).toMatchObject({ slot: time(20), attempt: 1 });
    expect(s.code(request(20))).toBe("SLOT_TAKEN");
    a.finish(run);
    expect(s.code(request(20))).toBe("SLOT_CLOSED");
    s.define({ everyMs: 7_000 });
    expect(s.records()).toEqual(["10 missed", "20 done a:done", "30-40 missed", "50 done a:done"]);
    expect(s.do("job.get").requests).toBeUndefined();
  });

  test("adds attempts to its record, with retries of its own, even during a pause", () => {
    const s = new JobWorld({ retries: 1, lateMs: 1_000 }, 1);
    const a = s.worker("a");
    a.finish(a.claim(), "failed");
    a.finish(a.claim(), "failed");
    s.do("job.pause");
    s.do("job.request", { slot: s.zeroMs + 10_000 });
    const third = a.claim();
    a.finish(third, "failed");
    expect(s.records()).toEqual(["10 retrying a:failed a:failed a:failed"]);
    const fourth = a.claim();
    expect(fourth).toMatchObject({ slot: third.slot, attempt: 4 });
    a.finish(fourth, "failed");
    const [record] = s.do("job.runs").runs;
    expect(record?.state).toBe("failed");
    expect(record?.attempts.map(one => one.requested === true)).toEqual([false, false, true, true]);
    expect(s.do("job.get").totals?.failed).toBe(2);
  });

  test("gets its former record back if the claim is not used", () => {
    const s = new JobWorld({}, 1);
    const a = s.worker("a");
    a.finish(a.claim(), "failed");
    s.do("job.request", { fromMs: 0 });
    a.finish(a.claim(), "unused");
    expect(s.do("job.runs").runs).toMatchObject([{ state: "failed", requested: 1 }]);
    expect(s.do("job.stop", { requested: true })).toMatchObject({ cancelled: 1 });
    expect(s.records()).toEqual(["10 failed a:failed"]);
    expect(s.do("job.get").totals?.failed).toBe(1);
  });

  test("can lie in a pause that has not ended", () => {
    const s = new JobWorld({}, 1);
    s.do("job.pause");
    s.at(45);
    s.do("job.request", { slot: s.zeroMs + 30_000 });
    const a = s.worker("a");
    a.finish(a.claim());
    expect(s.records()).toEqual(["10-20 paused", "30 done a:done", "40 paused"]);
    s.do("job.resume");
    s.at(51);
    expect(s.records()).toEqual(["10-20 paused", "30 done a:done", "40 paused", "50 due"]);
  });

  test("makes a scheduled run wait, and suspends its limit for starting late", () => {
    const { s, a, time } = afterMissedTimes({ lateMs: 2_000 });
    s.do("job.request", { slots: [time(20), time(10)] });
    const first = a.claim();
    s.at(67);
    a.finish(first);
    s.at(68);
    const scheduled = a.claim();
    a.finish(scheduled);
    expect([first, scheduled, a.claim()].map(run => run.slot)).toEqual([10, 60, 20].map(time));
  });

  test("runs beside scheduled runs, but not beside other requests, if overlaps are allowed", () => {
    const { s, a, time } = afterMissedTimes({ overlap: "allow" });
    s.do("job.request", { fromMs: 0 });
    expect([a.claim().slot, a.claim().slot]).toEqual([time(10), time(60)]);
  });

  test("does not take the record of a later time when the schedule has changed since", () => {
    const s = new JobWorld({ lateMs: 1_000 }, 1);
    s.at(22.5);
    s.do("job.request", { slot: s.zeroMs + 20_000 });
    s.define({ everyMs: 5_000, lateMs: 1_000 });
    s.at(32);
    const a = s.worker("a");
    a.finish(a.claim());
    expect(s.records()).toEqual(["10 missed", "20 done a:done", "25-30 missed"]);
  });

  test("is dropped if another client claims it, and keeps one record", () => {
    const { s, a, time, request } = afterMissedTimes();
    s.result(request(20));
    a.finish(s.result(s.claimAt(20, { asJob: true, retry: true, owner: "b" })));
    expect(a.claim().slot).toBe(time(60));
    expect(s.records().slice(0, 3)).toEqual(["10 missed", "20 done b:done", "30-40 missed"]);
  });

  test("runs, with its retries, after its record has been dropped", () => {
    const { s, a, time, request } = afterMissedTimes({ retries: 1 }, 1, { slotsPerJob: 1 });
    s.do("job.request", { slots: [time(20), time(30)] });
    s.at(61);
    const slots = (["done", "failed", "done", "done", "done"] as const).map(outcome => {
      const run = a.claim();
      a.finish(run, outcome);
      return run.slot;
    });
    expect(slots).toEqual([60, 20, 20, 30, 70].map(time));
    expect(s.records().slice(0, 2)).toEqual(["20 done a:failed a:done", "30 done a:done"]);
    expect([s.code(request(20)), s.code(request(40))]).toEqual(["SLOT_CLOSED", "SLOT_CLOSED"]);
  });

  test("is not cancelled by a stop of the run in progress", () => {
    const { s, a, time } = afterMissedTimes();
    s.do("job.request", { fromMs: 0 });
    const run = a.claim();
    expect(s.do("job.stop")).toMatchObject({ stopping: [time(10)], cancelled: 0 });
    a.finish(run, "failed");
    expect(a.claim().slot).toBe(time(20));
  });
});

describe("a backfill", () => {
  /** Performs runs of these durations, and returns the records of the times that did not run. */
  function lostTimes(settings: object, durationsMs: readonly number[]): string[] {
    const { s, a } = afterMissedTimes(settings);
    s.at(58);
    s.do("job.request", { fromMs: 0 });
    for (const ms of durationsMs) {
      const run = a.claim();
      s.loop.advance(ms);
      a.finish(run);
    }
    return s.records().filter(record => /skipped|missed/.test(record));
  }

  test.each([
    [{}, 7_500],
    [{}, 9_000],
    [{ lateMs: 2_000 }, 7_500],
    [{ lateMs: 2_000, overlap: "wait" }, 7_500],
  ])("costs no scheduled run with %o and runs of %i ms", (settings, ms) => {
    expect(lostTimes(settings, Array(45).fill(ms))).toEqual([]);
  });

  test("does not save a time that a long run would have blocked anyway", () => {
    expect(lostTimes({}, [5_000, 11_000, 1, 1, 1, 1])).toEqual(["70 skipped"]);
  });

  test.each(["is stopped", "dies"])("starts no late run after a hung run that %s", end => {
    const { s, a, time, request } = afterMissedTimes({ lateMs: 2_000 });
    s.result(request(20));
    const requested = a.claim();
    s.at(61);
    a.finish(requested);
    const hung = a.claim();
    s.at(97);
    if (end === "dies") a.die();
    else {
      s.do("job.stop");
      a.finish(hung, "failed");
    }
    expect(s.worker("b").claim().slot).not.toBe(time(90));
    expect(s.records()).toContainEqual(expect.stringMatching(/90 skipped/));
  });

  test("no longer makes runs wait once the job has caught up", () => {
    const { s, a, request } = afterMissedTimes();
    s.result(request(20));
    for (const end of [65, 71, 72]) {
      const run = a.claim();
      s.at(end);
      a.finish(run);
    }
    a.claim();
    s.at(91);
    expect(s.records().slice(-3)).toEqual(["70 done a:done", "80 running a:running", "90 skipped"]);
  });
});

test("a time without a usable record is rejected with the nearest times that can run again", () => {
  const { s, time, request } = afterMissedTimes();
  const failureOf = (seconds: number) => {
    const asked = request(seconds);
    s.code(asked);
    return asked.outcome?.ok === false ? asked.outcome.failure : null;
  };
  expect(failureOf(25)).toMatchObject({
    message: expect.stringMatching(/:\d5Z is not a scheduled time.*are \S+0Z and \S+0Z$/),
    details: { nearest: [time(20), time(30)] },
  });
  expect(failureOf(60)).toMatchObject({ details: { nearest: [time(40)] } });
  expect(s.code(s.client().call("job.request", { job, slots: [time(20), 5] }))).toBe(
    "INVALID_PARAMETER",
  );
  expect(s.do("job.request", { slots: [time(20), time(50)] })).toEqual({ added: 1, pending: 1 });
  s.define({ everyMs: 5_000 });
  expect(failureOf(30)?.message).toContain("precedes the job's current schedule");
  expect(s.do("job.preview", { fromMs: 0 })).toMatchObject({ times: [], olderSchedule: true });
});

test("a range is requested up to the limit, and a resent request gets its stored response", () => {
  const s = new JobWorld({ everyMs: 1_000 }, 1);
  s.loop.shiftWall(2_000_000);
  s.loop.advance(5_000);
  const preview = s.do("job.preview", { fromMs: 0 });
  expect([preview.times.length, preview.more]).toEqual([1_000, true]);
  const send = () =>
    s.result(s.caller().call("job.request", { job, fromMs: 0 }, { idempotencyKey: "k" }));
  expect(send()).toEqual({ added: 1_000, pending: 1_000, more: true });
  expect(send()).toEqual({ added: 1_000, pending: 1_000, more: true });
  const slot = (preview.times.at(-1)?.slot ?? 0) + 1_000;
  expect(() => s.do("job.request", { slot })).toThrow("at most 1000 times");
});

test("a restore cancels the requests, and a range leaves out the times that it has lost", () => {
  const { s, time } = afterMissedTimes();
  s.do("job.request", { fromMs: 0, toMs: time(20) });
  s.loop.shiftWall(30_000);
  s.log(1).append(restoreEntry({ quietMs: 1_000, wallMs: s.loop.wallMs() }), null);
  s.loop.advance(3_000);
  expect(s.do("job.get").requests).toBeUndefined();
  const { times, restored } = s.do("job.preview", { fromMs: time(30) });
  expect([times.map(({ slot }) => slot), restored]).toEqual([[time(30), time(40)], true]);
  expect(s.do("job.request", { slot: time(70) }).added).toBe(1);
});

test("forgetting the runs or making the job external cancels the requests", () => {
  const { s, request } = afterMissedTimes();
  s.result(request(20));
  s.define({ external: true });
  expect(s.do("job.get").requests).toBeUndefined();
  expect(() => s.result(request(20))).toThrow("another scheduler");
  s.define();
  s.result(request(20));
  s.result(s.client().call("slot.forget", { job }));
  expect(s.do("job.get").requests).toBeUndefined();
});
