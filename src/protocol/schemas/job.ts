/**
 * Jobs whose schedule is stored in the cluster. The leader decides when a run is due, and workers
 * wait for due runs. Each attempt is a claim on a run (see slot.ts), which `slot.finish` ends.
 */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  AfterName,
  bytes,
  Consistency,
  count,
  flag,
  Labels,
  LastKnown,
  Lease,
  marked,
  NextName,
  OnlyVisible,
  Owner,
  record,
  remark,
  Token,
  TtlMs,
  text,
  WaitMs,
} from "./fields.js";
import { Granted } from "./lock.js";
import { LEASED } from "./operation-errors.js";
import { leaseRule, scheduleRule } from "./rules.js";

export const Job = marked("name", bytes("The name of a job.", LIMITS.nameBytes, 1));
const time = (what: string) => count(`${what}, in milliseconds since the Unix epoch.`);
export const Slot = time("The scheduled time that identifies the run");
const Limit = count("The maximum number to return; default 100.", 1, LIMITS.rangeDefaultRecords);

const Cron = remark("A cron expression with five fields, or six fields with seconds first.");
const EveryMs = count("The interval between runs: whole seconds.", 1000, LIMITS.holdMaxMs);
const Zone = text("The IANA time zone of the schedule. Default: UTC.", 1);
const LateMs = count(
  "How long after its scheduled time a run may still start. Default: until the next run is due.",
  1000,
  LIMITS.holdMaxMs,
);
const Overlap = Type.Union([Type.Literal("skip"), Type.Literal("wait"), Type.Literal("allow")], {
  description: "What happens to a run while the previous run is still claimed. Default: skip.",
});
const OnAbandon = Type.Union([Type.Literal("reclaim"), Type.Literal("close")], {
  description:
    "Whether another worker takes over a run whose claim ended without an outcome. Default: reclaim.",
});
const Retries = count("The number of further attempts after a failure.", 0, LIMITS.jobRetries);
const MaxRunMs = count(
  "After this time, the worker aborts the attempt and reports a failure.",
  1,
  LIMITS.holdMaxMs,
);
const External = flag(
  "The job has no workers. Another scheduler starts its runs with `slot.claim` and `asJob`.",
);

const Definition = record(
  {
    cron: Type.Optional(Cron),
    everyMs: Type.Optional(EveryMs),
    tz: Zone,
    lateMs: Type.Optional(LateMs),
    overlap: Overlap,
    onAbandon: OnAbandon,
    retries: Retries,
    maxRunMs: Type.Optional(MaxRunMs),
    external: Type.Optional(External),
  },
  "The schedule and settings of a job.",
);

export const Attempt = record({
  state: Type.Union([
    Type.Literal("running"),
    Type.Literal("done"),
    Type.Literal("failed"),
    Type.Literal("abandoned"),
  ]),
  token: Token,
  owner: Type.Optional(Owner),
  note: Type.Optional(remark("The note given with the outcome.")),
  progress: Type.Optional(remark("Progress, as reported by the worker.")),
  heldMs: Type.Optional(count("How long the attempt took, or has taken so far.")),
  endedAtMs: Type.Optional(time("When the attempt ended")),
  requested: Type.Optional(flag("Whether `job.request` caused the attempt.")),
  stopped: Type.Optional(flag("Whether the attempt failed because of `job.stop`.")),
});

export const Run = record({
  slot: Slot,
  lastSlot: Type.Optional(
    time("If the record covers several consecutive times, the last of those times"),
  ),
  state: Type.Union(
    [
      Type.Literal("due"),
      Type.Literal("running"),
      Type.Literal("retrying"),
      Type.Literal("done"),
      Type.Literal("failed"),
      Type.Literal("abandoned"),
      Type.Literal("missed"),
      Type.Literal("skipped"),
      Type.Literal("paused"),
    ],
    {
      description:
        "A `due` run is waiting for a worker or for the previous run. A `retrying` run is waiting for `retryAtMs`. " +
        "A `missed` run found no worker in time, and a `skipped` run would have overlapped the previous run.",
    },
  ),
  note: Type.Optional(remark("Why the run did not start, or the note of its last attempt.")),
  retryAtMs: Type.Optional(time("When the next attempt becomes due")),
  requested: Type.Optional(count("How many of the record's times are waiting to run again.", 1)),
  stopping: Type.Optional(
    record(
      {
        by: Type.Optional(text("Who stopped the run.")),
        why: Type.Optional(remark("Why.")),
        graceMs: count("The time until the run's claim is broken."),
      },
      "Present while the run is being stopped.",
    ),
  ),
  attempts: Type.Array(Attempt, { description: "The attempts, oldest first." }),
});

