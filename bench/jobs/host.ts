/** The TypeScript host of `job-kills`. `host.py` does the same in Python. */
import { appendFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { connect, type JobRun } from "holdfast-client";
import type { KilledJob } from "./judge.js";

export interface HostTask {
  readonly endpoints: string;
  readonly ttlMs: number;
  readonly file: string;
  readonly jobs: readonly (KilledJob & { readonly cron: string })[];
}

const { endpoints, ttlMs, file, jobs } = JSON.parse(process.argv[2] ?? "") as HostTask;
const hf = connect(endpoints, { ttlMs, owner: "typescript" });
const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());

function log(kind: string, { job, scheduledAt, token }: JobRun): void {
  appendFileSync(file, `${kind} ${job} ${scheduledAt.getTime()} ${token} typescript\n`);
}

await Promise.all(
  jobs.map(({ name, cron, overlap, onAbandon, workMs }) => {
    const work = async (run: JobRun): Promise<void> => {
      log("begin", run);
      await pause(workMs, undefined, { signal: run.signal });
      log("end", run);
    };
    return hf.schedule(name, { cron, overlap, onAbandon }).work(work, { signal: stop.signal });
  }),
);
await hf.close();
