/**
 * The leader's duty to make runs due. The scheduler keeps one deadline per job, which it derives
 * from the replicated state alone, so a new leader continues exactly where the old one stopped.
 * Proposing the same times twice is harmless, because `job.due` names the job's version.
 */

import { DeadlineHeap } from "../../../base/deadline-heap.js";
import { allowingForElection } from "../../../base/election-timing.js";
import type { Term } from "../../../base/ids.js";
import type { Clock } from "../../../base/ports.js";
import type { TimeBudget } from "../../../base/time-budget.js";
import {
  blockingLeases,
  isDormant,
  type Job,
  MAX_PERIODS,
  nextRunDeadlineMs,
  type PassedTimes,
} from "../../../state/index.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { OF_CLUSTER } from "../../kernel/permissions/caller.js";
import { coveredThroughMs, nextDueMs, passedTimes, timetableOf } from "./timetable.js";

const JOBS_PER_COMMAND = 250;
/**
 * Runs that are due together should enter the log together. Otherwise the later runs wait behind
 * the outcomes of the earlier ones.
 */
const DUE_PER_TURN = 5_000;
/** The scheduler wakes at least this often, because its timer does not follow the wall clock. */
const MAX_SLEEP_MS = 1_000;
const RETRY_MS = 50;
/** How often a job that waits for a keep-alive is checked again. */
const LEASE_LOOK_MS = 500;
const TRANSFER_EVERY_MS = 1_000;

interface DueJob {
  readonly passed: PassedTimes;
  readonly nextMs: number;
}

function timeAfter(job: Job, passed: PassedTimes): number {
  const throughMs = Math.max(coveredThroughMs(job), passed.throughMs);
  // A further period may contain any time. The next command reports that period.
  return job.periods.length > 1
    ? throughMs + 1
    : (timetableOf(job.definition).next(throughMs) ?? 0);
}

export interface SchedulerPorts {
  readonly clock: Clock;
  readonly core: () => ReplicaCore;
  readonly warn: (message: string) => void;
  /** Asks for a call of `flush` at the end of the event-loop iteration. */
  readonly schedule: () => void;
}

export class JobScheduler {
  readonly #ports: SchedulerPorts;
  /** The wall time at which each job next needs a command. */
  readonly #deadlines = new DeadlineHeap<string>();
  /** Jobs whose deadline must be computed again. */
  readonly #changed = new Set<string>();
  /** The name from which a new leader has yet to compute deadlines, or null if it is finished. */
  #unscanned: string | null = null;
  #term: Term | null = null;
  #isAwake = false;
  /** When this leader last tried to transfer leadership because of its clock. */
  #transferredMs: number | null = null;
  #cancelTimer: (() => void) | null = null;

  constructor(ports: SchedulerPorts) {
    this.#ports = ports;
  }

  /** Called when this node becomes the serving leader. */
  begin(term: Term): void {
    this.#term = term;
    this.#unscanned = this.#ports.core().machine.state.jobs.defined.size > 0 ? "" : null;
    this.wake();
  }

  end(): void {
    this.#term = null;
    this.#isAwake = false;
    this.#deadlines.clear();
    this.#changed.clear();
    this.#unscanned = null;
    this.#transferredMs = null;
    this.#cancelTimer?.();
  }

