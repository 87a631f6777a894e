/**
 * A job that runs on one of several machines. The job itself is in report.js.
 *
 *   node examples/scheduler/scheduler.js sales --every 10s
 *   node examples/scheduler/scheduler.js sales --cron '0 3 * * 1-5' --tz Europe/Berlin
 *
 * Start any number of replicas. If a replica dies during a run, another one takes over after
 * `--ttl-ms`. docs/reference/job-rules.md describes the settings.
 */
import { parseArgs } from "node:util";
import { connect } from "holdfast/client";
import { report } from "./report.js";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    every: { type: "string", default: "10s" },
    cron: { type: "string" },
    tz: { type: "string", default: "UTC" },
    "ttl-ms": { type: "string", default: "15000" },
  },
});
const [job = "sales"] = positionals;
const { every, cron, tz } = values;

const stop = new AbortController();
for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => stop.abort());

const hf = connect(undefined, { ttlMs: Number(values["ttl-ms"]) });
await hf
  .schedule(job, cron === undefined ? { every, tz } : { cron, tz })
  .work(run => report(hf, run), { signal: stop.signal, drain: "10s" });
await hf.close();
