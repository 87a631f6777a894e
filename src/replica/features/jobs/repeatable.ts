/**
 * Finds the past times of a job that can run again. The state cannot, because it has no calendar.
 */
import { LIMITS, type ResultOf } from "holdfast-protocol";
import type { Timetable } from "../../../cron/index.js";
import {
  type Gap,
  gapAround,
  isManual,
  isRepeatable,
  type Job,
  RESTORED,
  type ReadonlyState,
  type RequestedTime,
  scheduledSinceMs,
  standingOf,
  wasStopped,
} from "../../../state/index.js";
import { timetableOf } from "./timetable.js";

type Preview = ResultOf<"job.preview">;
type ListedTime = Preview["times"][number];

export class RepeatableTimes {
  readonly #state: ReadonlyState;
  readonly #job: Job;
  readonly #nowMs: number;
  readonly #sinceMs: number;
  readonly #timetable: Timetable;
  /** The results of `#next`. Consecutive times are each other's neighbours. */
  readonly #following = new Map<number, number>();
  /** The latest time that `withNeighbours` has found in the schedule. */
  #last: RequestedTime | null = null;

  constructor(state: ReadonlyState, job: Job, nowMs: number) {
    this.#state = state;
    this.#job = job;
    this.#nowMs = Math.max(nowMs, state.wallTimeMs);
    this.#sinceMs = scheduledSinceMs(job);
    this.#timetable = timetableOf(job.definition);
  }

  /** The first scheduled time that has no record, or 0. */
  get unrecordedMs(): number {
    return this.#timetable.next(this.#job.throughMs) ?? 0;
  }

