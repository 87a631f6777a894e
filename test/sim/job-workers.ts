/**
 * Workloads for jobs with a definition. Workers declare random definitions, perform runs of random
 * length, and restart. An administrator pauses, resumes, redefines and starts the jobs.
 * job-model.ts checks the log. This file checks what workers see, and that due runs start.
 */
import type { ErrorCode } from "holdfast-protocol";
import type { JobRun, Schedule } from "../../clients/typescript/core/index.js";
import type { SimClient } from "./client.js";
import { JOBS } from "./job-schedules.js";
import { tolerateLockErrors } from "./lock-kinds.js";
import { pick, type Work, type Workload } from "./work.js";

/** In a run without faults, a worker starts a due run within this time. */
const STARTS_WITHIN_MS = 1_500;
const LOOK_MS = 100;
const FAILED = new Error("the work has failed");
/** The errors of a call for a job that is not defined yet, or for a claim that has ended. */
const EXPECTED: readonly ErrorCode[] = ["NO_SUCH_JOB", "SLOT_CLOSED", "NO_SUCH_GRANT"];

function randomSchedule(me: SimClient, job: string): Schedule {
  return me.client.schedule(job, {
    ...pick(me, JOBS[job] ?? []).options,
    overlap: pick(me, ["skip", "wait", "allow"] as const),
    onAbandon: pick(me, ["reclaim", "reclaim", "close"] as const),
    retries: me.random.below(3),
    ...pick(me, [{}, {}, { late: 1_000 }]),
    ...pick(me, [{}, {}, { maxRun: 1_200 }]),
  });
}

export const jobWorkers: Workload = async (me, work) => {
  await Promise.all(
    Object.keys(JOBS).map(async job => {
      while (!work.isOver()) await workForAWhile(me, work, job);
    }),
  );
};

async function workForAWhile(me: SimClient, work: Work, job: string): Promise<void> {
  const { cluster } = me;
  const stop = new AbortController();
  const tolerate = (error: unknown): void => {
    const isOwn = error === FAILED || (error instanceof Error && error.name === "TimeoutError");
    try {
      if (!isOwn) tolerateLockErrors(error, me, work, EXPECTED);
    } catch (unexpected) {
      // The client does not pass on what a callback throws.
      if (me.process.isAlive) cluster.failure ??= unexpected;
    }
  };
  let readyMs = Number.POSITIVE_INFINITY;
  const onReady = (): void => {
    readyMs = me.process.wallMs();
  };
  const options = {
    signal: stop.signal,
    drain: pick(me, [0, 3_000]),
    fingerprint: me.name,
    onReady,
    onError: tolerate,
  };
  const working = randomSchedule(me, job)
    .work(run => perform(run, me, work), options)
    .catch(tolerate)
    .finally(() => stop.abort());
  const untilMs = cluster.nowMs + 2_000 + me.random.below(10_000);
  while (cluster.nowMs < untilMs && !work.isOver() && !stop.signal.aborted) {
    expectDueRunsToStart(me, job, readyMs);
    await me.sleep(LOOK_MS);
  }
  stop.abort();
  await working;
}

function expectDueRunsToStart(
  { cluster, name, process }: SimClient,
  job: string,
  readyMs: number,
): void {
  const { truth } = cluster;
  if (!cluster.isStill || truth.isSlow) return;
  const slot = truth.jobs.unstarted(job, readyMs, process.wallMs() - STARTS_WITHIN_MS);
  if (slot !== null)
    truth.fail(`${job} ${slot} has not started, although ${name} is waiting`, "bound");
}

async function perform(run: JobRun, me: SimClient, work: Work): Promise<void> {
  const forget = me.believe(run);
  work.count(run.attempt === 1 ? "job run started" : "job run repeated");
  // Some runs last until the next one is due.
  const leftMs = me.random.below(pick(me, [300, 300, 2_500]));
  for (let ms = 0; ms < leftMs && !run.signal.aborted; ms += LOOK_MS) await me.sleep(LOOK_MS);
  forget();
  const ending = me.random.below(6);
  if (ending === 0) await run.release();
  else if (ending <= 2) throw FAILED;
}

export const jobAdministrators: Workload = async (me, work) => {
  while (!work.isOver()) {
    await me.sleep(me.random.below(1_500));
    const schedule = randomSchedule(me, pick(me, Object.keys(JOBS)));
    const action = pick(me, ["pause", "resume", "define", "runNow", "inspect"] as const);
    try {
      await schedule[action]();
      work.count(`job ${action}`);
      if (action !== "pause") continue;
      await me.sleep(me.random.below(2_500));
      await schedule.resume();
    } catch (error) {
      tolerateLockErrors(error, me, work, EXPECTED);
    }
  }
};
