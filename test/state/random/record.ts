/** Records random logs with the hashes of their states, which later releases must reproduce. */
import { COMMANDS } from "../../../src/state/index.js";
import { commandsOfOneJob } from "./one-job.js";
import { RandomRun } from "./run.js";

export interface RecordedLog {
  readonly limits: object;
  /** Each line is a log entry in base64, or the hash of the state after the entries before it. */
  readonly lines: readonly string[];
}

const MIN_LOGS = 40;
const MAX_LOGS = 200;

/** Some commands rarely succeed, so logs are added until every kind of command has succeeded. */
export function recordLogs(): RecordedLog[] {
  const logs: RecordedLog[] = [];
  const missing = new Set(Object.keys(COMMANDS));
  for (let seed = 1; seed <= MIN_LOGS || missing.size > 0; seed++) {
    if (seed > MAX_LOGS) throw new Error(`no random log contains ${[...missing].join(", ")}`);
    const run = new RandomRun(seed, seed % 2 === 1 ? undefined : commandsOfOneJob);
    const lines: string[] = [];
    for (let entry = 1; entry <= 160; entry++) {
      lines.push(Buffer.from(run.entry()).toString("base64"));
      if (entry % 10 === 0) lines.push(`hash ${run.machine.hash()}`);
    }
    for (const kind of run.done) missing.delete(kind);
    logs.push({ limits: run.limits, lines });
  }
  return logs;
}
