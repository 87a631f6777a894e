/** Reads the output of failed runs for `--with-output`. The progress never stores output. */
import type { CallOptions, Client } from "holdfast-client";
import type { Event } from "./events.js";

const MAX_OUTPUTS = 5;
const MAX_OUTPUT_CHARACTERS = 2_000;

/** Returns the end of the output by event ID. An output that cannot be read is left out. */
export async function outputsOf(
  client: Client,
  events: readonly Event[],
  calls: CallOptions,
): Promise<Map<string, string>> {
  const outputs = new Map<string, string>();
  const failures = events.filter(({ event, code }) => event !== "ended" && code === "run-failed");
  for (const { id, name: job, slot } of failures.slice(0, MAX_OUTPUTS)) {
    const params = slot === undefined ? { job, failed: true } : { job, slot };
    const result = await client.call("job.output", params, calls).catch(() => null);
    const { output = "" } =
      result?.run?.attempts.findLast(({ state }) => state === "failed" || state === "abandoned") ??
      {};
    if (output.trim() !== "") outputs.set(id, [...output].slice(-MAX_OUTPUT_CHARACTERS).join(""));
  }
  return outputs;
}
