/** Findings about workers that disagree with the stored definition, or with each other. */
import type { ParamsOf } from "holdfast-protocol";
import { expect, test } from "vitest";
import { job, Story } from "./job-story.js";
import { HOUR, MINUTE } from "./situation.js";

const OLD = { cron: "0 0 29 2 *" };
const NEW = { cron: "0 1 29 2 *" };
const BERLIN = { ...OLD, tz: "Europe/Berlin" };
type Declared = Omit<ParamsOf<"job.report">, "job" | "lease">;

class Fleet extends Story {
  /** Starts a worker. One of an earlier release does not report. */
  worker(owner: string, { fingerprint, ...declared }: Declared, reports = true): string {
    const lease = this.alive(owner);
    this.define({ ...declared, by: owner }).enlist(lease);
    const work = fingerprint === undefined ? {} : { fingerprint };
    if (reports) this.do("job.report", { job, lease, ...declared, ...work });
    return lease;
  }
}

test("a definition that its author has left behind is a warning after two minutes", () => {
  const s = new Fleet();
  s.worker("stable", OLD);
  s.kill(s.worker("canary", { ...NEW, retries: 2 }));
  expect(s.listed()).toEqual([]);
  s.pass(2 * MINUTE);
  expect(s.findings()).toMatchObject([
    {
      code: "definition-stale",
      severity: "warning",
      details:
        'The definition that canary stored has schedule "0 1 29 2 *", retries 2, but stable declared schedule "0 0 29 2 *", retries 0.',
    },
  ]);
  expect(s.do("job.get", { job }).workers).toMatchObject([{ declared: { definition: OLD } }]);
  expect(s.define(OLD).listed()).toEqual([]);
});

test.each<[string, (s: Fleet) => unknown, readonly string[]]>([
  [
    "two spellings of one definition agree",
    s => [s.worker("a", OLD), s.worker("b", { cron: "0  0 29 2 ?", tz: "UTC", retries: 0 })],
    [],
  ],
  [
    "a worker that has not reported may be the author",
    s => [s.worker("a", OLD), s.worker("b", NEW, false)],
    [],
  ],
  [
    "lasting differences in the definition are a notice",
    s => [s.worker("a", OLD), s.worker("b", NEW)],
    ["workers-differ notice"],
  ],
  [
    "two applications that share a job are a notice",
    s => ["shop", "blog"].map(name => s.worker(name, { ...OLD, fingerprint: name })),
    ["workers-differ notice"],
  ],
  [
    "a worker without a fingerprint agrees with any fingerprint",
    s => [s.worker("a", OLD), s.worker("b", { ...OLD, fingerprint: "f" })],
    [],
  ],
  [
    "workers in two zones are a warning",
    s => [s.worker("a", OLD), s.worker("b", BERLIN)],
    ["zone-conflict warning"],
  ],
  [
    "older workers in two zones are a warning",
    s => [s.worker("a", OLD, false), s.worker("b", BERLIN, false)],
    ["zone-conflict warning"],
  ],
  ...[true, false].map((reports): [string, (s: Fleet) => unknown, string[]] => [
    `a deployed change of zone is no problem (reports: ${reports})`,
    s => {
      const old = s.worker("a", OLD, reports);
      s.worker("b", BERLIN, reports);
      s.kill(old);
    },
    [],
  ]),
])("%s", (_title, play, findings) => {
  const s = new Fleet();
  play(s);
  s.pass(3 * MINUTE);
  expect(s.listed()).toEqual([]);
  expect(s.skip(HOUR).listed()).toEqual(findings);
});

test("a job stores sixteen declarations, and drops those of ended leases to make room", () => {
  const s = new Fleet().define(OLD);
  const report = (lease: string, retries: number): boolean =>
    s.do("job.report", { job, lease, ...OLD, retries }).stored;
  const leases = Array.from({ length: 17 }, () => s.alive("web"));
  expect(leases.map(report).indexOf(false)).toBe(16);
  s.kill(leases[0]);
  expect(report(leases[16]!, 16)).toBe(true);
});
