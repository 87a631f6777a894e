import { expect, test } from "vitest";
import { examineJob } from "../../../src/replica/diagnosis/jobs/examine-job.js";
import { nodeBytes } from "../../../src/server/ports/index.js";
import { Driver } from "../../state/driver.js";

const DEFINITION = {
  cron: "",
  everyMs: 1_000,
  tz: "UTC",
  lateMs: 0,
  maxRunMs: 0,
  retries: 0,
  overlap: "allow",
  onAbandon: "reclaim",
  isExternal: false,
} as const;

test.each([
  [2, /run holdfast job forget with --force/, "jobChanged"],
  [20, /Do not forget this job yet/, "refused"],
])("with %i jobs from format 5, the advice to forget a job matches %s", (jobs, advice, kind) => {
  const s = new Driver({ maxStateBytes: 100_000 });
  const define = (job: string) =>
    s.do({ kind: "job.define", job, definition: DEFINITION, ifAbsent: false, by: "" });
  s.format = 5;
  for (let n = 0; n < jobs; n++) define(`job${n}`);
  s.format = 6;
  const job = "job0";
  const { version = 0 } = s.machine.state.jobs.get(job) ?? {};
  const times = { throughMs: 2 ** 42, firstMs: 0, previousMs: 0, lastMs: 0 };
  s.do({ kind: "job.due", nowMs: 2 ** 42, jobs: [{ job, version, ...times }] });
  const moment = { bytes: nodeBytes, nowMs: 0, wallMs: 0, isQuiet: false };
  expect(examineJob(s.machine.state, moment, job).findings[0]?.advice).toMatch(advice);
  s.do({ kind: "job.forget", job });
  expect(define(job).kind).toBe(kind);
});
