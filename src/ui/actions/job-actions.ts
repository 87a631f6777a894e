/** Actions on jobs. */
import { formatDuration, LIMITS, parseDuration } from "holdfast-protocol";
import { may } from "../access.js";
import { hf } from "../connection.js";
import { countText, type Text } from "../words.js";
import type { Action } from "./action.js";

export const mayControl = (job: Text): boolean => may(["lock", "write"], job);
export const mayForget = (job: Text): boolean => may(["write"], job);

/** Returns undefined for a pause without an end. */
function pauseMs(text: string): number | undefined {
  if (text === "") return undefined;
  const ms = parseDuration(text) ?? 0;
  if (ms >= 1_000 && ms <= LIMITS.holdMaxMs) return ms;
  throw new Error(
    "The duration must have a unit, as in 30m, 2h or 3d, and be between a second and a year.",
  );
}

export const pauseJob = (job: Text, isPaused: boolean): Action => ({
  title: isPaused ? "Change when the pause ends" : "Pause the job",
  name: job,
  effects: [
    "No scheduled run starts during the pause. A run in progress is not interrupted.",
    "The runs of the paused period are not made up for.",
  ],
  verb: "Pause",
  reason: "wanted",
  fields: [
    {
      name: "for",
      label: "Duration (optional)",
      kind: "text",
      value: "",
      hint: "For example 30m, 2h or 3d from now. Without a duration, the pause lasts until you resume the job.",
    },
  ],
  run: async ({ by, why, values }) => {
    const forMs = pauseMs(values["for"] ?? "");
    if (forMs === undefined) {
      await hf().call("job.pause", { job, by, why });
      return "The job is paused until it is resumed.";
    }
    await hf().call("job.pause", { job, by, why, forMs });
    return `The job is paused for ${formatDuration(forMs)}.`;
  },
});

export const resumeJob = (job: Text): Action => ({
  title: "Resume the job",
  name: job,
  effects: ["The job runs again at its next scheduled time."],
  verb: "Resume",
  run: async () => {
    await hf().call("job.resume", { job });
    return "The job was resumed.";
  },
});

export const runJob = (job: Text): Action => ({
  title: "Run the job now",
  name: job,
  effects: [
    "A run becomes due now, even if the job is paused. The schedule does not change.",
    "The run receives the current time. To repeat a failed or missed time, use its row under Runs.",
    "The job's overlap setting applies if another run is in progress.",
  ],
  verb: "Run",
  run: async () => {
    const { state } = await hf().call("job.run", { job });
    return state === "due"
      ? "A run is due. It starts when a worker claims it."
      : "The run was skipped, because another run is in progress.";
  },
});

export const forgetJob = (job: Text): Action => ({
  title: "Forget the job",
  name: job,
  effects: [
    "The job's definition and its record of runs are deleted permanently.",
    "A worker that is still running declares the job again, so stop the workers first.",
  ],
  verb: "Forget",
  isDangerous: true,
  run: async () => {
    const { forgotten } = await hf().call("job.forget", { job });
    return `Forgot the job and ${countText(forgotten, "run")}.`;
  },
});
