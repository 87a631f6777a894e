/** Requests and ranges must neither lose work nor repeat work that is finished or unwanted. */
import { describe, expect, test } from "vitest";
import { restoreEntry } from "../../../../src/server/offline/restore-entry.js";
import { JobWorld } from "../../job-world.js";

const job = "report";

function restore(s: JobWorld, quietMs = 0): void {
  // The quiet time is counted from the cluster time of the last entry.
  s.result(s.client().call("kv.put", { key: "last", value: "" }));
  s.log(1).append(restoreEntry({ quietMs, wallMs: s.loop.wallMs() }), null);
  s.loop.advance(100);
}

/** The times that a range from 0 selects, in seconds, and whether it mentions a restore. */
function range(s: JobWorld): [number[], boolean] {
  const { times, restored } = s.do("job.preview", { fromMs: 0 });
  return [times.map(({ slot }) => (slot - s.zeroMs) / 1_000), restored];
}

function advice(s: JobWorld, code: string): string | undefined {
  s.loop.advance(1_500);
  const { findings } = s.result(s.client().call("diagnosis.explain", { name: job }));
  return findings.find(finding => finding.code === code)?.advice;
}

describe("after a restore", () => {
  test("a request from the quiet time wakes a waiting worker when that time ends", () => {
    const s = new JobWorld({}, 1);
    s.do("job.pause");
    s.at(25);
    restore(s, 5_000);
    const waiting = s.worker("a").wait();
    s.do("job.request", { slot: s.zeroMs + 10_000 });
    s.loop.advance(4_000);
    expect(waiting.outcome).toBeNull();
    s.loop.advance(2_000);
    expect(waiting.outcome).toMatchObject({ ok: true });
  });

  test.each(["running", "retrying"])("a run that was %s is repeated only by its slot", was => {
    const s = new JobWorld({ retries: 1 }, 1);
    const a = s.worker("a");
    const run = a.claim();
    if (was === "retrying") a.finish(run, "failed");
    restore(s);
    a.die();
    expect(range(s)).toEqual([[], true]);
    expect(advice(s, "run-failed")).toContain("may have taken place after the backup");
    s.define({ retries: 0 });
    s.do("job.request", { slot: run.slot });
    const b = s.worker("b");
    b.finish(b.claim(), "failed");
    expect(range(s)).toEqual([[10], false]);
  });

  test("a range leaves out the times that were requested", () => {
    const s = new JobWorld({}, 1);
    s.at(51);
    const a = s.worker("a");
    a.finish(a.claim());
    s.do("job.request", { fromMs: s.zeroMs + 20_000, toMs: s.zeroMs + 30_000 });
    restore(s);
    expect(range(s)).toEqual([[10, 40], true]);
  });

  test.each(["before", "after"])("a range leaves out a request that is given back %s", when => {
    const s = new JobWorld({}, 1);
    s.at(21);
    const a = s.worker("a");
    a.finish(a.claim());
    expect(range(s)).toEqual([[10], false]);
    s.do("job.request", { slot: s.zeroMs + 10_000 });
    const run = a.claim();
    if (when === "before") a.finish(run, "unused");
    restore(s);
    if (when === "after") a.finish(run, "unused");
    expect(range(s)).toEqual([[], true]);
    restore(s);
    expect(range(s)).toEqual([[], true]);
  });

  test("a run that is stopped may still have been done by the lost cluster", () => {
    const s = new JobWorld({}, 1);
    const a = s.worker("a");
    const run = a.claim();
    restore(s);
    s.do("job.stop");
    a.finish(run, "failed");
    expect(range(s)).toEqual([[], true]);
  });

  test("the times before a change that the leader had not reported yet are missed", () => {
    const s = new JobWorld({}, 1);
    s.logs.autoCommit = false;
    s.at(21);
    s.client().call("job.define", { job, everyMs: 3_600_000 });
    s.loop.settle();
    s.log(1).append(restoreEntry({ quietMs: 0, wallMs: s.loop.wallMs() }), null);
    s.logs.autoCommit = true;
    s.logs.commit();
    s.at(22);
    expect(s.records()).toEqual(["10-20 missed"]);
  });

  test("the times after the end of a timed pause are missed", () => {
    const s = new JobWorld({}, 1);
    s.do("job.pause", { forMs: s.zeroMs + 25_000 - s.loop.wallMs() });
    s.at(12);
    s.loop.shiftWall(40_000);
    restore(s);
    s.at(55);
    expect(s.records()).toEqual(["10-20 paused", "30-50 missed"]);
  });
});

test.each(["failed", "unused", "dies"] as const)(
  "a request that is cancelled during an attempt is over after this end: %s",
  end => {
    const s = new JobWorld({ retries: 5 }, 1);
    s.do("job.pause");
    s.at(15);
    s.do("job.request", { slot: s.zeroMs + 10_000 });
    const a = s.worker("a");
    const run = a.claim();
    s.do("job.stop", { requested: true });
    if (end === "dies") a.die();
    else a.finish(run, end);
    const waiting = s.worker("b").wait();
    s.loop.advance(3_000);
    expect(waiting.outcome).toBeNull();
  },
);

test("a range leaves out the runs that an operator has stopped", () => {
  const s = new JobWorld({}, 1);
  const a = s.worker("a");
  const run = a.claim();
  s.do("job.stop");
  a.finish(run, "failed");
  s.at(21);
  s.do("job.stop", { slot: s.zeroMs + 20_000 });
  a.finish(a.claim(), "failed");
  expect(range(s)).toEqual([[30], false]);
  expect(s.do("job.request", { slot: run.slot }).added).toBe(1);
});

test("the advice for a long run stops only that run", () => {
  const s = new JobWorld({ maxRunMs: 1_000 }, 1);
  s.worker("a").claim();
  s.loop.shiftWall(1_000);
  s.loop.advance(302_000);
  expect(advice(s, "run-long")).toMatch(/job stop report --at \d{4}-/);
});

test("an unused claim on a time inside a gap leaves the gap as it was", () => {
  const s = new JobWorld({ lateMs: 1_000 }, 1);
  s.at(45);
  const { key } = s.result(s.claimAt(30, { asJob: true, retry: true }));
  s.result(s.client().call("slot.finish", { key, outcome: "unused" }));
  s.at(55);
  expect(s.records()).toEqual(["10-50 missed"]);
});
