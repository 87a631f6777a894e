/** A workload that repeats past times, stops runs and pauses jobs for a while. */
import type { ErrorCode } from "holdfast-protocol";
import type { SimClient } from "./client.js";
import { JOBS } from "./job-schedules.js";
import { tolerateLockErrors } from "./lock-kinds.js";
import { pick, type Workload } from "./work.js";

/** The operator guesses times, so many of them are done, in progress or not in the schedule. */
const EXPECTED: readonly ErrorCode[] = [
  "NO_SUCH_JOB",
  "SLOT_CLOSED",
  "SLOT_TAKEN",
  "INVALID_PARAMETER",
];

const pastSecond = (me: SimClient, within: number): number =>
  Math.max(0, Math.floor(me.process.wallMs() / 1_000) - me.random.below(within)) * 1_000;

/** Stops use the default grace period, after which no worker may still rely on its claim. */
const ACTIONS: Record<string, (me: SimClient, job: string) => Promise<unknown>> = {
  "request a time": (me, job) => me.client.call("job.request", { job, slot: pastSecond(me, 6) }),
  "request a range": (me, job) =>
    me.client.call("job.request", { job, fromMs: pastSecond(me, 30) }),
  async "request a preview"(me, job) {
    const { times } = await me.client.call("job.preview", { job, fromMs: pastSecond(me, 10) });
    await me.sleep(me.random.below(300));
    if (times.length > 0)
      await me.client.call("job.request", { job, slots: times.map(({ slot }) => slot) });
  },
  stop: (me, job) => me.client.call("job.stop", { job, by: me.name }),
  "stop a time": (me, job) => me.client.call("job.stop", { job, slot: pastSecond(me, 3) }),
  "cancel requests": (me, job) => me.client.call("job.stop", { job, requested: true }),
  async "cancel a request that has started"(me, job) {
    await me.client.call("job.request", { job, fromMs: pastSecond(me, 30) });
    await me.sleep(me.random.below(200));
    await me.client.call("job.stop", { job, requested: true });
  },
  "timed pause": (me, job) =>
    me.client.call("job.pause", { job, forMs: 1_000 + me.random.below(2_000) }),
};

export const jobOperators: Workload = async (me, work) => {
  while (!work.isOver()) {
    await me.sleep(me.random.below(700));
    const [name, action] = pick(me, Object.entries(ACTIONS));
    try {
      await action(me, pick(me, Object.keys(JOBS)));
      work.count(`job ${name}`);
    } catch (error) {
      tolerateLockErrors(error, me, work, EXPECTED);
    }
  }
};
