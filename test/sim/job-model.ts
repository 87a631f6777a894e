/**
 * An independent model of jobs with a definition, fed with the log's commands and the creation and
 * deletion of claims. A run has one claim at a time and none after it has finished. Runs overlap
 * only if the definition allows it, and no run starts early, too late, or during a pause. No run
 * starts after a later time has passed, and no time is skipped for a holder that may be dead. A
 * time that passes during a run is skipped even if the leader reports it after that run.
 * A finished run is claimed again only on request, and never if it is done. A stopped run has
 * finished. job-requests-model.ts checks the order of requests.
 * No time is skipped when it passes during a requested run, or during a run that a request delayed.
 * Such a time waits until it runs, however many later times pass.
 */
import type {
  Change,
  Command,
  CommandResult,
  JobDefinition,
  OpenRun,
  PassedTimes,
  StateMachine,
} from "../../src/state/index.js";
import { sometimes } from "./coverage.js";
import { wrongRecord } from "./job-records.js";
import { JobRequestsModel } from "./job-requests-model.js";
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
  /** When the pause ends automatically, or 0. */
  pausedUntilMs: number;
  readonly requests: JobRequestsModel;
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
  /** The wall time at which a requested or delayed run last stopped making other runs wait. */
  repeatedMs: number;
  /** The runs that were waiting for a worker after the previous command. */
  waiting: OpenRun[];
  /** The wall time of the last event that started a run or may have prevented a start. */
  changedMs: number;
}

function isLate(
  { definition: { lateMs }, runs, repeatedMs }: ModelJob,
  slot: number,
  atMs: number,
): boolean {
  return !runs.has(slot) && lateMs > 0 && atMs > Math.max(slot, repeatedMs) + lateMs;
}

