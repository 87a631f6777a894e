/** Describes a job's last run in the output of `who`. */
import { type Client, HoldfastError } from "holdfast-client";
import { formatDuration } from "holdfast-protocol";
import { nameArgument } from "../frame/output/name-argument.js";
import { printable, textOf } from "../frame/output/table.js";
import { tickText } from "../frame/output/ticks.js";

/** Returns "" if the job has no runs or the request fails. */
export async function describeLastRun(client: Client, job: string): Promise<string> {
  try {
    const { runs } = await client.call("slot.list", { job, limit: 2 });
    const last = runs.find(run => run.state !== "running");
    if (last === undefined) return "";
    const { slot, state, heldMs } = last;
    const host = printable(textOf(last.owner));
    const note = printable(textOf(last.note ?? last.progress));
    const took = heldMs === undefined ? "" : ` after ${formatDuration(heldMs)}`;
    const why = note === "" ? "" : `: ${note}`;
    const by = host === "" ? "" : ` by ${host}`;
    return `\n\nThe last run of this job, ${tickText(slot) ?? slot}${by}: ${state}${took}${why}
(holdfast job show ${nameArgument(job)} lists more)`;
  } catch (error) {
    if (error instanceof HoldfastError) return "";
    throw error;
  }
}