export const DESCRIBED = {
  description: Type.Optional(text("What the job does. It must not contain secrets.")),
  source: Type.Optional(text("Where the job is declared, such as a crontab's path and line.")),
  private: Type.Optional(flag("The cluster stores no commands and no output for the job.")),
};

const Worker = record({
  lease: Lease,
  owner: Type.Optional(Owner),
  declared: Type.Optional(
    record(
      {
        variant: count("Workers with the same number declared the same definition and work."),
        definition: Type.Optional(Definition),
      },
      "Present if the worker has called `job.report`. It contains `definition` only if that differs from the stored definition.",
    ),
  ),
});

const total = (outcome: string) => count(`The number of runs that ${outcome}.`);
const Totals = record(
  {
    done: total("succeeded"),
    failed: total("failed"),
    abandoned: total("were abandoned"),
    missed: total("were missed"),
    skipped: total("were skipped"),
    paused: total("fell into a pause"),
  },
  "The final outcomes since the job was defined. Times that were recorded together count once.",
);

const JobStatus = record({
  job: Job,
  ...DESCRIBED,
  definition: Type.Optional(Definition),
  changedBy: Type.Optional(text("Who last changed the definition.")),
  changedAtMs: Type.Optional(time("When the definition was last changed")),
  formerZone: Type.Optional(
    record(
      { tz: Zone, by: text("Who had declared that zone.") },
      "Present if the last change of the definition changed the time zone.",
    ),
  ),
  paused: Type.Optional(
    record(
      {
        by: Type.Optional(text("Who paused the job.")),
        why: Type.Optional(remark("Why.")),
        atMs: time("When the job was paused"),
        untilMs: Type.Optional(time("When the pause ends automatically")),
      },
      "Present while the job is paused.",
    ),
  ),
  requests: Type.Optional(
    record(
      {
        pending: count("The number of requested times that no worker has begun."),
        firstSlot: Type.Optional(time("The oldest of those times")),
        lastSlot: Type.Optional(time("The latest of those times")),
        current: Type.Optional(time("The requested time that workers have begun")),
        by: Type.Optional(text("Who made the latest request.")),
        atMs: time("When the latest request was made"),
      },
      "Present while past times are waiting to run again, or are running again.",
    ),
  ),
  nextRunAtMs: Type.Optional(time("The next scheduled time, even if the job is paused")),
  lastSuccessAtMs: Type.Optional(time("When a run last ended as `done`")),
  totals: Type.Optional(Totals),
  failuresMuted: Type.Optional(flag("True while the finding `run-failed` is muted for the job.")),
  workers: Type.Array(Worker, {
    description: "The workers whose lease is live, whether they are waiting or working.",
  }),
  outsideClaim: Type.Optional(
    record(
      { slot: Slot, owner: Type.Optional(Owner), atMs: time("When the claim was made") },
      "Present if the latest plain `slot.claim` named a time that is not in the schedule.",
    ),
  ),
  lastRuns: Type.Array(Run, { description: "The most recent runs, latest slot first." }),
});

const LastRuns = count("The number of recent runs to return for each job; default 5.", 0, 20);

const declared = {
  job: Job,
  cron: Type.Optional(Cron),
  everyMs: Type.Optional(EveryMs),
  tz: Type.Optional(Zone),
  lateMs: Type.Optional(LateMs),
  overlap: Type.Optional(Overlap),
  onAbandon: Type.Optional(OnAbandon),
  retries: Type.Optional(Retries),
  maxRunMs: Type.Optional(MaxRunMs),
};

