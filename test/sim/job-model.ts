/**
 * An independent model of jobs with a definition, fed with the log's commands and the creation and
 * deletion of claims. A run has one claim at a time and none after it has finished. Runs overlap
 * only if the definition allows it, and no run starts early, too late, or during a pause. No run
 * starts after a later time has passed, and no time is skipped for a holder that may be dead. A
 * time that passes during a run is skipped even if the leader reports it after that run.
 */
import type {
  Change,
  Command,
  CommandResult,
  JobDefinition,
  PassedTimes,
  StateMachine,
} from "../../src/state/index.js";
import { sometimes } from "./coverage.js";
import { wrongRecord } from "./job-records.js";
import { JOB_PREFIX, type Timing, timingOf } from "./job-schedules.js";
import { renewedLeases } from "./renewals.js";

/** The documented number of lost attempts after which a run is not taken over again. */
const MAX_ABANDONED = 3;
/** The wall times of a `job.due` and of its entry differ by less unless a clock has jumped. */
const SAME_CLOCK_MS = 500;
/** For this long after a change of schedule, a run may start although a new time has passed. */
const RESCHEDULED_MS = 1_000;
/** Every schedule in job-schedules.ts has a time within this many seconds. */
const LONGEST_PERIOD_S = 3;

interface Run {
  failed: number;
  abandoned: number;
  /** The final outcome, if the run has one. */
  outcome: string | null;
}

interface Claim {
  readonly job: string;
  readonly slot: number;
  readonly isReclaimed: boolean;
}

interface ModelJob {
  definition: JobDefinition;
  isPaused: boolean;
  readonly schedules: { readonly fromMs: number; readonly timing: Timing }[];
  readonly manualSlots: Set<number>;
  /** The runs that have had an attempt which was not given back. */
  readonly runs: Map<number, Run>;
  /** The slot of each claim, by key. */
  readonly claims: Map<string, number>;
  /** The lease of each claim from an earlier term, by key. A new definition clears the map. */
  readonly inherited: Map<string, string>;
  /** The wall time at which the job was last defined, paused or resumed. */
  controlledMs: number;
  /** Whether the job's times were last reported in format 6, which holds back overtaken runs. */
  knowsNextTime: boolean;
  /** The wall time at which a holder last reported an outcome while `overlap` was `skip`. */
  finishedMs: number;
  /** The wall time of the last event that started a run or may have prevented a start. */
  changedMs: number;
}

export class JobModel {
  readonly #machine: StateMachine;
  readonly #fail: (what: string) => never;
  readonly #jobs = new Map<string, ModelJob>();
  /** Claims that the current command has deleted. Its result tells whether they had an outcome. */
  #ended: Claim[] = [];
  readonly #changed = new Set<string>();
  #wallMs = 0;
  /** The latest time that a leader has reported in `job.due`. */
  #reportedMs = 0;
  #isTimeOrdered = true;
  /** When a command was last rejected because of a limit. Workers pause after such an error. */
  #limitedMs = 0;

  constructor(machine: StateMachine, fail: (what: string) => never) {
    this.#machine = machine;
    this.#fail = fail;
  }

