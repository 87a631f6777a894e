/** A run that is in progress in a backup is still in progress after the restore. */
import { expect, test } from "vitest";
import { restoreEntry } from "../../../../src/server/offline/restore-entry.js";
import { JobWorld } from "../../job-world.js";

function restore(s: JobWorld): void {
  s.log(1).append(restoreEntry({ quietMs: 0, wallMs: s.loop.wallMs() }), null);
  s.loop.settle();
}

/** Worker `a` has claimed the run at 10 s, and the cluster is restored at 12 s. */
function restoredDuringRun() {
  const s = new JobWorld({ retries: 2 }, 1);
  const a = s.worker("a");
  const run = a.claim();
  s.at(12);
  restore(s);
  return { s, a, run, waiting: s.worker("b").wait() };
}

test("no second run starts beside the run of a worker that survived the restore", () => {
  const { s, a, run, waiting } = restoredDuringRun();
  s.at(25);
  expect(waiting.outcome).toBeNull();
  a.finish(run);
  expect(s.result(waiting).slot).toBe(s.zeroMs + 30_000);
  expect(s.records()).toEqual(["10 done a:done", "20 skipped", "30 running b:running"]);
});

test.each([
  ["dies", "10 abandoned a:abandoned"],
  ["failed", "10 failed a:failed"],
  ["unused", "10 missed"],
] as const)("a restored run gets no further attempt after this end: %s", (end, record) => {
  const { s, a, run, waiting } = restoredDuringRun();
  if (end === "dies") a.die();
  else a.finish(run, end);
  expect(s.result(waiting).slot).toBe(s.zeroMs + 20_000);
  expect(s.records()).toEqual([record, "20 running b:running"]);
});

test("a time that a host claimed early and gives back becomes due as usual", () => {
  const s = new JobWorld({}, 1);
  s.at(9);
  const early = s.result(s.claimAt(10, { asJob: true }));
  restore(s);
  const a = s.worker("a");
  a.finish(early, "unused");
  expect(s.records()).toEqual([]);
  expect(a.claim().slot).toBe(s.zeroMs + 10_000);
  expect(s.records()).toEqual(["10 running a:running"]);
});

test("a manual run that is given back is recorded as missed", () => {
  const s = new JobWorld({ everyMs: 3_600_000 }, 1);
  const a = s.worker("a");
  s.do("job.run");
  const run = a.claim();
  restore(s);
  a.finish(run, "unused");
  expect(s.records()).toEqual(["manual missed"]);
});
