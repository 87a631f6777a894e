/**
 * The leader's duty to make runs due. The scheduler keeps one deadline per job, which it derives
 * from the replicated state alone, so a new leader continues exactly where the old one stopped.
 * Proposing the same times twice is harmless, because `job.due` names the job's version.
 */
import { DeadlineHeap } from "../../base/deadline-heap.js";
import type { Term } from "../../base/ids.js";
import type { Clock } from "../../base/ports.js";
import { type Job, nextRunDeadlineMs, type PassedTimes } from "../../state/index.js";
import { OF_CLUSTER } from "../access/caller.js";
import type { ReplicaCore } from "../core.js";
import { nextDueMs, passedTimes } from "./timetable.js";
import { TrustedClock, type TrustedClockPorts } from "./trusted-clock.js";

const JOBS_PER_COMMAND = 250;
/** Limits the deadlines that one event-loop iteration computes to about 10 ms of work. */
const JOBS_PER_TURN = 1_000;
/**
 * Runs that are due together should enter the log together. Otherwise the later runs wait behind
 * the outcomes of the earlier ones. This many take about 30 ms to propose.
 */
const DUE_PER_TURN = 5_000;
/** The scheduler wakes at least this often, because its timer does not follow the wall clock. */
const MAX_SLEEP_MS = 1_000;
const RETRY_MS = 50;

export interface SchedulerPorts extends Omit<TrustedClockPorts, "compared"> {
  readonly clock: Clock;
  readonly core: () => ReplicaCore;
  /** Asks for a call of `flush` at the end of the event-loop iteration. */
  readonly schedule: () => void;
}

export class JobScheduler {
  readonly #ports: SchedulerPorts;
  readonly #clock: TrustedClock;
  /** The wall time at which each job next needs a command. */
  readonly #deadlines = new DeadlineHeap<string>();
  /** Jobs whose deadline must be computed again. */
  readonly #changed = new Set<string>();
  #term: Term | null = null;
  #isAwake = false;
  #cancelTimer: (() => void) | null = null;

  constructor(ports: SchedulerPorts) {
    this.#ports = ports;
    this.#clock = new TrustedClock({ ...ports, compared: () => this.#wake() });
  }

  /** Called when this node becomes the serving leader. */
  begin(term: Term): void {
    this.#term = term;
    this.#ports.core().machine.state.jobs.defined.scan("", null, name => {
      this.changed(name);
      return true;
    });
  }

  end(): void {
    this.#term = null;
    this.#isAwake = false;
    this.#deadlines.clear();
    this.#changed.clear();
    this.#clock.reset();
    this.#cancelTimer?.();
  }

  changed(name: string): void {
    if (this.#term === null) return;
    this.#changed.add(name);
    this.#wake();
  }

  /**
   * Returns the wall time for the header of a log entry. Commands of jobs compare it with due
   * times, so it must not include a jump that the scheduler ignores.
   */
  wallMs(): number {
    const hasJobs = this.#term !== null && this.#ports.core().machine.state.jobs.defined.size > 0;
    return hasJobs ? this.#clock.believedMs() : this.#ports.time.wallMs();
  }

  tick(): void {
    this.#clock.observe();
  }

  /** Runs at the end of an event-loop iteration, before the proposals are flushed. */
  flush(): void {
    const term = this.#term;
    if (!this.#isAwake || term === null) return;
    this.#isAwake = false;
    this.#computeDeadlines();
    if (this.#deadlines.size === 0 && this.#changed.size === 0) return;
    const nowMs = this.#clock.nowMs();
    if (nowMs === null) {
      this.#sleep(RETRY_MS);
      return;
    }
    let isRefused = false;
    for (let count = 0; count < DUE_PER_TURN && !isRefused; count += JOBS_PER_COMMAND) {
      if (this.#deadlines.nextDeadline() > nowMs) break;
      isRefused = !this.#propose(this.#takeDue(nowMs), nowMs, term);
    }
    const untilNextMs = this.#changed.size > 0 ? 0 : this.#deadlines.nextDeadline() - nowMs;
    this.#sleep(isRefused ? RETRY_MS : Math.min(Math.max(0, untilNextMs), MAX_SLEEP_MS));
  }

  #computeDeadlines(): void {
    const { state } = this.#ports.core().machine;
    let count = 0;
    for (const name of this.#changed) {
      if (count++ === JOBS_PER_TURN) return;
      this.#changed.delete(name);
      const job = state.jobs.get(name);
      if (job === undefined) this.#deadlines.delete(name);
      else this.#deadlines.set(name, this.#deadlineOf(job));
    }
  }

  #deadlineOf(job: Job): number {
    if (job.periods.length > 0) return 0;
    const { state } = this.#ports.core().machine;
    return Math.min(nextDueMs(job) ?? Number.MAX_SAFE_INTEGER, nextRunDeadlineMs(state, job));
  }

  #takeDue(nowMs: number): PassedTimes[] {
    const { jobs } = this.#ports.core().machine.state;
    const due: PassedTimes[] = [];
    while (due.length < JOBS_PER_COMMAND) {
      const name = this.#deadlines.popDue(nowMs);
      if (name === undefined) break;
      const job = jobs.get(name);
      if (job !== undefined) due.push(passedTimes(job, nowMs));
    }
    return due;
  }

  /** Returns false if the command was rejected at once. */
  #propose(jobs: readonly PassedTimes[], nowMs: number, term: Term): boolean {
    // A command that takes effect reports its jobs as changed. The others need a new deadline too,
    // but not at once, so that a command that keeps failing does not fill the log.
    const settled = (): void => {
      this.#ports.clock.after(RETRY_MS, () => {
        if (this.#term !== term) return;
        for (const { job } of jobs) if (!this.#deadlines.has(job)) this.changed(job);
      });
    };
    const proposer = { caller: OF_CLUSTER, applied: settled, failed: settled };
    const command = { kind: "job.due", nowMs, jobs } as const;
    const refused = this.#ports.core().propose(command, null, proposer, true, term);
    if (refused !== null) settled();
    return refused === null;
  }

  #sleep(delayMs: number): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#ports.clock.after(delayMs, () => this.#wake());
  }

  #wake(): void {
    this.#isAwake = true;
    this.#ports.schedule();
  }
}
