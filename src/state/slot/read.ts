/** The known runs of a job: those claimed now, and those that are over and still remembered. */
import { ByteBudget } from "../byte-budget.js";
import type { ReadonlyState } from "../replicated-state.js";
import { type ClosedSlot, Slots } from "./slots.js";

/** What is remembered of one run of a job. */
export interface SlotRun {
  readonly slot: number;
  /** running: it is claimed, and its holder works on it. */
  readonly state: "running" | "done" | "failed" | "abandoned";
  /** The note given with its outcome; "" if there was none. */
  readonly note: string;
  /** The progress that its holder has reported. */
  readonly progress: string;
  readonly token: number;
  readonly owner: string;
  /** How long it was claimed, or has been so far; absent when that is forgotten. */
  readonly heldMs?: number;
  /** The leader's wall clock when it ended. */
  readonly endedWallMs?: number;
}

export interface JobView {
  readonly name: string;
  /** How many runs that are over are remembered. */
  readonly runs: number;
  /** That of the last slot; null: none is remembered. */
  readonly last: ClosedSlot | null;
}

export interface JobList {
  readonly jobs: readonly JobView[];
  readonly more: boolean;
}

export interface SlotRunList {
  /** The last slot first. */
  readonly runs: readonly SlotRun[];
  readonly more: boolean;
  /** All runs of slots below it are over and forgotten. */
  readonly floor: number;
}

/** How many queues are examined for claims that are held now. */
const MAX_EXAMINED = 10_000;
const RUN_BYTES = 128;

/** The greatest slot first; only those below `before`, if given. */
export function listSlotRuns(
  state: ReadonlyState,
  job: string,
  before: number | null,
  limit: number,
): SlotRunList {
  const budget = new ByteBudget(state.limits.maxRangeBytes);
  const runs: SlotRun[] = [];
  let more = false;
  const show = (run: SlotRun): boolean => {
    const bytes = RUN_BYTES + run.owner.length + run.note.length + run.progress.length;
    more = runs.length >= limit || !budget.take(bytes);
    if (!more) runs.push(run);
    return !more;
  };
  const claimed = claimedRuns(state, job, before ?? Number.MAX_SAFE_INTEGER);
  const showClaimedAbove = (slot: number): boolean => {
    while ((claimed.at(-1)?.slot ?? -1) > slot) if (!show(claimed.pop() as SlotRun)) return false;
    return true;
  };
  state.slots.eachBackward(
    job,
    before,
    closed => showClaimedAbove(closed.slot) && show(closedRun(state, closed)),
  );
  if (!more) showClaimedAbove(-1);
  return { runs, more, floor: state.slots.job(job)?.floor ?? 0 };
}

export function listJobs(
  state: ReadonlyState,
  prefix: string,
  after: string,
  limit: number,
): JobList {
  const budget = new ByteBudget(state.limits.maxRangeBytes);
  const jobs: JobView[] = [];
  let more = false;
  const from = after >= prefix && after !== "" ? `${after}\0` : prefix;
  state.slots.jobs.scan(from, null, (name, { closed }) => {
    if (!name.startsWith(prefix)) return false;
    more = jobs.length >= limit || !budget.take(RUN_BYTES + name.length);
    if (more) return false;
    let last: ClosedSlot | null = null;
    state.slots.eachBackward(name, null, slot => {
      last = slot;
      return false;
    });
    jobs.push({ name, runs: closed, last });
    return true;
  });
  return { jobs, more };
}

function closedRun(state: ReadonlyState, closed: ClosedSlot): SlotRun {
  const { slot, outcome, note, token, owner, endedWallMs } = closed;
  const held = closed.heldMs === null ? heldBefore(state, closed) : { heldMs: closed.heldMs };
  return { slot, state: outcome, note, progress: "", token, owner, endedWallMs, ...held };
}

/**
 * For runs that ended before the duration was stored: takes it from the remembered ended requests.
 */
function heldBefore(state: ReadonlyState, { job, slot, token }: ClosedSlot): { heldMs?: number } {
  const ended = state.endedRequests.byToken(Slots.queueOf(job, slot), token);
  return ended === undefined ? {} : { heldMs: Math.max(0, ended.endedMs - ended.sinceMs) };
}

/** In order of their slots. */
function claimedRuns(state: ReadonlyState, job: string, before: number): SlotRun[] {
  const runs: SlotRun[] = [];
  let looked = 0;
  state.lockQueues.scan(Slots.queueOf(job, 0), Slots.queueOf(job, before), queue => {
    const [key = ""] = queue.size === 0 ? [] : queue.keys(0, 1);
    const record = state.kv.get(key);
    const request = record?.request ?? null;
    const claim = request?.extra.claim ?? null;
    if (record !== undefined && request !== null && claim?.job === job)
      runs.push({
        slot: claim.slot,
        state: "running",
        note: "",
        progress: request.extra.progress,
        token: record.createRevision,
        owner: request.owner,
        heldMs: Math.max(0, state.clusterTimeMs - request.grantedAt.ms),
      });
    return ++looked < MAX_EXAMINED;
  });
  return runs;
}
