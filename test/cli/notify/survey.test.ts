/** What a notifier reads from a node that stores notes without masking them. */
import type { Client } from "holdfast-client";
import { expect, test } from "vitest";
import { keepingMarks } from "../../../clients/typescript/core/protocol/marks.js";
import { newProgress } from "../../../src/cli/notify/progress.js";
import { survey } from "../../../src/cli/notify/survey.js";

test("a notifier masks the secrets that an older node has stored", async () => {
  const note = "cannot open pg://ana:hunter2@db";
  const finding = { code: "run-failed", kind: "job", name: "j", severity: "warning", advice: "" };
  const results: Record<string, unknown> = {
    "job.list": { jobs: [{ job: "j", description: note, totals: { failed: 1, abandoned: 0 } }] },
    "diagnosis.list": { findings: [{ ...finding, summary: note, cause: note }], total: 1 },
    "diagnosis.explain": { findings: [] },
    "job.runs": { runs: [{ slot: 0, attempts: [{ state: "failed", note, endedAtMs: 1 }] }] },
  };
  const client = { call: async (op: string) => results[op] } as unknown as Client;
  const surveyor = { client, only: [""], calls: {} };
  const { findings, jobs } = await survey(surveyor, { ...newProgress(), counts: {} });
  const passwords = JSON.stringify([findings, ...jobs]).match(/(?<=ana:)[^@]+/g);
  expect(passwords).toEqual(["***", "***", "***", "***"]);
});

test("a notifier reads the failure of a job whose long name has a byte order mark", async () => {
  const job = `\ufeff${"j".repeat(70)}`;
  const results: Record<string, unknown> = {
    "job.list": { jobs: [{ job, totals: { failed: 1, abandoned: 0 } }] },
    "diagnosis.list": { findings: [], total: 0 },
    "job.runs": {
      runs: [{ slot: 0, attempts: [{ state: "failed", note: "boom", endedAtMs: 1 }] }],
    },
  };
  const call = async (op: string, params: Record<string, unknown>) => {
    keepingMarks(op, params, false);
    return results[op];
  };
  const surveyor = { client: { call } as unknown as Client, only: [""], calls: {} };
  const { jobs } = await survey(surveyor, { ...newProgress(), counts: {} });
  expect(JSON.stringify(jobs.get(job))).toContain("boom");
});

test.each([
  ["", ["state-full"]],
  ["db", []],
])("with the prefix %j, the findings about the cluster db41 are %j", async (prefix, codes) => {
  const finding = { code: "state-full", kind: "cluster", name: "db41", cause: "", advice: "" };
  const result = { jobs: [], findings: [{ ...finding, severity: "warning" }], total: 1 };
  const client = { call: async () => result } as unknown as Client;
  const { findings } = await survey({ client, only: [prefix], calls: {} }, newProgress());
  expect(findings.map(({ code }) => code)).toEqual(codes);
});

test.each([
  ["member-behind", 59_000, true],
  ["member-behind", 60_000, false],
  ["disk-full", 0, false],
])("%s after %i ms may be a restart: %s", async (code, sinceMs, mayBeRestart) => {
  const finding = { code, sinceMs, kind: "member", name: "n2", cause: "", advice: "" };
  const result = { jobs: [], findings: [{ ...finding, severity: "warning" }], total: 1 };
  const client = { call: async () => result } as unknown as Client;
  const { findings } = await survey({ client, only: [""], calls: {} }, newProgress());
  expect(findings).toMatchObject([{ mayBeRestart }]);
});
