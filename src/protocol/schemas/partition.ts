/** Partition sets: numbered locks that the cluster divides among the workers of a fleet. */
import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  AfterName,
  bytes,
  Consistency,
  count,
  flag,
  Lease,
  marked,
  NextName,
  OnlyVisible,
  Owner,
  Revision,
  record,
} from "./fields.js";
import { LEASED } from "./operation-errors.js";

const SetName = marked(
  "name",
  bytes(
    "The name of a partition set. Partition 7 of `feeds` is the lock `feeds/7`.",
    LIMITS.textBytes,
    1,
  ),
);
const Count = count("The number of partitions.", 1, LIMITS.partitionsPerSet);
const SettleMs = count(
  "How long the set's workers must stay the same before partitions are taken from a live worker. A new set has 5000.",
  0,
  LIMITS.settleMaxMs,
);
const indexes = (description: string) =>
  Type.Array(count("The index of a partition."), { description });

export const PARTITION_OPERATIONS = {
  "partition.join": {
    description: "Makes a lease a worker of a partition set, and creates the set if necessary.",
    params: record({
      name: SetName,
      count: Count,
      lease: Lease,
      settleMs: Type.Optional(SettleMs),
    }),
    result: record({ count: Count, settleMs: SettleMs, revision: Revision }),
    errors: ["COUNT_MISMATCH", "STATE_FULL", ...LEASED],
  },
  "partition.leave": {
    description: "Removes a worker from a partition set. Releases none of the worker's locks.",
    params: record({ name: SetName, lease: Lease }),
    result: record({ left: flag("False if the lease was not a worker of the set.") }),
    errors: [],
  },
  "partition.observe": {
    description: "Pushes a worker's share of the partitions, at the start and after it changes.",
    params: record({ name: SetName, lease: Lease }),
    result: record({ revision: Revision }),
    errors: ["TOO_MANY_WATCHES"],
  },
  "partition.list": {
    description: "Lists the partition sets.",
    params: record({
      prefix: Type.Optional(
        marked("prefix", bytes("Only sets whose names begin with this prefix.")),
      ),
      after: Type.Optional(AfterName),
      limit: Type.Optional(
        count(
          "The maximum number of sets, by default 100. A page of large sets is shorter.",
          1,
          LIMITS.rangeRecords,
        ),
      ),
      onlyVisible: Type.Optional(OnlyVisible),
      consistency: Type.Optional(Consistency),
    }),
    result: record({
      sets: Type.Array(
        record({
          name: SetName,
          count: Count,
          workers: count("The number of workers that have joined."),
          unowned: count("The number of partitions whose lock has no holder."),
          moving: count("The number of partitions that are not assigned to their holder."),
        }),
      ),
      more: flag("Whether more results are available."),
      next: Type.Optional(NextName),
      revision: Revision,
    }),
    errors: [],
  },
  "partition.inspect": {
    description: "Shows the workers of a partition set, with their assigned and held partitions.",
    params: record({ name: SetName, consistency: Type.Optional(Consistency) }),
    result: record({
      name: SetName,
      count: Count,
      settleMs: SettleMs,
      workers: Type.Array(
        record({
          lease: Lease,
          owner: Type.Optional(Owner),
          joined: flag("False for a holder that has left the set, or has never joined it."),
          assigned: indexes("The worker's share, in ascending order."),
          held: indexes("The partitions whose locks the lease holds, in ascending order."),
        }),
      ),
      unowned: indexes("The partitions whose lock has no holder, in ascending order."),
      revision: Revision,
    }),
    errors: ["NO_SUCH_SET"],
  },
  "partition.forget": {
    description: "Deletes a partition set that has no workers and no holders.",
    params: record({ name: SetName }),
    result: record({ forgotten: flag("False if the set did not exist.") }),
    errors: ["SET_IN_USE", "STATE_FULL"],
  },
} as const;
