/**
 * Decides which worker should get each run that can be claimed: the worker whose lease has the
 * fewest runs, including the runs that are planned for it and not claimed yet.
 *
 * The workers of a job wait on different nodes. If each node woke its own worker, the leader's
 * worker would win every race. So every node plans while it applies the log, from the replicated
 * list of workers, and all nodes reach the same plan without a message. The plan is only a
 * preference. Nodes that disagree, for example after a restart, delay a run but cannot lose it.
 */
import { claimableRunCount, type Job, type ReadonlyState } from "../../../state/index.js";

/** The number of workers that are compared for one run. Each run compares other workers. */
const MAX_COMPARED = 16;
const LAST_SLOT = Number.MAX_SAFE_INTEGER;
/** A host that fails quickly has few runs, and must not get every run for that reason. */
const HAS_FAILED = 1_000_000;
/**
 * A host that has failed is avoided for this many runs of the job, and then gets another chance.
 */
const AVOIDED_RUNS = 8;

export interface PlannedRun {
  readonly lease: string;
  /** When the run was planned, by this process's clock. */
  readonly sinceMs: number;
}

export class RunPlan {
  readonly #runs = new Map<string, PlannedRun>();
  readonly #countByLease = new Map<string, number>();
  /** Counts the runs of one log entry, so that equally busy workers alternate. */
  #rotation = 0;
  #rotationIndex = 0;

  of(job: string): PlannedRun | undefined {
    return this.#runs.get(job);
  }

  /** Must be called while the change is being applied, when the state is equal on all nodes. */
  jobChanged(state: ReadonlyState, name: string, nowMs: () => number): void {
    const job = state.jobs.get(name);
    const hasChoice = job !== undefined && job.workers.length > 1;
    // Several runs of one job go to different workers anyway, because each worker claims one.
    if (!hasChoice || claimableRunCount(state, name) !== 1) {
      this.#drop(name);
      return;
    }
    if (this.#runs.has(name)) return;
    if (this.#rotationIndex !== state.appliedIndex) this.#rotation = 0;
    this.#rotationIndex = state.appliedIndex;
    const lease = this.#leastBusy(state, job, this.#rotation++, null);
    if (lease !== null) this.#add(name, { lease, sinceMs: nowMs() });
  }

  /** Plans the run for the least busy of the leases that `accepts`, and returns that lease. */
  reassign(state: ReadonlyState, name: string, accepts: (lease: string) => boolean): string | null {
    const planned = this.#runs.get(name);
    const lease = this.#leastBusy(state, state.jobs.get(name), this.#runs.size, accepts);
    if (planned === undefined || lease === null) return null;
    this.#drop(name);
    this.#add(name, { ...planned, lease });
    return lease;
  }

  clear(): void {
    this.#runs.clear();
    this.#countByLease.clear();
  }

  #leastBusy(
    state: ReadonlyState,
    job: Job | undefined,
    rotation: number,
    accepts: ((lease: string) => boolean) | null,
  ): string | null {
    if (job === undefined) return null;
    const { workers, totals } = job;
    const attempts = earlierAttempts(state, job);
    const failed = [...failedOwners(state, job), ...attempts.map(({ owner }) => owner)];
    const first = rotation + totals.done + totals.failed + totals.abandoned + attempts.length;
    let best: string | null = null;
    let fewest = Number.POSITIVE_INFINITY;
    for (let n = 0; n < Math.min(workers.length, MAX_COMPARED) && fewest > 0; n++) {
      const { lease = "", owner = "" } = workers[(first + n) % workers.length] ?? {};
      if (!state.leases.has(lease) || accepts?.(lease) === false) continue;
      // The clients give their job workers a lease of their own, so its keys are all runs.
      const runs = state.leaseKeys.count(lease) + (this.#countByLease.get(lease) ?? 0);
      // If all hosts have failed, the host with the oldest failure is preferred.
      const load = HAS_FAILED * (failed.lastIndexOf(owner) + 1) + runs;
      if (load >= fewest) continue;
      best = lease;
      fewest = load;
    }
    return best;
  }

  #add(job: string, run: PlannedRun): void {
    this.#runs.set(job, run);
    this.#countByLease.set(run.lease, (this.#countByLease.get(run.lease) ?? 0) + 1);
  }

  #drop(job: string): void {
    const run = this.#runs.get(job);
    if (run === undefined) return;
    this.#runs.delete(job);
    const count = (this.#countByLease.get(run.lease) ?? 0) - 1;
    if (count > 0) this.#countByLease.set(run.lease, count);
    else this.#countByLease.delete(run.lease);
  }
}

/** Returns the attempts of the job's latest run that has any, if that run is still open. */
function earlierAttempts({ jobs: { attempts } }: ReadonlyState, { name, open }: Job) {
  if (attempts.all.size === 0) return [];
  const slot = attempts.latest(name, LAST_SLOT)?.slot;
  return slot !== undefined && open.some(run => run.slot === slot) ? attempts.of(name, slot) : [];
}

/** Returns the owners whose latest run of the job has recently failed, oldest failure first. */
function failedOwners({ slots }: ReadonlyState, { name, totals }: Job): string[] {
  if (totals.failed + totals.abandoned === 0) return [];
  const failed: string[] = [];
  const seen: string[] = [];
  slots.eachBackward(name, null, ({ owner, outcome, isStopped }) => {
    if (outcome !== "done" && isStopped !== true && !seen.includes(owner)) failed.unshift(owner);
    return seen.push(owner) < AVOIDED_RUNS;
  });
  return failed;
}
