/** Stopping the runs of a job, and pauses that end automatically. */
import { describe, expect, test } from "vitest";
import { JobWorld } from "../../job-world.js";

const _job = "report";
const SAID = { by: "ana", why: "wrong input" };

function running(limits = {}) {
  const s = new JobWorld({ retries: 3 }, 1, limits);
  const a = s.worker("a");
  return { s, a, run: a.claim(), last: () => s.do("job.runs").runs.at(-1) };
}

describe("a stopped run", () => {
  test("fails without a takeover when its claim is broken after the grace period", () => {
    const { s, a, run, last } = running();
    s.result(a.client.call("lease.keepalive", { leases: [a.lease] }));
    const stopped = s.do("job.stop", { ...SAID, graceMs: 2_000 });
    expect(stopped).toEqual({ stopping: [run.slot], stopped: [], cancelled: 0, graceMs: 2_000 });
    const told = { ...SAID, breaks: true, stop: true };
    expect(a.client.of("yield")).toMatchObject([{ key: run.key, ...told }]);
    expect(s.result(a.client.call("lock.check", { key: run.key })).asked).toMatchObject(told);
    expect(last()).toMatchObject({ state: "running", stopping: SAID });
    expect(s.worker("b").claim().slot).toBe(run.slot + 10_000);
    const note = "stopped by ana: wrong input";
    expect(last()).toMatchObject({ state: "failed", attempts: [{ note, stopped: true }] });
  });

  test.each([
    ["done", "10 done a:done"],
    ["failed", "10 failed a:failed"],
    ["unused", "10 failed a:failed"],
  ] as const)("is not attempted again after the outcome %s", (outcome, record) => {
    const { s, a, run } = running();
    s.do("job.stop");
    a.finish(run, outcome);
    expect(s.records()).toEqual([record]);
  });

  test("stays stopped if its claim is then broken sooner, and its note fits the limit", () => {
    const { s, run, last } = running();
    s.do("job.stop", { by: "ana", why: "\xc3\xa9".repeat(512) });
    s.result(s.client().call("lock.break", { key: run.key, force: true, by: "bob" }));
    expect(last()).toMatchObject({
      state: "failed",
      note: `stopped by ana: ${"\xc3\xa9".repeat(504)}`,
    });
  });

  test("is closed at once if it waits for a retry, and skipped if it is only due", () => {
    const { s, a, run, last } = running();
    s.result(a.client.call("slot.finish", { key: run.key, outcome: "failed", note: "no disk" }));
    expect(s.do("job.stop", SAID)).toEqual({ stopping: [], stopped: [run.slot], cancelled: 0 });
    expect(last()?.note).toBe("stopped by ana: wrong input (no disk)");
    s.at(21);
    expect(s.do("job.stop").stopped).toEqual([]);
    s.do("job.stop", { slot: run.slot + 10_000 });
    expect(s.records()).toEqual(["10 failed a:failed", "20 skipped"]);
  });

  test("needs no definition, and its claim lasts one more TTL by default", () => {
    const s = new JobWorld({}, 1);
    s.do("job.forget");
    expect(() => s.do("job.stop")).toThrow("NO_SUCH_JOB");
    const { key } = s.result(s.claimAt(0, { ttlMs: 7_000 }));
    expect(s.do("job.stop").graceMs).toBe(7_000);
    s.result(s.client().call("lock.release", { key }));
    expect(s.code(s.claimAt(0))).toBe("SLOT_CLOSED");
  });
});

test("an attempt whose claim was broken records who broke it and why", () => {
  const { s, run, last } = running();
  s.result(s.client().call("lock.break", { key: run.key, force: true, ...SAID }));
  const attempts = [{ state: "abandoned", note: "broken by ana: wrong input" }];
  expect(last()).toMatchObject({ state: "due", attempts });
});

describe("a pause with a duration", () => {
  test("ends automatically, at the time that the latest call has set", () => {
    const s = new JobWorld({}, 1);
    s.at(5);
    s.do("job.pause", { ...SAID, forMs: 10_000 });
    expect(s.do("job.pause", { forMs: 20_000 }).changed).toBe(true);
    const { paused } = s.do("job.get");
    expect(paused).toMatchObject({ ...SAID, untilMs: expect.closeTo(s.zeroMs + 25_000, -2) });
    s.at(26);
    expect(s.do("job.get").paused).toBeUndefined();
    s.at(31);
    expect(s.records()).toEqual(["10-20 paused", "30 due"]);
    s.do("job.pause", { forMs: 1_000 });
    expect(s.do("job.pause").changed).toBe(true);
    s.at(41);
    expect(s.records().at(-1)).toMatch(/40 paused/);
  });

  test("does not cover the later times if the cluster is down at its end", () => {
    const s = new JobWorld({}, 1);
    s.at(5);
    s.do("job.pause", { forMs: 20_000 });
    s.loop.shiftWall(38_000);
    s.loop.advance(3_000);
    expect(s.records()).toEqual(["10-20 paused", "30 missed", "40 due"]);
  });
});
