/**
 * Stops runs. A claimed run is marked in its lock request, together with a pending break, so the
 * mark lasts exactly as long as the claim. `slots/close.ts` turns the mark into the outcome.
 */

import { noteWithinRoom } from "../../core/budget/room.js";
import { invalid } from "../../core/kv/check.js";
import { type ActiveRequest, isActiveRequest } from "../../core/kv/record.js";
import type { Blame } from "../../core/lock/ended.js";
import { checkByAndWhy, scheduleBreak } from "../../core/lock/yield-and-break.js";
import type { CommandOf } from "../../kernel/command/command.js";
import { type CommandResult, refuse } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import { WORK } from "../../kernel/work.js";
import type { ReadonlyState, ReplicatedState } from "../../machine/replicated-state.js";
import { isRepeating, isWaiting, type Job } from "./job.js";
import { withoutRepeat, withoutRequests } from "./repeat.js";
import { closeRun, giveUp, MAX_OVERLAPPING, save } from "./runs.js";
import { blamedNote } from "./slots/notes.js";
import type { ClosedSlot } from "./slots/slots.js";

const LAST_SLOT = Number.MAX_SAFE_INTEGER;
type Stop = CommandOf<"job.stop">;
type Selection = { readonly job: string; readonly slot?: number; readonly requested?: boolean };

export const stopWork = (state: ReadonlyState, command: Selection): number =>
  (1 + claimsToStop(state, command).length) * WORK.move;

export function applyJobStop(state: ReplicatedState, command: Stop): CommandResult {
  const { job: name, by, why, graceMs } = command;
  const refused = checkByAndWhy(state, by, why);
  if (refused !== null) return refused;
  if ((graceMs ?? 0) > state.limits.maxGraceMs) return invalid("graceMs");
  const job = state.jobs.get(name);
  const claims = claimsToStop(state, command);
  if (job === undefined && claims.length === 0 && state.slots.job(name) === undefined)
    return refuse("NO_SUCH_JOB", { job: name });
  const busy = state.applying.take((1 + claims.length) * WORK.move);
  if (busy !== null) return busy;
  let leftMs = 0;
  for (const claim of claims) leftMs = Math.max(leftMs, stopClaim(state, claim, command));
  const stopping = claims.map(({ request }) => request.extra.claim?.slot ?? 0).reverse();
  const waiting =
    job === undefined ? { stopped: [], cancelled: 0 } : stopWaiting(state, job, command);
  return { kind: "jobStopped", stopping, graceMs: leftMs, ...waiting };
}

/** Returns the claims that the command stops, highest slot first. */
export function claimsToStop(
  state: ReadonlyState,
  { job, slot, requested }: Selection,
): ActiveRequest[] {
  const claims: ActiveRequest[] = [];
  if (requested === true) return claims;
  let examined = 0;
  state.lockQueues.eachClaimed(job, Math.min((slot ?? LAST_SLOT) + 1, LAST_SLOT), queue => {
    const [key = ""] = queue.size === 0 ? [] : queue.keys(0, 1);
    const record = state.kv.get(key);
    const claim = record?.request?.extra.claim;
    if (isActiveRequest(record) && claim?.job === job && claim.slot === (slot ?? claim.slot))
      claims.push(record);
    return slot === undefined && ++examined < MAX_OVERLAPPING;
  });
  return claims;
}

/**
 * Returns the time until the claim is broken. A worker that cannot be reached relies on its claim
 * for up to one TTL, so only that default keeps the next run from overlapping with its work.
 */
function stopClaim(state: ReplicatedState, claim: ActiveRequest, command: Stop): number {
  const { by, why, graceMs = state.leases.get(claim.lease)?.ttlMs ?? 0 } = command;
  const afterMs = Math.max(1, Math.min(graceMs, state.limits.maxGraceMs));
  const result = scheduleBreak(state, claim, afterMs, {
    by,
    why: noteWithinRoom(state, why),
    stop: true,
  });
  const endsMs = result.kind === "broken" ? (result.pending?.endsMs ?? 0) : 0;
  return Math.max(0, endsMs - state.clusterTimeMs);
}

/** Ends the runs and requests that no worker has claimed. */
function stopWaiting(
  state: ReplicatedState,
  found: Job,
  command: Stop,
): { stopped: number[]; cancelled: number } {
  const { slot, requested = false } = command;
  const isMeant = (one: number, hasBegun: boolean): boolean =>
    !requested && (slot === undefined ? hasBegun : one === slot);
  const stopped: number[] = [];
  let job = found;
  for (const run of found.open.filter(isWaiting)) {
    const last = state.jobs.attempts.of(job.name, run.slot).at(-1);
    if (!isMeant(run.slot, last !== undefined)) continue;
    stopped.push(run.slot);
    if (last === undefined) {
      const note = blamedNote(state, "stopped", command, "");
      job = giveUp(state, job, run.slot, { reason: "skipped", note });
    } else {
      state.jobs.attempts.delete(last);
      job = closeRun(state, job, asStopped(state, last, command));
    }
  }
  const { repeat } = job;
  const hasBegun = repeat !== null && repeat.failed + repeat.abandoned > 0 && !isRepeating(job);
  const last = hasBegun ? state.slots.find(job.name, repeat.slot) : undefined;
  if (last !== undefined && isMeant(last.slot, true)) {
    stopped.push(last.slot);
    job = closeRun(state, { ...job, repeat: null }, asStopped(state, last, command));
  } else if (
    hasBegun &&
    isMeant(repeat.slot, true) &&
    state.applying.format >= SINCE.requestOutlivesRecord
  ) {
    // The history has dropped the record of the last attempt.
    stopped.push(repeat.slot);
    job = withoutRepeat(job);
  }
  const next = withoutRequests(job, one => requested || one === slot);
  const count = ({ requests, repeat }: Job): number => requests.length + Number(repeat !== null);
  save(state, next);
  return { stopped, cancelled: count(job) - count(next) };
}

const asStopped = (state: ReadonlyState, last: ClosedSlot, blame: Blame): ClosedSlot => ({
  ...last,
  outcome: "failed",
  note: blamedNote(state, "stopped", blame, last.note),
  isStopped: true,
});