  get names(): readonly string[] {
    return [...this.#jobs.keys()];
  }

  termBegan(): void {
    renewedLeases.clear();
    for (const { claims, inherited } of this.#jobs.values())
      for (const key of claims.keys())
        inherited.set(key, this.#machine.state.kv.get(key)?.lease ?? "");
  }

  wrote({ key, record, prev }: Change): void {
    const claim = (record ?? prev)?.request?.extra.claim ?? null;
    if (claim === null || !claim.job.startsWith(JOB_PREFIX)) return;
    const job = this.#jobs.get(claim.job);
    if (job === undefined) return;
    if (record === null) {
      job.claims.delete(key);
      job.inherited.delete(key);
      if (job.definition.overlap !== "allow") job.changedMs = this.#machine.wallTimeMs;
      this.#ended.push({ ...claim, isReclaimed: claim.onAbandon === "reclaim" });
    } else if (prev === null) {
      this.#settle(null);
      const problem = this.#obstacleTo(job, claim.slot) ?? this.#overtaker(claim, job);
      if (problem !== null) this.#fail(`${key} claims a run ${problem}`);
      if (job.claims.size > 0) sometimes("runs of a job overlapped");
      const run = job.runs.get(claim.slot);
      if (run !== undefined)
        sometimes(run.failed > 0 ? "a run was retried" : "a run was taken over");
      job.claims.set(key, claim.slot);
      job.changedMs = this.#machine.wallTimeMs;
    }
  }

  #obstacleTo(job: ModelJob, slot: number): string | null {
    const { overlap, lateMs } = job.definition;
    const run = job.runs.get(slot);
    const isManual = slot % 1_000 !== 0;
    if (run?.outcome) return `that has finished (${run.outcome})`;
    for (const [key, claimed] of job.claims) {
      if (claimed === slot) return `that is already claimed by ${key}`;
      if (overlap !== "allow") return `that overlaps ${key}`;
    }
    if (isManual) {
      if (!job.manualSlots.has(slot)) return "that nobody requested";
    } else {
      if (job.isPaused) return "of a paused job";
      if (slot > this.#reportedMs) return "before its time";
    }
    const isLate = run === undefined && lateMs > 0 && this.#machine.wallTimeMs > slot + lateMs;
    return isLate ? "that is too late to start" : null;
  }

  /** Describes a time after the claimed run that has passed, but has no record yet. */
  #overtaker({ job: name, slot }: Pick<Claim, "job" | "slot">, job: ModelJob): string | null {
    const { state, wallTimeMs } = this.#machine;
    if (!job.knowsNextTime) return null;
    // A manual run can have a later time than the one that passed, and then overtakes that time.
    if (job.isPaused || slot % 1_000 !== 0 || !this.#isTimeOrdered) return null;
    const throughMs = state.jobs.get(name)?.throughMs ?? 0;
    const first = Math.floor(Math.max(throughMs, job.controlledMs + RESCHEDULED_MS) / 1_000) + 1;
    const last = Math.min(first + LONGEST_PERIOD_S, wallTimeMs / 1_000);
    for (let second = first; second <= last; second++)
      if (timingOf(job.definition).includes(second))
        return `that was overtaken at ${second * 1_000}`;
    return null;
  }

  #reported({ job: name, lastMs }: PassedTimes, hasNextTime: boolean): void {
    const { appliedIndex, state } = this.#machine;
    const job = this.#jobs.get(name);
    const stored = state.jobs.get(name);
    if (job === undefined || stored?.version !== appliedIndex) return;
    // A change of schedule in the same entry also sets the version, but leaves a period.
    if (stored.periods.length === 0 || !hasNextTime) job.knowsNextTime = hasNextTime;
    if (!hasNextTime) return;
    if (state.jobs.gapAt(name, lastMs)?.reason !== "skipped") {
      const isDue = stored.open.some(run => run.slot === lastMs && run.claimedBy === "nobody");
      const isSkipping = job.definition.overlap === "skip" && this.#isTimeOrdered;
      const wasRunning = lastMs < job.finishedMs && job.finishedMs <= state.wallTimeMs;
      if (isDue && isSkipping && wasRunning && !job.runs.has(lastMs))
        this.#fail(`${name} ${lastMs} is due, although a run was in progress at that time`);
      return;
    }
    for (const [key, lease] of job.inherited)
      if (!renewedLeases.has(lease))
        this.#fail(
          `${name} ${lastMs} is skipped for ${key}, whose lease this leader has not renewed`,
        );
  }

  /** Counts the attempts that have ended. A claim that ended without an outcome is abandoned. */
  #settle(result: CommandResult | null): void {
    for (const { job: name, slot, isReclaimed } of this.#ended) {
      const isReported =
        result?.kind === "slotFinished" && result.job === name && result.slot === slot;
      const outcome = isReported ? result.outcome : "abandoned";
      const job = this.#jobs.get(name);
      if (job === undefined || outcome === "unused") continue;
      if (
        outcome !== "abandoned" &&
        job.definition.overlap === "skip" &&
        this.#machine.entryFormat >= 6
      )
        job.finishedMs = this.#machine.wallTimeMs;
      const run = job.runs.get(slot) ?? { failed: 0, abandoned: 0, outcome: null };
      job.runs.set(slot, run);
      const { retries, onAbandon } = job.definition;
      const mayRepeat =
        outcome === "abandoned"
          ? ++run.abandoned < MAX_ABANDONED && isReclaimed && onAbandon === "reclaim"
          : outcome === "failed" && ++run.failed <= retries;
      if (!mayRepeat) run.outcome = outcome;
    }
    this.#ended = [];
  }

