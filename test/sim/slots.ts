/**
 * A workload: several clients claim the same runs of jobs. One has a run at a time; reporting an
 * outcome closes it for good; when a claim is abandoned or its client dies, others can claim the
 * run, or none, as chosen. Which runs are over is checked against the log (runs-of-jobs.ts); this
 * file checks the responses.
 */
import { type ErrorCode, LIMITS } from "holdfast-protocol";
import type { Claim } from "../../clients/typescript/core/index.js";
import type { SimClient } from "./client.js";
import { isCode, tolerateLockErrors } from "./lock-kinds.js";
import { pick, type Work, type Workload } from "./work.js";

const RUN_EVERY_MS = 700;
/** Errors of a report for a run that is over. */
const OVER: readonly ErrorCode[] = ["SLOT_CLOSED", "NO_SUCH_GRANT"];
const JOBS = [
  { job: "job/again", onAbandon: "reclaim" },
  { job: "job/once", onAbandon: "close" },
] as const;

export const slots: Workload = async (me, work) => {
  while (!work.isOver()) {
    const { job, onAbandon } = pick(me, JOBS);
    // The present run, or one of those before.
    const newest = Math.floor(me.cluster.nowMs / RUN_EVERY_MS);
    const slot = Math.max(0, newest - me.random.below(4));
    try {
      const claim = await me.client.schedule(job, { onAbandon }).claim(slot);
      if (claim !== null) await run(claim, `${job} ${slot}`, me, work);
    } catch (error) {
      tolerateLockErrors(error, me, work, OVER);
    }
    await me.sleep(me.random.below(200));
  }
};

async function run(claim: Claim, name: string, me: SimClient, work: Work): Promise<void> {
  const { truth } = me.cluster;
  const forget = me.believe(claim);
  const what = me.random.below(4);
  try {
    await me.sleep(me.random.below(300));
    forget();
    if (what === 0) {
      await claim.release();
      work.count("run abandoned");
      return;
    }
    const note = me.sized(what === 1 ? "no disk" : "all of it", LIMITS.remarkBytes);
    await (what === 1 ? claim.fail(note) : claim.done(note)).catch(async (error: unknown) => {
      // A report that timed out leaves the claim with its holder, who may repeat the report.
      if (isCode(error, "OUTCOME_UNKNOWN") || isCode(error, "UNAVAILABLE")) await claim.release();
      throw error;
    });
    const outcome = truth.outcomeOf(name);
    if (outcome !== (what === 1 ? "failed" : "done"))
      truth.fail(`${name} was finished, and is ${outcome ?? "open"}`);
    work.count("run finished");
  } finally {
    forget();
  }
}
