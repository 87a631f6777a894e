/** Actions on jobs. */
import { may } from "../access.js";
import { hf } from "../connection.js";
import { countText, type Text } from "../words.js";
import type { Action } from "./action.js";

export const mayControl = (job: Text): boolean => may(["lock", "write"], job);
export const mayForget = (job: Text): boolean => may(["write"], job);

export const pauseJob = (job: Text): Action => ({
  title: "Pause the job",
  name: job,
  effects: [
    "No scheduled run starts until the job is resumed. A run in progress is not interrupted.",
    "The runs of the paused period are not made up for.",
  ],
  verb: "Pause",
  reason: "wanted",
  run: async ({ by, why }) => {
    await hf().call("job.pause", { job, by, why });
    return "The job is paused.";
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
