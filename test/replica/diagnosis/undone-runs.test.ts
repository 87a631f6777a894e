/** Findings about failed and missed times: their advice, and when they are over. */
import { REMOVED_LINE } from "holdfast-protocol";
import { expect, test } from "vitest";
import { EVERY_MS, job, Story } from "./job-story.js";
import { HOUR, MINUTE } from "./situation.js";

const DAY = 24 * HOUR;
const timeIn = (command = ""): number => Date.parse(command.split(" ").at(-1) ?? "");
const notices = (s: Story): string[] =>
  s.explained().findings.flatMap(({ code, severity }) => (severity === "notice" ? code : []));

test("a failure leads with one sentence in the job's zone, and its command repeats that time", () => {
  const s = new Story().define({ tz: "Asia/Kolkata" });
  s.do("job.describe", { job, description: "report.sh" });
  const [found] = s.run("failed", "disk full. Sorry").findings();
  const slot = s.do("job.runs", { job }).runs[0]?.slot;
  expect(found).toMatchObject({
    summary: expect.stringMatching(/^The run scheduled for \S+\+05:30 failed on web1\.$/),
    details: "Note: disk full. Sorry.",
    cause: `${found?.summary} ${found?.details}`,
    command: expect.stringMatching(/^holdfast job run report --at \S+\+05:30$/),
    advice: "Fix the cause. Then repeat the latest run.",
    description: "report.sh",
    tz: "Asia/Kolkata",
    times: [{ slot, state: "failed" }],
  });
  expect(timeIn(found?.command)).toBe(slot);
  expect(s.do("diagnosis.find", { text: "T.SH" }).matches).toEqual([
    { kind: "job", name: job, description: "report.sh" },
  ]);
});

test("a manual run does not clear the failure of a scheduled time", () => {
  const s = new Story().define().run("failed");
  s.do("job.run", { job });
  expect(s.finish(s.take()).listed()).toEqual(["run-failed warning"]);
});

test("a failed manual run is not called scheduled, and any later success clears it", () => {
  const s = new Story().define().run("done");
  expect(s.listed()).toEqual([]);
  s.do("job.run", { job });
  const [found] = s.finish(s.take(), "failed").findings();
  expect(found?.summary).toMatch(/^The manual run of /);
  expect(found?.command).toBe("holdfast job run report");
  s.do("job.run", { job });
  expect(s.finish(s.take()).explained().findings).toEqual([]);
});

test("after a later success, a failed time is a notice for a week when its job is explained", () => {
  const s = new Story().define({ cron: "0 3 * * *" });
  const night = (outcome: "done" | "failed"): void => {
    const { nextRunAtMs = 0 } = s.do("job.get", { job });
    s.skip(nextRunAtMs - s.s.loop.wallMs() - (s.s.wallAheadMs[0] ?? 0)).finish(s.take(), outcome);
  };
  night("failed");
  night("done");
  expect(s.listed()).toEqual([]);
  expect(s.explained()).toMatchObject({
    needsPerson: false,
    answer: expect.stringMatching(/failed on web1.*not been repeated.*only if.*succeeded on web1/),
  });
  for (let n = 0; n < 5; n++) night("done");
  expect(notices(s)).toEqual(["run-failed"]);
  s.skip(DAY + HOUR);
  expect(notices(s)).toEqual([]);
});

test("no repeat is advised after a late run, and the last success of a backfill ends the warning", () => {
  const s = new Story().define().run("failed");
  const slot = s.do("job.runs", { job }).runs[0]?.slot ?? 0;
  s.skip(3 * EVERY_MS + 2 * MINUTE).finish(s.take());
  const [missed, ...others] = s.findings();
  expect(others).toEqual([]);
  expect(missed).toMatchObject({ code: "run-missed", severity: "warning" });
  expect(missed?.command).toBe("holdfast job show report");
  expect(s.explained().answer).toMatch(/were missed.*failed on web1/);
  expect(s.do("job.request", { job, fromMs: slot }).added).toBe(3);
  for (let n = 0; n < 3; n++) {
    const key = s.take();
    expect(s.findings()).toMatchObject([
      { code: "run-missed", advice: expect.stringMatching(/has been requested/) },
    ]);
    s.finish(key);
  }
  expect(s.explained().findings).toEqual([]);
});

