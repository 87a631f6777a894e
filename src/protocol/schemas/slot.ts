/**
 * Scheduled runs of jobs: each is claimed by one client at a time, and is over once it has an
 * outcome.
 */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  Consistency,
  count,
  flag,
  Key,
  Labels,
  LastKnown,
  Lease,
  Name,
  NextName,
  OnlyVisible,
  Owner,
  Revision,
  record,
  remark,
  Token,
  TtlMs,
  text,
} from "./fields.js";
import { Granted } from "./lock.js";
import { GUARDED, LEASED } from "./operation-errors.js";
import { leaseRule } from "./rules.js";

const Slot = count("Which run: the time it was scheduled for, in milliseconds since 1970.");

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
    flag("Also claim a run that failed or was abandoned. Its former outcome is then forgotten."),
  ),
  lateMs: Type.Optional(
    count("Refuse if the cluster's wall clock is later than the slot by more than this."),
  ),
});
export const SlotClaimResult = Granted;

const Outcome = Type.Union([Type.Literal("done"), Type.Literal("failed"), Type.Literal("unused")], {
  description:
    "unused: its work never began. The run can be claimed again, whatever onAbandon says.",
});
const outcome = {
  outcome: Outcome,
  note: Type.Optional(remark("For people.")),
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
  before: Type.Optional(count("Only runs of slots below this one; for paging.")),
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
    { description: "running: it is claimed now; abandoned: its claim ended without outcome." },
  ),
  owner: Type.Optional(Owner),
  token: Token,
  note: Type.Optional(remark("The note given with its outcome.")),
  progress: Type.Optional(remark("Progress, as reported by the holder.")),
  heldMs: Type.Optional(
    count("How long it took, or has taken so far; some runs that 0.1.0 recorded lack it."),
  ),
  endedAtMs: Type.Optional(
    count("When it ended, by the cluster's wall clock, in milliseconds since 1970."),
  ),
});
export const SlotListResult = record({
  runs: Type.Array(Run, { description: "The last slot first." }),
  more: flag("Whether there are runs of lower slots."),
  floor: Type.Optional(count("Runs of slots below it are over, and forgotten.")),
  revision: Revision,
  lastKnown: Type.Optional(LastKnown),
});

const Outcomes = Type.Union([
  Type.Literal("done"),
  Type.Literal("failed"),
  Type.Literal("abandoned"),
]);
export const SlotJobsParams = record({
  prefix: Type.Optional(text("Only jobs whose names begin with it.")),
  after: Type.Optional(text("Begin after this name; for paging.")),
  limit: Type.Optional(
    count("The maximum number to return; default 1000.", 1, LIMITS.rangeRecords),
  ),
  runs: Type.Optional(count("Also return so many of the last runs of each job.", 1, 20)),
  onlyVisible: Type.Optional(OnlyVisible),
  consistency: Type.Optional(Consistency),
});
export const SlotJobsResult = record({
  jobs: Type.Array(
    record({
      job: Name,
      runs: count("How many runs that are over are remembered."),
      lastSlot: Type.Optional(Slot),
      lastState: Type.Optional(Outcomes),
      lastRuns: Type.Optional(
        Type.Array(Run, {
          description: "With `runs`: those in progress too, the last slot first.",
        }),
      ),
    }),
  ),
  more: flag("Whether there are more."),
  next: Type.Optional(NextName),
  lastKnown: Type.Optional(LastKnown),
});
export const SlotForgetParams = record({ job: Name });
export const SlotForgetResult = record({ forgotten: count("How many runs.") });

export const SLOT_OPERATIONS = {
  "slot.claim": {
    description: "Claims one scheduled run of a job, for this client alone.",
    params: SlotClaimParams,
    rule: leaseRule,
    result: SlotClaimResult,
    errors: [
      "SLOT_TAKEN",
      "SLOT_CLOSED",
      "SLOT_LATE",
      "RULE_MISMATCH",
      "NOT_HELD",
      "LEASE_EXISTS",
      "STATE_FULL",
      "KEY_TOO_LARGE",
      ...LEASED,
    ],
  },
  "slot.finish": {
    description: "Ends a claim with an outcome. The run is then over, unless the claim was unused.",
    params: SlotFinishParams,
    result: SlotFinishResult,
    errors: ["SLOT_CLOSED", "NOT_A_CLAIM", ...GUARDED],
  },
  "slot.list": {
    description: "Lists the runs of a job: those claimed now, and how the last ones ended.",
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
    description: "Forgets a job with all runs that are over: they could be claimed again.",
    params: SlotForgetParams,
    result: SlotForgetResult,
    errors: ["STATE_FULL"],
  },
} as const;
