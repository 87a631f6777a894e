/** A scenario generates one log. It asserts nothing, because the release defines what is correct. */
import type { StateLimits } from "../../../src/state/index.js";
import { LogWriter } from "./log-writer.js";
import type { Recording } from "./recording.js";

export interface Scenario {
  readonly name: string;
  readonly limits?: Partial<StateLimits>;
  /** The number of entries between two hashes of the state. Raise it if the state is large. */
  readonly hashInterval?: number;
  write(log: LogWriter): void;
}

export function record(scenarios: readonly Scenario[]): Recording {
  const fields = new Set<string>();
  const logs = scenarios.map(({ name, limits = {}, hashInterval = 7, write }) => {
    const log = new LogWriter({ name, limits, hashInterval }, fields);
    write(log);
    return log.finish();
  });
  return { fields: [...fields].sort(), logs };
}