export class JobModel {
  readonly #machine: StateMachine;
  readonly #fail: (what: string) => never;
  readonly #jobs = new Map<string, ModelJob>();
  /** Claims that the current command has deleted. Its result tells whether they had an outcome. */
  #ended: Claim[] = [];
  /** The key of the claim that the current command has created, or "". */
  #claimedKey = "";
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
      const problem = job.requests.isRequested(claim.slot)
        ? this.#requestBegan(claim, job)
        : (this.#obstacleTo(job, claim.slot) ?? this.#overtaker(claim, job));
      if (problem !== null) this.#fail(`${key} claims a run ${problem}`);
      if (job.claims.size > 0) sometimes("runs of a job overlapped");
      const run = job.runs.get(claim.slot);
      if (run !== undefined)
        sometimes(run.failed > 0 ? "a run was retried" : "a run was taken over");
      job.claims.set(key, claim.slot);
      this.#claimedKey = key;
      job.changedMs = this.#machine.wallTimeMs;
    }
  }

  /** Returns what is wrong with a claim on a requested time, or null. */
  #requestBegan({ job: name, slot }: Pick<Claim, "job" | "slot">, job: ModelJob): string | null {
    const { jobs, slots, entryFormat } = this.#machine.state;
    const stored = jobs.get(name) ?? this.#fail(`${name} has lost its definition`);
    const floor = entryFormat < 7 ? (slots.job(name)?.floor ?? 0) : 0;
    const problem = job.requests.obstacleTo(slot, [...job.claims.values()], stored, floor);
    const run = job.runs.get(slot);
    if (slot !== job.requests.current && run !== undefined && run.outcome !== "done")
      job.runs.set(slot, { failed: 0, abandoned: 0, outcome: null });
    job.requests.began(slot);
    return this.#conflict(job, slot) ?? problem;
  }

  #conflict(job: ModelJob, slot: number): string | null {
    const outcome = job.runs.get(slot)?.outcome;
    if (outcome) return `that has finished (${outcome})`;
    for (const [key, claimed] of job.claims) {
      if (claimed === slot) return `that is already claimed by ${key}`;
      if (job.definition.overlap !== "allow") return `that overlaps ${key}`;
    }
    return null;
  }

  #obstacleTo(job: ModelJob, slot: number): string | null {
    const isManual = slot % 1_000 !== 0;
    const conflict = this.#conflict(job, slot);
    if (conflict !== null) return conflict;
    if (isManual) {
      if (!job.manualSlots.has(slot)) return "that nobody requested";
    } else {
      if (job.isPaused) return "of a paused job";
      if (slot > this.#reportedMs) return "before its time";
    }
    return isLate(job, slot, this.#machine.wallTimeMs) ? "that is too late to start" : null;
  }

  /** Describes a time after the claimed run that has passed, but has no record yet. */
  #overtaker({ job: name, slot }: Pick<Claim, "job" | "slot">, job: ModelJob): string | null {
    const { state, wallTimeMs } = this.#machine;
    if (!job.knowsNextTime || this.#isDelayed(job, slot)) return null;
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

  #reported({ job: name, lastMs }: PassedTimes, hasNextTime: boolean, nowMs: number): void {
    const { appliedIndex, state } = this.#machine;
    const job = this.#jobs.get(name);
    const stored = state.jobs.get(name);
    if (job === undefined || stored?.version !== appliedIndex) return;
    // A change of schedule in the same entry also sets the version, but leaves a period.
    if (stored.periods.length === 0 || !hasNextTime) job.knowsNextTime = hasNextTime;
    if (!hasNextTime) return;
    this.#checkDelayed(name, job, stored.open, nowMs);
    if (state.jobs.gapAt(name, lastMs)?.reason !== "skipped") {
      const isDue = stored.open.some(run => run.slot === lastMs && run.claimedBy === "nobody");
      const isSkipping = job.definition.overlap === "skip" && this.#isTimeOrdered;
      const wasRunning = lastMs < job.finishedMs && job.finishedMs <= state.wallTimeMs;
      if (isDue && isSkipping && wasRunning && !job.runs.has(lastMs))
        this.#fail(`${name} ${lastMs} is due, although a run was in progress at that time`);
      return;
    }
    // A time that is reported late may have been blocked by an earlier run.
    const mayBeSkipped = job.definition.overlap === "allow" || lastMs < stored.unblockedWallMs;
    for (const [key, slot] of mayBeSkipped ? [] : job.claims)
      if (slot === job.requests.current || this.#isDelayed(job, slot))
        this.#fail(`${name} ${lastMs} is skipped for ${key}, and so because of a request`);
    for (const [key, lease] of lastMs < stored.unblockedWallMs ? [] : job.inherited)
      if (!renewedLeases.has(lease))
        this.#fail(
          `${name} ${lastMs} is skipped for ${key}, whose lease this leader has not renewed`,
        );
  }

  #isDelayed({ definition, repeatedMs }: ModelJob, slot: number): boolean {
    const { entryFormat, wallTimeMs } = this.#machine;
    if (entryFormat < 7 || definition.overlap === "allow") return false;
    return slot < repeatedMs && repeatedMs <= wallTimeMs;
  }

  /** Checks that a report of the leader has kept the runs that wait because of a request. */
  #checkDelayed(name: string, job: ModelJob, open: readonly OpenRun[], nowMs: number): void {
    const { entryFormat, wallTimeMs } = this.#machine;
    if (entryFormat < 7 || job.definition.overlap === "allow") return;
    const isHeldUp = [...job.claims.values()].some(
      slot => slot === job.requests.current || this.#isDelayed(job, slot),
    );
    let isRetryDue = false;
    for (const { slot, retryAtMs } of job.waiting) {
      const run = open.find(one => one.slot === slot);
      const isDelayed = this.#isDelayed(job, slot);
      if (run === undefined && (isHeldUp || (isDelayed && !isLate(job, slot, nowMs))))
        this.#fail(`${name} ${slot} is given up after waiting because of a request`);
      isRetryDue ||= isDelayed && retryAtMs > 0 && run?.retryAtMs === 0;
    }
    if (!isRetryDue) return;
    job.repeatedMs = wallTimeMs;
    job.changedMs = wallTimeMs;
  }

  /** test/replica/features/jobs/job-catch-up.test.ts checks which times a delayed run blocks. */
  #unblocked(job: ModelJob, slot: number, outcome: string): void {
    const { entryFormat, wallTimeMs } = this.#machine;
    const isFinished = outcome === "done" || outcome === "failed";
    if (this.#isDelayed(job, slot)) {
      job.repeatedMs = wallTimeMs;
      job.finishedMs = 0;
    } else if (isFinished && entryFormat >= 6 && job.definition.overlap === "skip")
      job.finishedMs = wallTimeMs;
  }

  /** Checks a granted claim by the time that its node's clock showed. */
  #claimedInDoubt(name: string, key: string, doubtedMs: number): void {
    const job = this.#jobs.get(name);
    const slot = job?.claims.get(key);
    if (job === undefined || slot === undefined || job.requests.isRequested(slot)) return;
    if (slot % 1_000 === 0 && isLate(job, slot, this.#machine.wallTimeMs + doubtedMs))
      this.#fail(`${key} claims a run that is too late by a doubted clock`);
  }

  /** Counts the attempts that have ended. A claim that ended without an outcome is abandoned. */
  #settle(result: CommandResult | null): void {
    for (const { job: name, slot, isReclaimed } of this.#ended) {
      const isReported =
        result?.kind === "slotFinished" && result.job === name && result.slot === slot;
      const job = this.#jobs.get(name);
      if (job === undefined) continue;
      const reported = isReported ? result.outcome : "abandoned";
      const isStopped = job.requests.claimEnded(slot);
      const outcome = isStopped && reported !== "done" ? "stopped" : reported;
      const isRequested = slot === job.requests.current;
      if (isRequested && job.definition.overlap !== "allow")
        job.repeatedMs = this.#machine.wallTimeMs;
      const isCancelled = isRequested && job.requests.isCancelled;
      if (isCancelled) job.requests.current = null;
      if (outcome === "unused") continue;
      if (!isRequested) this.#unblocked(job, slot, outcome);
      const run = job.runs.get(slot) ?? { failed: 0, abandoned: 0, outcome: null };
      job.runs.set(slot, run);
      const { retries, onAbandon } = job.definition;
      const mayRepeat =
        outcome === "abandoned"
          ? ++run.abandoned < MAX_ABANDONED && isReclaimed && onAbandon === "reclaim"
          : outcome === "failed" && ++run.failed <= retries;
      if (!mayRepeat || isCancelled) run.outcome = outcome;
      if (!mayRepeat && isRequested) job.requests.current = null;
    }
    this.#ended = [];
  }

  answered(command: Command | null, result: CommandResult, again: boolean): void {
    this.#answered(command, result, again);
    this.#noteWaiting();
  }

  #noteWaiting(): void {
    for (const [name, job] of this.#jobs) {
      const open = this.#machine.state.jobs.get(name)?.open ?? [];
      job.waiting = open.filter(({ claimedBy }) => claimedBy === "nobody");
    }
  }

  #answered(command: Command | null, result: CommandResult, again: boolean): void {
    if (this.#ended.length > 0) this.#settle(again ? null : result);
    if (command?.kind === "job.claim" && command.doubtedMs !== undefined)
      this.#claimedInDoubt(command.job, this.#claimedKey, command.doubtedMs);
    this.#claimedKey = "";
    const nowMs = this.#machine.wallTimeMs;
    if (result.kind === "refused") {
      if (/_FULL$|REQUEST_EXPIRED/.test(result.code)) this.#limitedMs = nowMs;
      return;
    }
    if (again || command === null) return;
    if (command.kind === "job.due") {
      this.#reportedMs = Math.max(this.#reportedMs, command.nowMs);
      if (Math.abs(command.nowMs - nowMs) > SAME_CLOCK_MS) this.#isTimeOrdered = false;
      for (const passed of command.jobs) {
        this.#resumed(passed.job, command.nowMs);
        this.#reported(passed, command.nextMs !== undefined, command.nowMs);
      }
    } else if (command.kind === "job.request" && result.kind === "jobRequested") {
      const stored = this.#machine.state.jobs.get(command.job);
      if (stored) this.#jobs.get(command.job)?.requests.requested(command, result, stored);
    } else if (command.kind === "job.stop" && result.kind === "jobStopped") {
      const job = this.#jobs.get(command.job);
      if (job === undefined) return;
      job.requests.stopped(command, result, [...job.claims.values()]);
      for (const slot of result.stopped) {
        const run = job.runs.get(slot);
        if (run !== undefined) run.outcome = "stopped";
      }
      job.changedMs = nowMs;
    } else if (command.kind === "job.forget") {
      this.#jobs.delete(command.job);
    } else if (command.kind === "job.run" && result.kind === "jobStarted") {
      if (result.slot % 1_000 !== 0) this.#jobs.get(command.job)?.manualSlots.add(result.slot);
    } else if (result.kind === "jobChanged" && result.changed) {
      this.#control(command, nowMs);
    }
  }

  /** Notices that a pause has ended automatically, which must not happen early. */
  #resumed(name: string, nowMs: number): void {
    const job = this.#jobs.get(name);
    if (job?.isPaused !== true || this.#machine.state.jobs.get(name)?.isPaused !== false) return;
    if (job.pausedUntilMs === 0 || nowMs < job.pausedUntilMs)
      this.#fail(`${name} was resumed before the end of its pause`);
    job.isPaused = false;
    job.controlledMs = Math.max(nowMs, this.#machine.wallTimeMs);
    job.changedMs = Math.max(job.changedMs, job.pausedUntilMs);
  }

  #control(command: Command, nowMs: number): void {
    if (command.kind === "job.define") {
      const { job: name, definition } = command;
      const job: ModelJob = this.#jobs.get(name) ?? {
        definition,
        isPaused: false,
        schedules: [],
        changedMs: 0,
        controlledMs: 0,
        manualSlots: new Set(),
        runs: new Map(),
        claims: new Map(),
        inherited: new Map(),
        knowsNextTime: false,
        requests: new JobRequestsModel(this.#fail),
        finishedMs: 0,
        repeatedMs: 0,
        pausedUntilMs: 0,
        waiting: [],
      };
      this.#resumed(name, nowMs);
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
      job.pausedUntilMs = command.kind === "job.pause" && command.forMs ? nowMs + command.forMs : 0;
      job.controlledMs = nowMs;
      job.changedMs = nowMs;
    }
  }

  changed(name: string): void {
    this.#changed.add(name);
  }

  entryOver(): void {
    if (this.#ended.length > 0) this.#settle(null);
    this.#noteWaiting();
    const { state, wallTimeMs } = this.#machine;
    if (wallTimeMs < this.#wallMs && this.#jobs.size > 0) this.#isTimeOrdered = false;
    this.#wallMs = wallTimeMs;
    for (const name of this.#changed) {
      const job = this.#jobs.get(name);
      if (job === undefined || !name.startsWith(JOB_PREFIX)) continue;
      const stored = state.jobs.get(name) ?? this.#fail(`${name} has lost its definition`);
      job.requests.compare(stored, state.entryFormat);
      const problem = wrongRecord(state, stored, {
        ...job,
        wasAttempted: slot => job.runs.has(slot),
        repeating: [...job.claims.values()].find(slot => slot === job.requests.current) ?? null,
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
    if (job === undefined || this.#limitedMs > afterMs) return null;
    if (job.isPaused && job.pausedUntilMs === 0) return null;
    if (job.claims.size > 0 && job.definition.overlap !== "allow") return null;
    if (job.waiting.some(run => run.retryAtMs > afterMs && this.#isDelayed(job, run.slot)))
      return null;
    const { includes } = timingOf(job.definition);
    const first = Math.floor(Math.max(afterMs, job.changedMs, job.pausedUntilMs) / 1_000) + 1;
    for (let second = first; second * 1_000 < beforeMs; second++)
      if (includes(second)) return second * 1_000;
    return null;
  }
}
