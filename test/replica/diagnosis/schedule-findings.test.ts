/** Findings about jobs whose schedule is stored in the cluster. */
import { expect, test } from "vitest";
import type { Moment } from "../../../src/replica/diagnosis/findings/finding.js";
import { notDue } from "../../../src/replica/diagnosis/jobs/schedule-findings.js";
import type { Job } from "../../../src/state/index.js";
import { EVERY_MS, job, Story } from "./job-story.js";
import { HOUR, MINUTE } from "./situation.js";

const external = (s: Story): number => s.define({ external: true }).untilDue();
const BERLIN = { tz: "Europe/Berlin", external: true };

/** Plays three runs that outlast the next time, each followed by this many quick runs. */
function skipping(s: Story, quickRuns: number): Story {
  s.define({ everyMs: MINUTE });
  for (let round = 0; round < 3; round++) {
    const key = s.start();
    s.untilDue();
    s.finish(key);
    for (let n = 0; n < quickRuns; n++) s.run("done");
  }
  return s;
}

test.each<[string, (s: Story) => unknown, readonly string[], RegExp]>([
  ["a healthy job", s => s.define().run("done"), [], /succeeded on web1.*next run.*1 worker/],
  ["a deployment's short gap", s => s.define().pass(MINUTE), [], /0 workers/],
  [
    "a job without a worker",
    s => [s.do("job.define", { job, cron: "0 0 29 2 *" }), s.pass(5 * MINUTE)],
    ["no-worker"],
    /no worker for at least/,
  ],
  [
    "a job that has lacked a worker for two runs",
    s => s.define().pass(25 * MINUTE),
    ["no-worker", "run-missed"],
    /is waiting/,
  ],
  ["a failed run", s => s.define().run("failed"), ["run-failed"], /failed on web1/],
  [
    "a failure, while the next run lasts",
    s => s.define().run("failed").start(),
    ["run-failed"],
    /failed/,
  ],
  ["a job that has recovered", s => s.define().run("failed").run("done"), [], /succeeded/],
  [
    "a run that will be retried",
    s => s.define({ retries: 1 }).run("failed"),
    [],
    /retried|another attempt/,
  ],
  [
    "a failed job that is paused",
    s => s.define().run("failed").do("job.pause", { job, by: "ann", why: "repair" }),
    [],
    /paused by ann .* "repair"/,
  ],
  [
    "a failed job that is forgotten",
    s => s.define().run("failed").do("job.forget", { job }),
    [],
    /No lock|claimed again/,
  ],
  [
    "an abandoned run",
    s => [s.define({ onAbandon: "close" }).start(), s.kill()],
    ["run-failed"],
    /was abandoned on web1/,
  ],
  [
    "a killed run of a job without a definition",
    s => [s.do("slot.finish", { key: s.claim(1), outcome: "done" }), s.claim(2), s.kill()],
    ["run-failed"],
    /was abandoned on web1/,
  ],
  [
    "one skipped run",
    s => [s.define({ maxRunMs: HOUR }).start(), s.untilDue()],
    [],
    /in progress.*was skipped/,
  ],
  [
    "two skipped runs",
    s => [s.define({ maxRunMs: HOUR }).start(), s.untilDue(), s.untilDue()],
    ["run-skipped"],
    /were skipped. An earlier run/,
  ],
  [
    "a job that skips every second run",
    s => skipping(s, 0),
    ["run-skipped"],
    /more than a quarter/i,
  ],
  ["a job that skips every fifth run", s => skipping(s, 3), [], /succeeded/],
  [
    "a job that has stopped skipping with a new definition",
    s => skipping(s, 0).define({ overlap: "allow" }),
    [],
    /next run/,
  ],
  [
    "a first run that outlasts its interval",
    s => [s.define().start(), s.untilDue()],
    ["run-long"],
    /outlasted the interval/,
  ],
  [
    "a first run that outlasts its interval and may overlap",
    s => [s.define({ overlap: "allow" }).start(), s.untilDue()],
    [],
    /in progress/,
  ],
  [
    "an unusually long run within its maxRun",
    s => [
      s.define({ maxRunMs: HOUR }).run("done").run("done").run("done").start(),
      s.pass(6 * MINUTE),
    ],
    [],
    /in progress/,
  ],
  [
    "a run that its worker does not stop after maxRun",
    s => [s.define({ maxRunMs: MINUTE }).start(), s.pass(MINUTE + 10_000)],
    ["run-long"],
    /should have stopped/,
  ],
  [
    "a run that hangs",
    s => [s.define().run("done").run("done").run("done").start(), s.pass(6 * MINUTE)],
    ["run-long"],
    /in progress on web1/,
  ],
  [
    "a run that is as long as the slow run a day of hourly runs earlier",
    s => {
      const key = s.define().start();
      s.pass(6 * MINUTE);
      s.finish(key);
      for (let n = 0; n < 23; n++) s.run("done");
      return [s.start(), s.pass(6 * MINUTE)];
    },
    [],
    /in progress/,
  ],
  ["an external run that has just become due", external, [], /is due/],
  [
    "an external run that started",
    s => [s.claim(external(s), { asJob: true }), s.pass(6 * MINUTE)],
    [],
    /in progress.*Another scheduler/,
  ],
  [
    "an external run that nobody starts",
    s => [external(s), s.pass(6 * MINUTE)],
    ["run-missed"],
    /no host has started it/,
  ],
  ["a plain claim of a scheduled time", s => s.claim(external(s)), [], /in progress/],
  [
    "a claim outside the schedule",
    s => s.claim(external(s) - MINUTE),
    ["run-unscheduled"],
    /web1 claimed/,
  ],
  [
    "hosts that overwrite each other's zone",
    s => [
      external(s),
      s.define({ ...BERLIN, by: "web2" }).findings(),
      s.define({ external: true }),
    ],
    ["zone-conflict"],
    /Europe\/Berlin by web2, and then in UTC by web1/,
  ],
  [
    "a single change of zone by another host",
    s => s.define({ external: true }).define({ ...BERLIN, by: "web2" }),
    [],
    /next run is scheduled for \S+\+01:00/,
  ],
  ["a host that changes its zone", s => s.define().define({ tz: "Europe/Berlin" }), [], /next run/],
])("%s", (_title, play, codes, answer) => {
  const s = new Story();
  play(s);
  expect(s.findings().map(({ code, severity }) => [code, severity])).toEqual(
    codes.map(code => [code, "warning"]),
  );
  const explained = s.do("diagnosis.explain", { name: job });
  expect(explained.answer).toMatch(answer);
  expect(explained.needsPerson).toBe(codes.length > 0);
});

test("a schedule in a zone that this node does not know", () => {
  const moment = { bytes: { utf8Decode: (text: string) => text }, wallMs: MINUTE } as Moment;
  const stored = {
    name: job,
    open: [],
    formerTz: "",
    postponedWallMs: 0,
    plainClaim: { wallMs: 0 },
    definition: { cron: "0 3 * * *", tz: "Mars/Olympus" },
  } as unknown as Job;
  const found = notDue({ moment, job: stored, runs: () => [] }, { floor: 0, isOverShare: false });
  expect(found?.code).toBe("schedule-unknown");
});

test("the metrics count a job's runs, and name its finding until it is muted", () => {
  const s = new Story().define().run("done").run("failed");
  s.findings();
  const metrics = () => s.s.replicas[2]!.coordinator.jobMetrics();
  expect(metrics()).toMatchObject({
    defined: 1,
    jobs: [{ name: job, workers: 1, isPaused: false, totals: { done: 1, failed: 1 } }],
    findings: [{ name: job, code: "run-failed" }],
  });
  s.do("diagnosis.mute", { kind: "job", name: job, forMs: EVERY_MS, why: "known" });
  expect(metrics().findings).toEqual([]);
});
