/**
 * Scheduled runs of jobs. Only one client at a time can claim a run. A run can be claimed again as
 * long as it has no outcome.
 */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  AfterName,
  bytes,
  Consistency,
  count,
  flag,
  Key,
  Labels,
  LastKnown,
  Lease,
  marked,
  Name,
  NextName,
  OnlyVisible,
  Owner,
  Revision,
  record,
  remark,
  Token,
  TtlMs,
} from "./fields.js";
import { Granted } from "./lock.js";
import { GUARDED, LEASED } from "./operation-errors.js";
import { leaseRule } from "./rules.js";

const Slot = count(
  "Identifies the run by its scheduled time, in milliseconds since the Unix epoch.",
);

export const SlotClaimParams = record({
  job: Name,
  slot: Slot,
  lease: Type.Optional(Lease),
  ttlMs: Type.Optional(TtlMs),
  owner: Type.Optional(Owner),
  labels: Type.Optional(Labels),
  onAbandon: Type.Optional(
    Type.Union([Type.Literal("reclaim"), Type.Literal("close")], {
      description:
        "What happens to the run if the claim ends without an outcome. Default: reclaim.",
    }),
  ),
  retry: Type.Optional(
    flag("Also claim a run that failed or was abandoned. Its previous outcome is discarded."),
  ),
  asJob: Type.Optional(
    flag(
      "Obey the job's definition: reject the claim with `SLOT_CLOSED` if the job is paused, if the run would overlap another, or, unless `retry` is set, if the time is recorded as missed, skipped or paused.",
    ),
  ),
  lateMs: Type.Optional(
    count("Reject the claim if the cluster's wall clock is more than this far past the slot."),
  ),
});
export const SlotClaimResult = Granted;

const Outcome = Type.Union([Type.Literal("done"), Type.Literal("failed"), Type.Literal("unused")], {
  description:
    "`unused` means that the work never started. The run can then be claimed again, regardless of onAbandon.",
});
const outcome = {
  outcome: Outcome,
  note: Type.Optional(remark("A human-readable note.")),
};
export const SlotFinishParams = Type.Union([
  record({ key: Key, ...outcome }),
  record({ name: Name, token: Token, ...outcome }),
]);
export const SlotFinishResult = record({
  job: Name,
  slot: Slot,
  outcome: Outcome,
});

export const SlotListParams = record({
  job: Name,
  before: Type.Optional(count("Only runs with a slot below this number. Used for pagination.")),
  limit: Type.Optional(
    count("The maximum number to return; default 1000.", 1, LIMITS.rangeRecords),
  ),
  consistency: Type.Optional(Consistency),
});
const Run = record({
  slot: Slot,
  state: Type.Union(
    [
      Type.Literal("running"),
      Type.Literal("done"),
      Type.Literal("failed"),
      Type.Literal("abandoned"),
    ],
    {
      description:
        "A `running` run is currently claimed. An `abandoned` run lost its claim without reporting an outcome.",
    },
  ),
  owner: Type.Optional(Owner),
  token: Token,
  note: Type.Optional(remark("The note given with its outcome.")),
  progress: Type.Optional(remark("Progress, as reported by the holder.")),
  heldMs: Type.Optional(
    count(
      "How long the run took, or has taken so far. Absent if the stored record lacks the duration.",
    ),
  ),
  endedAtMs: Type.Optional(
    count(
      "When the run ended according to the cluster's wall clock, in milliseconds since the Unix epoch.",
    ),
  ),
});
export const SlotListResult = record({
  runs: Type.Array(Run, { description: "The runs, latest slot first." }),
  more: flag("Whether there are runs with earlier slots."),
  floor: Type.Optional(
    count("Runs with a slot below this number count as finished and are no longer recorded."),
  ),
  revision: Revision,
  lastKnown: Type.Optional(LastKnown),
});

const Outcomes = Type.Union([
  Type.Literal("done"),
  Type.Literal("failed"),
  Type.Literal("abandoned"),
]);
export const SlotJobsParams = record({
  prefix: Type.Optional(marked("prefix", bytes("Only jobs whose names begin with this prefix."))),
  after: Type.Optional(AfterName),
  limit: Type.Optional(
    count("The maximum number to return; default 1000.", 1, LIMITS.rangeRecords),
  ),
  runs: Type.Optional(count("Also return this many recent runs of each job.", 1, 20)),
  onlyVisible: Type.Optional(OnlyVisible),
  consistency: Type.Optional(Consistency),
});
export const SlotJobsResult = record({
  jobs: Type.Array(
    record({
      job: Name,
      runs: count("The number of finished runs on record."),
      lastSlot: Type.Optional(Slot),
      lastState: Type.Optional(Outcomes),
      lastRuns: Type.Optional(
        Type.Array(Run, {
          description:
            "With `runs`, the recent runs including those in progress, latest slot first.",
        }),
      ),
    }),
  ),
  more: flag("Whether more results are available."),
  next: Type.Optional(NextName),
  lastKnown: Type.Optional(LastKnown),
});
export const SlotForgetParams = record({ job: Name });
export const SlotForgetResult = record({
  forgotten: count("The number of runs that were forgotten."),
});

export const SLOT_OPERATIONS = {
  "slot.claim": {
    description: "Claims one scheduled run of a job exclusively for this client.",
    params: SlotClaimParams,
    rule: leaseRule,
    result: SlotClaimResult,
    errors: [
      "SLOT_TAKEN",
      "SLOT_CLOSED",
      "SLOT_LATE",
      "NO_SUCH_JOB",
      "RULE_MISMATCH",
      "NOT_HELD",
      "LEASE_EXISTS",
      "STATE_FULL",
      "KEY_TOO_LARGE",
      ...LEASED,
    ],
  },
  "slot.finish": {
    description:
      "Ends a claim with an outcome. The run is then finished, unless the outcome is `unused`.",
    params: SlotFinishParams,
    result: SlotFinishResult,
    errors: ["SLOT_CLOSED", "NOT_A_CLAIM", ...GUARDED],
  },
  "slot.list": {
    description: "Lists the runs of a job that are in progress, and the outcomes of recent runs.",
    params: SlotListParams,
    result: SlotListResult,
    errors: [],
  },
  "slot.jobs": {
    description: "Lists the jobs that have had runs.",
    params: SlotJobsParams,
    result: SlotJobsResult,
    errors: [],
  },
  "slot.forget": {
    description:
      "Deletes the record of a job and its finished runs, so that those runs can be claimed again.",
    params: SlotForgetParams,
    result: SlotForgetResult,
    errors: ["STATE_FULL"],
  },
} as const;
