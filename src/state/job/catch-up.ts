/**
 * Lets a job catch up after a requested run. The scheduled run that waited for the request starts
 * late, so it can delay the next run in turn. See `isDelayed` in `runs.ts`.
 */
import type { ReplicatedState } from "../replicated-state.js";
import type { EndedClaim } from "./claim-end.js";
import { isManual, isWaiting, type Job, type OpenRun } from "./job.js";
import { giveUpWaiting } from "./runs.js";

/**
 * Passes the delay on to the next run, unless a punctual start would have blocked that run too.
 * Otherwise `overlap` and `late` would never again apply to a job whose runs exceed its interval.
 */
export function delayedClaimEnded(state: ReplicatedState, found: Job, ended: EndedClaim): Job {
  const { slot, heldMs, outcome, isStopped = false } = ended;
  if (outcome === "unused") return found;
  const punctualEndMs = Math.min(slot + heldMs, state.wallTimeMs);
  // Only an outcome proves that the holder was alive until the end of its claim.
  const job =
    outcome === "abandoned" || isStopped ? found : { ...found, unblockedWallMs: punctualEndMs };
  const isBlocked = (run: OpenRun): boolean =>
    isWaiting(run) && !isManual(run.slot) && run.slot < punctualEndMs;
  if (!job.open.some(isBlocked)) return { ...job, repeatEndedMs: state.wallTimeMs };
  if (job.definition.overlap === "wait") return job;
  return giveUpWaiting(state, job, { reason: "skipped" }, isBlocked);
}
