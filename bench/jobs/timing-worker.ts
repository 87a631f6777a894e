/** A worker process of the `jobs` benchmark. It notes when the function of each run starts. */
import { connect } from "holdfast-client";

export interface TimingTask {
  readonly endpoints: readonly string[];
  readonly prefix: string;
  /** The process works on the jobs with the numbers `from`, `from + step` and so on, below `to`. */
  readonly from: number;
  readonly step: number;
  readonly to: number;
  readonly cron: string;
}

export interface Start {
  readonly slot: number;
  readonly delayMs: number;
}

const { endpoints, prefix, from, step, to, cron } = JSON.parse(process.argv[2] ?? "") as TimingTask;
const hf = connect(endpoints, { timeoutMs: 120_000 });
const starts: Start[] = [];

for (let number = from; number < to; number += step) {
  // A rejection is unhandled on purpose, because it must stop the process.
  void hf.schedule(`${prefix}${number}`, { cron }).work(({ scheduledAt }) => {
    const slot = scheduledAt.getTime();
    starts.push({ slot, delayMs: Date.now() - slot });
  });
}

process.once("message", () => process.send?.(starts));
process.once("disconnect", () => void hf.close().finally(() => process.exit()));