  answered(command: Command | null, result: CommandResult, again: boolean): void {
    if (this.#ended.length > 0) this.#settle(again ? null : result);
    const nowMs = this.#machine.wallTimeMs;
    if (result.kind === "refused") {
      if (/_FULL$|REQUEST_EXPIRED/.test(result.code)) this.#limitedMs = nowMs;
      return;
    }
    if (again || command === null) return;
    if (command.kind === "job.due") {
      this.#reportedMs = Math.max(this.#reportedMs, command.nowMs);
      if (Math.abs(command.nowMs - nowMs) > SAME_CLOCK_MS) this.#isTimeOrdered = false;
      for (const passed of command.jobs) this.#reported(passed, command.nextMs !== undefined);
    } else if (command.kind === "job.forget") {
      this.#jobs.delete(command.job);
    } else if (command.kind === "job.run" && result.kind === "jobStarted") {
      if (result.slot % 1_000 !== 0) this.#jobs.get(command.job)?.manualSlots.add(result.slot);
    } else if (result.kind === "jobChanged" && result.changed) {
      this.#control(command, nowMs);
    }
  }

  #control(command: Command, nowMs: number): void {
    if (command.kind === "job.define") {
      const { job: name, definition } = command;
      const job: ModelJob = this.#jobs.get(name) ?? {
        ...{ definition, isPaused: false, schedules: [], changedMs: 0, controlledMs: 0 },
        ...{ manualSlots: new Set(), runs: new Map(), claims: new Map(), inherited: new Map() },
        knowsNextTime: false,
        finishedMs: 0,
      };
      this.#jobs.set(name, job);
      // An entry's time can be slightly older than that of a `job.due` before it in the entry.
      const fromMs = Math.max(nowMs, this.#machine.state.jobs.get(name)?.throughMs ?? 0);
      job.schedules.push({ fromMs, timing: timingOf(definition) });
      job.definition = definition;
      // The leader may have evaluated the job while it allowed overlaps.
      job.inherited.clear();
      job.controlledMs = nowMs;
      job.changedMs = nowMs;
    } else if (command.kind === "job.pause" || command.kind === "job.resume") {
      const job = this.#jobs.get(command.job) ?? this.#fail(`${command.job} is not defined`);
      job.isPaused = command.kind === "job.pause";
      job.controlledMs = nowMs;
      job.changedMs = nowMs;
    }
  }

  changed(name: string): void {
    this.#changed.add(name);
  }

  entryOver(): void {
    if (this.#ended.length > 0) this.#settle(null);
    const { state, wallTimeMs } = this.#machine;
    if (wallTimeMs < this.#wallMs && this.#jobs.size > 0) this.#isTimeOrdered = false;
    this.#wallMs = wallTimeMs;
    for (const name of this.#changed) {
      const job = this.#jobs.get(name);
      if (job === undefined || !name.startsWith(JOB_PREFIX)) continue;
      const stored = state.jobs.get(name) ?? this.#fail(`${name} has lost its definition`);
      const problem = wrongRecord(state, stored, {
        ...job,
        wasAttempted: slot => job.runs.has(slot),
        isTimeOrdered: this.#isTimeOrdered,
      });
      if (problem !== null) this.#fail(problem);
    }
    this.#changed.clear();
  }

  /**
   * Returns a scheduled time between the two wall times since which the job has started no run,
   * although nothing in the log has prevented that. Returns null if there is no such time.
   */
  unstarted(name: string, afterMs: number, beforeMs: number): number | null {
    const job = this.#jobs.get(name);
    if (job === undefined || job.isPaused || this.#limitedMs > afterMs) return null;
    if (job.claims.size > 0 && job.definition.overlap !== "allow") return null;
    const { includes } = timingOf(job.definition);
    const first = Math.floor(Math.max(afterMs, job.changedMs) / 1_000) + 1;
    for (let second = first; second * 1_000 < beforeMs; second++)
      if (includes(second)) return second * 1_000;
    return null;
  }
}
