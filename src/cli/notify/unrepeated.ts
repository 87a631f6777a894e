/** Adds the work that is still undone to the event that ends a job's problem. */
import { type CallOptions, type Client, HoldfastError } from "holdfast-client";
import { argumentFor } from "../job/times.js";
import { nameArgument } from "../output/name-argument.js";
import type { Event } from "./events.js";

/** Times from long before the problem are left out, because the operator has decided on them. */
const LOOK_BACK_MS = 7 * 86_400_000;

const endsJobProblem = ({ event, kind, ending }: Event): boolean =>
  event === "ended" && kind === "job" && ending !== "removed";

/** Never rejects, because a failed look-up must not hold back the message. */
export async function withUnrepeated(
  client: Client,
  events: readonly Event[],
  calls: CallOptions,
): Promise<Event[]> {
  const ends = events.filter(endsJobProblem);
  const byJob = new Map<string, Partial<Event>>();
  // The oldest problem of a job has the longest range.
  for (const end of ends.sort((a, b) => a.beganAtMs - b.beganAtMs)) {
    if (byJob.has(end.name)) continue;
    try {
      byJob.set(end.name, await lookUp(client, end, calls));
    } catch (error) {
      // Older nodes and the jobs of `once --cron` reject the call, which affects no other job.
      if (!(error instanceof HoldfastError) || error.retryable) break;
    }
  }
  return events.map(one => (endsJobProblem(one) ? { ...one, ...byJob.get(one.name) } : one));
}

async function lookUp(
  client: Client,
  { name: job, beganAtMs }: Event,
  calls: CallOptions,
): Promise<Partial<Event>> {
  const fromMs = Math.max(0, beganAtMs - LOOK_BACK_MS);
  const { times, more } = await client.call("job.preview", { job, fromMs }, calls);
  // Skipped times are normal for some jobs, but the command repeats those that are in its range.
  const first = times.find(({ state }) => state !== "skipped");
  if (first === undefined) return {};
  const unrepeated = times.length - times.indexOf(first);
  const { definition } = await client.call("job.get", { job }, calls);
  const time = argumentFor(first.slot, definition?.tz ?? "UTC");
  const isOne = unrepeated === 1 && !more;
  const command = `holdfast job run ${nameArgument(job)} ${isOne ? "--at" : "--from"} ${time}`;
  const advice = isOne
    ? `1 scheduled time has not been repeated. If the work is still needed, repeat it with ${command}.`
    : `${more ? "More than " : ""}${unrepeated} scheduled times have not been repeated. If the work is still needed, repeat them with ${command}.`;
  return { unrepeated, advice, command };
}
