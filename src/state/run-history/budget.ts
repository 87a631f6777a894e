/**
 * Decides how much of the state jobs and their past runs may use. The values in this file affect
 * the results of commands, so they are part of the log entry format.
 */
import { type Refusal, refuse } from "../command/result.js";
import { totalBytes } from "../kv/check.js";
import type { ReadonlyState, ReplicatedState } from "../replicated-state.js";
import { updateRanking } from "./ranking.js";
import { keptRuns, reserveFor } from "./reserve.js";

// Each of these values is a fraction of `maxStateBytes`.
/** The share of job definitions and their histories together. */
const JOBS_SHARE = 1 / 2;
/** Older runs also give way to other data, so that the state stays below this size. */
const ROOMY = 3 / 4;
/** Since format 7, other data cannot displace this much history, because a peak may be brief. */
const GUARANTEED_RECORDS = 1 / 8;
/** Above this size, jobs that exceed their share lose even their latest runs. */
const TIGHT = 9 / 10;
/** Above this size, jobs that exceed their share cannot repeat a run. */
const NEARLY_FULL = 19 / 20;
/** The most that the output of attempts may use, as a part of the jobs' share. */
const OUTPUT_SHARE = 1 / 8;
/** Older runs give way to this much output, because a full history is the normal state. */
const GUARANTEED_OUTPUT = 1 / 32;

const part = ({ limits }: ReadonlyState, fraction: number): number =>
  Math.floor(limits.maxStateBytes * fraction);

const describingBytes = ({ descriptions, reports }: ReadonlyState): number =>
  descriptions.bytes + reports.bytes;

const overShare = (state: ReadonlyState): number =>
  state.slots.bytes + state.jobs.bytes + describingBytes(state) - part(state, JOBS_SHARE);

const above = (state: ReadonlyState, fraction: number): number =>
  totalBytes(state) - part(state, fraction);

const freeBytes = (state: ReadonlyState): number =>
  -Math.max(overShare(state), above(state, ROOMY));

function guaranteedOutputBytes(state: ReadonlyState): number {
  const bytes = part(state, GUARANTEED_OUTPUT);
  return state.entryFormat < 7 ? Math.max(0, Math.min(bytes, -above(state, TIGHT))) : bytes;
}

/** Returns by how many bytes the history is too large. A negative number is the free space. */
export function excessBytes(state: ReadonlyState): number {
  const outputBytes = Math.min(state.outputs.bytes, guaranteedOutputBytes(state));
  const excess = outputBytes - freeBytes(state);
  if (state.entryFormat < 7) return excess;
  const borrowedBytes = state.runLedger.bytes - part(state, GUARANTEED_RECORDS);
  return Math.max(outputBytes + overShare(state), Math.min(excess, borrowedBytes));
}

/**
 * Like `excessBytes`, for the latest runs of each job. They fit into the share unless their notes
 * are long or they have many attempts, or the jobs were admitted under a higher limit.
 */
export const urgentExcessBytes = (state: ReadonlyState): number =>
  Math.min(overShare(state), above(state, TIGHT));

/** Returns the size up to which the history may currently grow. */
export const budgetBytes = (state: ReadonlyState): number =>
  Math.max(0, state.runLedger.bytes - excessBytes(state));

/** Beyond its guarantee, output may use only the space that the records could still grow into. */
export const outputBudgetBytes = (state: ReadonlyState): number =>
  Math.max(guaranteedOutputBytes(state), Math.min(part(state, OUTPUT_SHARE), freeBytes(state)));

/** Returns the part of the share that definitions and the latest runs need, and the share. */
export const jobsShare = (state: ReadonlyState): { usedBytes: number; maxBytes: number } => ({
  usedBytes: state.jobs.definedBytes + describingBytes(state) + state.runLedger.reservedBytes,
  maxBytes: part(state, JOBS_SHARE),
});

const jobsFull = (state: ReadonlyState): Refusal =>
  refuse("STATE_FULL", {
    limitBytes: part(state, JOBS_SHARE),
    jobs: state.runLedger.accounts.size,
  });

/** Checks that the share has room for a job with this many runs, and for `moreBytes`. */
function checkReserve(state: ReplicatedState, job: string, runs: number, moreBytes: number) {
  updateRanking(state);
  const reserved = state.runLedger.accounts.get(job)?.reservedBytes ?? 0;
  const growth = reserveFor(state, job, runs) - reserved + moreBytes;
  const { usedBytes, maxBytes } = jobsShare(state);
  return growth > 0 && usedBytes + growth > maxBytes ? jobsFull(state) : null;
}

export function checkDescription(state: ReplicatedState, growth: number): Refusal | null {
  updateRanking(state);
  const { usedBytes, maxBytes } = jobsShare(state);
  return growth > 0 && usedBytes + growth > maxBytes ? jobsFull(state) : null;
}

/** A new definition reserves the space for all runs that the job is going to keep. */
export function checkNewJob(state: ReplicatedState, job: string, bytes: number): Refusal | null {
  return state.applying.format < 6 ? null : checkReserve(state, job, keptRuns(state), bytes);
}

/**
 * A job without a definition may never run again, so a new name needs room for only one run.
 * Dropping records cannot limit the attempts of open runs, so a repeat fails before locks would.
 */
export function checkNewAttempt(state: ReplicatedState, job: string, slot: number): Refusal | null {
  if (state.applying.format < 6) return null;
  const isPressed = overShare(state) > 0 && above(state, NEARLY_FULL) > 0;
  if (isPressed && state.jobs.attempts.latest(job, slot)?.slot === slot) return jobsFull(state);
  updateRanking(state);
  return state.runLedger.accounts.has(job) ? null : checkReserve(state, job, 1, 0);
}
