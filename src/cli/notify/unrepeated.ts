/** Adds the work that is still undone to the event that ends a job's problem. */
import { type CallOptions, type Client, HoldfastError } from "holdfast-client";
import { plural, REMOVED_LINE, REMOVED_LINE_ADVICE } from "holdfast-protocol";
import { nameArgument } from "../frame/output/name-argument.js";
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
      // The call fails for a job of `once --cron`, which affects no other job.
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
  // Skipped times are normal for some jobs, so they count only after a failed or missed time.
  const first = times.findIndex(({ state }) => state !== "skipped");
  if (first < 0) return {};
  const unrepeated = times.length - first;
  const { paused } = await client.call("job.get", { job, runs: 0 }, calls);
  if (paused?.why === REMOVED_LINE)
    return { unrepeated, advice: REMOVED_LINE_ADVICE, command: "holdfast job list" };
  // No repeat is suggested, because most jobs would do today's work again.
  const count = `${more ? "More than " : ""}${plural(unrepeated, "scheduled time")}`;
  const advice = `${count} ${unrepeated === 1 ? "has" : "have"} not been repeated.`;
  return { unrepeated, advice, command: `holdfast job show ${nameArgument(job)}` };
}