test("missed times become a notice when a run succeeds on time", () => {
  const s = new Story().define().run("done");
  s.skip(2 * EVERY_MS + 2 * MINUTE).finish(s.take());
  expect(s.listed()).toEqual(["run-missed warning"]);
  expect(s.run("done").listed()).toEqual([]);
  expect(notices(s)).toEqual(["run-missed"]);
});

test("an old time that fails again is a warning again", () => {
  const s = new Story().define().run("failed").run("done");
  expect(s.listed()).toEqual([]);
  s.do("job.request", { job, fromMs: 0 });
  expect(s.finish(s.take(), "failed").listed()).toEqual(["run-failed warning"]);
});

test("a run that an operator stopped is a notice", () => {
  const s = new Story().define();
  const key = s.start();
  s.do("job.stop", { job, by: "ann", why: "wrong input" });
  expect(s.finish(key, "failed").findings()).toMatchObject([
    { severity: "notice", cause: expect.stringMatching(/was stopped on web1.*ann: wrong input/) },
  ]);
});

test.each([
  [{}, 2 * DAY, ["job-paused notice"]],
  [{}, 15 * DAY, ["job-paused warning"]],
  [{}, DAY / 2, []],
  [{ forMs: 30 * DAY }, 15 * DAY, []],
  [{ why: "its line was removed from the crontab" }, 15 * DAY, []],
])("a pause with %j that has lasted %i ms gives %j", (pause, ms, findings) => {
  const s = new Story().define();
  s.do("job.pause", { job, ...pause });
  expect(s.skip(ms).listed()).toEqual(findings);
});

test("the advice does not ask for times that are already requested", () => {
  const s = new Story().define().run("failed");
  const slot = s.do("job.runs", { job }).runs[0]?.slot ?? 0;
  s.skip(3 * EVERY_MS + 2 * MINUTE).finish(s.take(), "failed");
  s.do("job.request", { job, fromMs: slot + 1, toMs: slot + 2 * EVERY_MS });
  const advice = Object.fromEntries(s.findings().map(one => [one.code, one.advice]));
  expect(advice).toEqual({
    "run-failed": expect.stringMatching(/^Fix the cause/),
    "run-missed": expect.stringMatching(/^A repeat has been requested/),
  });
});

const repeatsIn = (s: Story): string[] =>
  s.explained().findings.flatMap(({ command }) => (command?.includes("job run") ? command : []));

test.each([
  ["three failures", (s: Story) => s.define().run("failed").run("failed").run("failed")],
  [
    "an outage",
    (s: Story) =>
      s
        .define({ lateMs: MINUTE })
        .run("failed")
        .skip(3 * EVERY_MS + MINUTE),
  ],
])(
  "after %s, the advice repeats only the latest time, whose success ends the warnings",
  (_, begin) => {
    const s = begin(new Story());
    const { slot = 0, lastSlot = slot } = s.do("job.runs", { job }).runs[0] ?? {};
    const advised = [...new Set(repeatsIn(s))];
    expect(advised).toEqual([expect.stringContaining(" --at ")]);
    expect(timeIn(advised[0])).toBe(lastSlot);
    s.do("job.request", { job, slot: lastSlot });
    expect(repeatsIn(s)).toEqual([]);
    expect(s.finish(s.take()).listed()).toEqual([]);
    expect(repeatsIn(s)).toEqual([]);
  },
);

test.each<[string, (s: Story) => unknown]>([
  ["the next run is in progress", s => s.start()],
  ["a manual run has succeeded", s => [s.do("job.run", { job }), s.finish(s.take())]],
  ["the job runs every minute", s => s.define({ everyMs: MINUTE }).run("failed")],
  ["the job's line was removed", s => s.do("job.pause", { job, why: REMOVED_LINE })],
])("no repeat of a failed run is advised if %s", (_, proceed) => {
  const s = new Story().define().run("failed");
  proceed(s);
  expect(s.explained().findings).toMatchObject([{ code: "run-failed" }]);
  expect(repeatsIn(s)).toEqual([]);
});

test("a day that a frequent job has missed is a warning, although the late run was punctual", () => {
  const s = new Story().define({ everyMs: MINUTE }).run("done");
  expect(s.skip(DAY).finish(s.take()).listed()).toEqual(["run-missed warning"]);
  for (let n = 0; n < 6; n++) s.run("done");
  expect(s.listed()).toEqual([]);
});
