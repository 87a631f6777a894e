/** A worker process of the `job-history` benchmark. It counts its runs and its errors. */
import { connect } from "holdfast-client";

export interface HistoryTask {
  readonly endpoints: readonly string[];
  /** The process works on the jobs with the numbers `from`, `from + step` and so on, below `to`. */
  readonly from: number;
  readonly step: number;
  readonly to: number;
  readonly everyMs: number;
}

export interface WorkerCounts {
  ready: number;
  runs: number;
  errors: number;
  lastError: string;
}

const { endpoints, from, step, to, everyMs } = JSON.parse(process.argv[2] ?? "") as HistoryTask;
const hf = connect(endpoints, { timeoutMs: 120_000 });
const counts: WorkerCounts = { ready: 0, runs: 0, errors: 0, lastError: "" };

function onError(error: unknown): void {
  counts.errors++;
  counts.lastError = String(error);
}

for (let number = from; number < to; number += step)
  hf.schedule(`history/${number}`, { every: everyMs })
    .work(() => void counts.runs++, { onError, onReady: () => void counts.ready++ })
    .catch(onError);

process.on("message", () => process.send?.(counts));
process.once("disconnect", () => process.exit());