export const JOB_OPERATIONS = {
  "job.define": {
    description:
      "Stores the schedule and settings of a job. Omitted settings take their defaults. An equal definition changes nothing.",
    params: record({
      ...declared,
      external: Type.Optional(External),
      ifAbsent: Type.Optional(flag("Keep the stored definition if there is one.")),
      by: Type.Optional(text("Who declares the definition. Workers pass their `owner`.")),
    }),
    rule: scheduleRule,
    result: record({
      changed: flag("Whether the definition was created or changed."),
      warnings: Type.Optional(
        Type.Array(text("A way in which `cron` probably differs from what its author meant.")),
      ),
    }),
    errors: ["STATE_FULL", "KEY_TOO_LARGE"],
  },
  "job.report": {
    description:
      "Reports what a worker has declared, so that the diagnosis can compare it with the stored definition. It never changes the job.",
    params: record({
      ...declared,
      lease: Lease,
      fingerprint: Type.Optional(
        Type.String({
          "x-holdfast": "text",
          minLength: 1,
          maxLength: 64,
          description: "A hash of the work. Workers that do the same work send the same value.",
        }),
      ),
    }),
    rule: scheduleRule,
    result: record({
      stored: flag("False if there is no room for the report, or if a member is not upgraded yet."),
    }),
    errors: ["NO_SUCH_JOB", "NO_SUCH_LEASE", "LEASE_ENDED"],
  },
  "job.claim": {
    description:
      "Waits until a run of the job is due, and claims it. With `lease`, the caller is listed as a worker until it cancels a claim or the lease ends.",
    params: record({
      job: Job,
      lease: Type.Optional(Lease),
      ttlMs: Type.Optional(TtlMs),
      waitMs: Type.Optional(WaitMs),
      owner: Type.Optional(Owner),
      labels: Type.Optional(Labels),
    }),
    rule: leaseRule,
    result: record({
      ...Granted.properties,
      slot: Slot,
      attempt: count("The number of this attempt, starting at 1.", 1),
      maxRunMs: Type.Optional(MaxRunMs),
      scheduledDate: Type.Optional(text("The date of `slot` in the job's zone, as YYYY-MM-DD.")),
    }),
    errors: [
      "NO_RUN_DUE",
      "NO_SUCH_JOB",
      "CANCELLED",
      "NOT_HELD",
      "LEASE_EXISTS",
      "STATE_FULL",
      "KEY_TOO_LARGE",
      ...LEASED,
    ],
  },
  "job.get": {
    description: "Returns a job's definition, next run, workers and recent runs.",
    params: record({
      job: Job,
      runs: Type.Optional(LastRuns),
      consistency: Type.Optional(Consistency),
    }),
    result: record({ ...JobStatus.properties, lastKnown: Type.Optional(LastKnown) }),
    errors: ["NO_SUCH_JOB"],
  },
  "job.list": {
    description: "Lists the jobs that have a definition or have had runs.",
    params: record({
      prefix: Type.Optional(
        marked("prefix", bytes("Only jobs whose names begin with this prefix.")),
      ),
      after: Type.Optional(AfterName),
      limit: Type.Optional(Limit),
      runs: Type.Optional(LastRuns),
      onlyVisible: Type.Optional(OnlyVisible),
      consistency: Type.Optional(Consistency),
    }),
    result: record({
      jobs: Type.Array(JobStatus),
      more: flag("Whether more results are available."),
      next: Type.Optional(NextName),
      lastKnown: Type.Optional(LastKnown),
    }),
    errors: [],
  },
  "job.runs": {
    description:
      "Lists the record of every scheduled time of a job, with all attempts. The job needs no definition.",
    params: record({
      job: Job,
      before: Type.Optional(count("Only runs with a slot below this number. Used for pagination.")),
      limit: Type.Optional(Limit),
      consistency: Type.Optional(Consistency),
    }),
    result: record({
      runs: Type.Array(Run, { description: "The runs, latest slot first." }),
      more: flag("Whether there are runs with earlier slots."),
      lastKnown: Type.Optional(LastKnown),
    }),
    errors: [],
  },
  "job.pause": {
    description:
      "Pauses a job. Runs in progress continue, and later scheduled times are recorded as `paused`.",
    params: record({
      job: Job,
      by: Type.Optional(text("Who pauses the job.")),
      why: Type.Optional(remark("Why.")),
      ifNoWorker: Type.Optional(flag("Change nothing if the job still has a worker.")),
      forMs: Type.Optional(
        count(
          "Resume the job automatically after this time. The latest call decides when a pause ends.",
          1000,
          LIMITS.holdMaxMs,
        ),
      ),
    }),
    result: record({
      changed: flag("Whether this call paused the job or changed the pause's end."),
    }),
    errors: ["NO_SUCH_JOB"],
  },
  "job.resume": {
    description: "Resumes a paused job. The times that passed meanwhile are not made up for.",
    params: record({ job: Job }),
    result: record({ changed: flag("Whether the job was paused.") }),
    errors: ["NO_SUCH_JOB"],
  },
  "job.run": {
    description:
      "Makes a run due now, even if the job is paused. Its slot is never a whole second. If a run is already waiting to start, returns that run instead.",
    params: record({ job: Job }),
    result: record({
      slot: Slot,
      state: Type.Union([Type.Literal("due"), Type.Literal("skipped")], {
        description: "`skipped` means that the run would overlap a run in progress.",
      }),
    }),
    errors: ["NO_SUCH_JOB", "STATE_FULL"],
  },
  "job.forget": {
    description:
      "Deletes a job's definition and its record of runs. A worker that is still running declares the job again.",
    params: record({ job: Job }),
    result: record({ forgotten: count("The number of finished runs that were forgotten.") }),
    errors: ["NO_SUCH_JOB", "STATE_FULL"],
  },
} as const;
