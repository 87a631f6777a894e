/** Records random logs with the hashes of their states, which later releases must reproduce. */
import { commandsOfOneJob } from "./one-job.js";
import { RandomRun } from "./run.js";

export interface RecordedLog {
  readonly limits: object;
  /** Each line is a log entry in base64, or the hash of the state after the entries before it. */
  readonly lines: readonly string[];
}

export function recordLogs(): RecordedLog[] {
  return Array.from({ length: 40 }, (_, at) => {
    const run = new RandomRun(at + 1, at % 2 === 0 ? undefined : commandsOfOneJob);
    const lines: string[] = [];
    for (let entry = 1; entry <= 160; entry++) {
      lines.push(Buffer.from(run.entry()).toString("base64"));
      if (entry % 10 === 0) lines.push(`hash ${run.machine.hash()}`);
    }
    return { limits: run.limits, lines };
  });
}