  /** Adds the time's neighbours in the schedule, if the state needs them. */
  withNeighbours(slot: number): RequestedTime {
    const unchecked = { slot, previousMs: 0, nextMs: 0 };
    if (slot <= this.#sinceMs || slot > this.#nowMs || isManual(slot)) return unchecked;
    const job = this.#job;
    if (slot <= job.throughMs && gapAround(this.#state, job.name, slot) === undefined)
      return unchecked;
    const previousMs = this.#previous(slot);
    if (this.#next(previousMs) !== slot) return unchecked;
    // An earlier schedule is not stored, so any whole second may have been one of its times.
    const earliestMs = Math.floor(this.#sinceMs / 1_000) * 1_000;
    this.#last = { slot, previousMs: Math.max(previousMs, earliestMs), nextMs: this.#next(slot) };
    return this.#last;
  }

  /**
   * Lists the oldest failed, abandoned, missed and skipped times that could be requested now.
   * Leaves out the times that an operator has stopped, or that a lost cluster may have run.
   */
  inRange(fromMs: number, untilMs = this.#nowMs): Preview {
    const state = this.#state;
    const { name, requests, repeat } = this.#job;
    const toMs = Math.min(untilMs, this.#nowMs);
    const firstMs = Math.max(fromMs, state.slots.job(name)?.floor ?? 0);
    const room = LIMITS.jobRequests - requests.length;
    const seen = new Set([...requests.map(({ slot }) => slot), repeat?.slot]);
    const doubtful = new Set(this.#job.doubtfulSlots);
    const times: ListedTime[] = [];
    let [restored, olderSchedule, ofGaps] = [false, false, 0];
    const add = (slot: number): boolean => {
      if (slot < firstMs || slot > toMs || isManual(slot) || seen.has(slot)) return false;
      seen.add(slot);
      const standing = standingOf(state, this.#job, slot, this.#nowMs);
      const kind = standing.kind === "gap" ? standing.gap.reason : standing.kind;
      if (kind !== "failed" && kind !== "abandoned" && kind !== "missed" && kind !== "skipped")
        return false;
      restored ||= doubtful.has(slot);
      if (doubtful.has(slot) || wasStopped(state, name, slot, standing)) return false;
      times.push({ slot, state: kind });
      return true;
    };
    for (const slot of this.#unsuccessful()) add(slot);
    state.jobs.gaps.each(name, gap => {
      if (gap.lastSlot < firstMs || gap.reason === "paused" || gap.slot > toMs)
        return gap.slot <= toMs;
      if (gap.note === RESTORED) {
        restored = true;
        return true;
      }
      olderSchedule ||= gap.slot < gap.lastSlot && Math.max(gap.slot, firstMs) <= this.#sinceMs;
      for (const slot of this.#timesOf(gap, firstMs, toMs))
        if (add(slot) && ++ofGaps > room) return false;
      return true;
    });
    times.sort((a, b) => a.slot - b.slot);
    return { times: times.slice(0, room), more: times.length > room, restored, olderSchedule };
  }

  /** Returns the nearest times before and after `slot` that can be requested. */
  nearest(slot: number): number[] {
    const nearMs = Math.min(slot, this.#nowMs);
    const candidates = [
      ...this.#unsuccessful(),
      this.#timetable.latest(nearMs) ?? 0,
      this.#next(Math.max(nearMs, this.#sinceMs)),
    ];
    this.#state.jobs.gaps.each(this.#job.name, gap => candidates.push(gap.slot, gap.lastSlot) > 0);
    candidates.sort((a, b) => a - b);
    const isValid = (one: number): boolean => {
      const standing = standingOf(this.#state, this.#job, one, this.#nowMs);
      return !isManual(one) && isRepeatable(standing, one > this.#sinceMs);
    };
    const before = candidates.filter(one => one < slot).reverse();
    const after = candidates.filter(one => one > slot);
    return [before.find(isValid), after.find(isValid)].filter(one => one !== undefined);
  }

  /** Says why a time cannot be requested although no run has it. */
  problemWith(slot: number): string {
    if (slot > this.#nowMs) return "is in the future";
    if (slot > this.#sinceMs)
      return this.#timetable.latest(slot) === slot
        ? "has no record yet, or no longer has one"
        : "is not a scheduled time of this job";
    return gapAround(this.#state, this.#job.name, slot) === undefined
      ? "has no record and precedes the job's current schedule"
      : "precedes the job's current schedule, and the earlier schedule is not stored";
  }

  /** Returns the slots that have an attempt which did not succeed. */
  #unsuccessful(): number[] {
    const { name } = this.#job;
    const slots: number[] = [];
    this.#state.slots.eachBackward(name, null, ({ slot, outcome }) => {
      if (outcome !== "done") slots.push(slot);
      return true;
    });
    this.#state.jobs.attempts.each(name, ({ slot }) => slots.push(slot) > 0);
    return slots;
  }

  *#timesOf(gap: Gap, fromMs: number, toMs: number): Iterable<number> {
    if (gap.slot === gap.lastSlot) {
      yield gap.slot;
      return;
    }
    const lastMs = Math.min(gap.lastSlot, toMs);
    const afterMs = Math.max(gap.slot - 1, fromMs - 1, this.#sinceMs);
    let slot = this.#timetable.next(afterMs) ?? 0;
    for (; slot > 0 && slot <= lastMs; slot = this.#next(slot)) yield slot;
  }

  /**
   * Returns the last scheduled time before `slot`. The interval after the time that was looked up
   * before is usually a good guess, which costs far fewer evaluations than a search.
   */
  #previous(slot: number): number {
    const last = this.#last;
    if (last?.nextMs === slot) return last.slot;
    if (last !== null && last.nextMs > 0) {
      const guessMs = this.#next(slot - Math.floor(1.5 * (last.nextMs - last.slot)));
      if (guessMs > 0 && guessMs < slot && this.#next(guessMs) === slot) return guessMs;
    }
    return this.#timetable.latest(slot - 1) ?? slot - 1;
  }

  /** Returns the first scheduled time after `afterMs`, or 0. */
  #next(afterMs: number): number {
    let nextMs = this.#following.get(afterMs);
    if (nextMs === undefined) {
      nextMs = this.#timetable.next(afterMs) ?? 0;
      this.#following.set(afterMs, nextMs);
    }
    return nextMs;
  }
}