  changed(name: string): void {
    if (this.#term === null) return;
    this.#changed.add(name);
    this.wake();
  }

  /** Makes the scheduler check its deadlines, because they or the time may have changed. */
  wake(): void {
    if (this.#deadlines.size === 0 && !this.#lacksDeadlines) return;
    this.#isAwake = true;
    this.#ports.schedule();
  }

  /** Runs at the end of an event-loop iteration, before the proposals are flushed. */
  flush(): void {
    const term = this.#term;
    if (!this.#isAwake || term === null) return;
    this.#isAwake = false;
    this.#computeDeadlines();
    if (this.#deadlines.size === 0 && !this.#lacksDeadlines) return;
    const nowMs = this.#ports.core().wall.confirmedMs();
    if (nowMs === null) {
      this.#sleep(RETRY_MS);
      return;
    }
    this.#transferIfWrong();
    let isRefused = false;
    const slice = this.#ports.core().time.budget("dueRuns");
    for (let count = 0; count < DUE_PER_TURN && !isRefused; count += JOBS_PER_COMMAND) {
      if (this.#deadlines.nextDeadline() > nowMs || slice.isSpent) break;
      const due = this.#takeDue(nowMs, slice);
      isRefused = due.length > 0 && !this.#propose(due, nowMs, term);
    }
    const untilNextMs = this.#lacksDeadlines ? 0 : this.#deadlines.nextDeadline() - nowMs;
    this.#sleep(isRefused ? RETRY_MS : Math.min(Math.max(0, untilNextMs), MAX_SLEEP_MS));
  }

  /** A leader with a right clock starts runs more punctually, because it needs no correction. */
  #transferIfWrong(): void {
    const { limits, log, time, wall } = this.#ports.core();
    const successor = wall.betterLeader();
    if (successor === null) return;
    // A failed transfer blocks writes for an election timeout.
    const everyMs = allowingForElection(TRANSFER_EVERY_MS, limits.electionTimeoutMs);
    if (this.#transferredMs === null)
      this.#ports.warn("this node is transferring leadership, because its clock is wrong");
    else if (time.nowMs() - this.#transferredMs < everyMs) return;
    this.#transferredMs = time.nowMs();
    log.transferLeadership(successor, () => {});
  }

  get #lacksDeadlines(): boolean {
    return this.#changed.size > 0 || this.#unscanned !== null;
  }

  /** A new leader's scan comes first, so that busy jobs cannot keep it from finding the others. */
  #computeDeadlines(): void {
    const { machine, time } = this.#ports.core();
    const { jobs } = machine.state;
    const slice = time.budget("jobDeadlines");
    const from = this.#unscanned;
    this.#unscanned = null;
    if (from !== null)
      jobs.defined.scan(from, null, (name, job) => {
        if (slice.take()) this.#setDeadline(job);
        else this.#unscanned = name;
        return this.#unscanned === null;
      });
    for (const name of this.#changed) {
      if (!slice.take()) return;
      this.#changed.delete(name);
      const job = jobs.get(name);
      if (job === undefined) this.#deadlines.delete(name);
      else this.#setDeadline(job);
    }
  }

  #setDeadline(job: Job): void {
    this.#deadlines.set(job.name, Math.max(this.#deadlineOf(job), job.postponedWallMs));
  }

  #deadlineOf(job: Job): number {
    if (job.periods.length > 0) return 0;
    const { state } = this.#ports.core().machine;
    const dueMs = (isDormant(state, job) ? null : nextDueMs(job)) ?? Number.MAX_SAFE_INTEGER;
    return Math.min(dueMs, nextRunDeadlineMs(state, job));
  }

  #takeDue(nowMs: number, slice: TimeBudget): DueJob[] {
    const { jobs } = this.#ports.core().machine.state;
    const due: DueJob[] = [];
    for (let count = 0; count < JOBS_PER_COMMAND && slice.take(); count++) {
      const name = this.#deadlines.popDue(nowMs);
      if (name === undefined) break;
      const job = jobs.get(name);
      if (job === undefined) continue;
      const passed = passedTimes(job, nowMs);
      if (this.#awaitsKeepAlive(job, passed)) this.#deadlines.set(name, nowMs + LEASE_LOOK_MS);
      else due.push({ passed, nextMs: timeAfter(job, passed) });
    }
    return due;
  }

  /**
   * Whether a run would be skipped for a claim whose holder may be dead. A new leader restarts the
   * TTL of every lease, so a worker that died in an outage appears to hold its run. The decision
   * therefore waits until the lease is renewed or ends.
   */
  #awaitsKeepAlive(job: Job, { firstMs }: PassedTimes): boolean {
    const [period] = job.periods;
    if (job.isPaused || (period !== undefined && (period.times !== "due" || firstMs === 0)))
      return false;
    // Periods accumulate during the wait, and the job can store only a limited number.
    if (job.periods.length >= MAX_PERIODS / 2) return false;
    const { lastKeepAlives, machine } = this.#ports.core();
    return blockingLeases(machine.state, job).some(lease => lastKeepAlives.isUnproven(lease));
  }

  /** Returns false if the command was rejected at once. */
  #propose(due: readonly DueJob[], nowMs: number, term: Term): boolean {
    const core = this.#ports.core();
    const jobs = due.map(({ passed }) => passed);
    // A command that takes effect reports its jobs as changed. The others need a new deadline too,
    // but not at once, so that a command that keeps failing does not fill the log.
    const settled = (): void => {
      this.#ports.clock.after(RETRY_MS, () => {
        if (this.#term !== term) return;
        for (const { job } of jobs) if (!this.#deadlines.has(job)) this.changed(job);
      });
    };
    const proposer = { caller: OF_CLUSTER, applied: settled, failed: settled };
    const nextMs = due.map(job => job.nextMs);
    const command = { kind: "job.due", nowMs, jobs, nextMs } as const;
    const refused = core.propose(command, null, proposer, true, term);
    if (refused !== null) settled();
    return refused === null;
  }

  #sleep(delayMs: number): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#ports.clock.after(delayMs, () => this.wake());
  }
}
