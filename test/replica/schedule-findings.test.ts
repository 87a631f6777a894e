/** Findings about jobs whose schedule is stored in the cluster. */
import type { ParamsOf } from "holdfast-protocol";
import { expect, test } from "vitest";
import type { Moment } from "../../src/replica/diagnosis/finding.js";
import { scheduleFindings } from "../../src/replica/diagnosis/schedule-findings.js";
import type { Job } from "../../src/state/index.js";
import { MINUTE, Situation } from "./situation.js";

const job = "report";
const EVERY_MS = 10 * MINUTE;

class Story extends Situation {
  readonly lease = this.alive("web1");

  define(more: Partial<ParamsOf<"job.define">> = {}): this {
    this.do("job.define", { job, everyMs: EVERY_MS, by: "web1", ...more });
    return this;
  }

  /** Lets the time pass until the next run is due, and returns that run's slot. */
  untilDue(): number {
    const slot = this.do("job.get", { job }).nextRunAtMs ?? 0;
    while (this.do("job.get", { job }).nextRunAtMs === slot) this.pass(20_000);
    this.pass(10_000);
    return slot;
  }

  /** Registers a worker that receives no run. */
  enlist(): this {
    this.s.client(3).call("job.claim", { job, lease: this.lease, waitMs: 0 });
    this.pass(10);
    return this;
  }

  start(): string {
    this.enlist().untilDue();
    return this.do("job.claim", { job, lease: this.lease }).key;
  }

  run(outcome: "done" | "failed"): this {
    this.do("slot.finish", { key: this.start(), outcome });
    return this;
  }

  /** Claims a time with the host's own timer. */
  claim(slot: number, more: Partial<ParamsOf<"slot.claim">> = {}): string {
    return (this.do("slot.claim", { job, slot, lease: this.lease, ...more }) as { key: string })
      .key;
  }

  kill(): void {
    this.do("lease.revoke", { lease: this.lease });
  }
}

const external = (s: Story): number => s.define({ external: true }).untilDue();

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
  ["one skipped run", s => [s.define().start(), s.untilDue()], [], /in progress.*was skipped/],
  [
    "two skipped runs",
    s => [s.define().start(), s.untilDue(), s.untilDue()],
    ["run-skipped"],
    /were skipped, because/,
  ],
  [
    "a run that hangs",
    s => [s.define().run("done").run("done").run("done").start(), s.pass(6 * MINUTE)],
    ["run-long"],
    /in progress on web1/,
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
    "hosts that disagree about the zone",
    s => s.define().define({ tz: "Europe/Berlin", by: "web2" }),
    ["zone-conflict"],
    /UTC by web1, and then in Europe\/Berlin by web2/,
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
    ...{ name: job, open: [], formerTz: "", postponedWallMs: 0, plainClaim: { wallMs: 0 } },
    definition: { cron: "0 3 * * *", tz: "Mars/Olympus" },
  } as unknown as Job;
  expect(
    scheduleFindings(moment, {
      job: stored,
      runs: () => [],
      floor: 0,
      isOverShare: false,
      workerlessMs: null,
    }),
  ).toEqual([expect.objectContaining({ code: "schedule-unknown" })]);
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
