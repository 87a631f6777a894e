/**
 * A long poll over several reads. The poll responds when the result of any of the reads changes.
 */
import * as Type from "typebox";
import * as activity from "./activity.js";
import * as client from "./client.js";
import * as cluster from "./cluster.js";
import * as diagnosis from "./diagnosis.js";
import * as election from "./election.js";
import { count, marked, record, text } from "./fields.js";
import { JOB_OPERATIONS as JOB } from "./job.js";
import * as lock from "./lock.js";
import { PARTITION_OPERATIONS as PARTITION } from "./partition.js";
import * as queue from "./queue-admin.js";
import * as slot from "./slot.js";

const Version = text("The version of a result. Pass it in the next call.");

const read = <Name extends string, P extends Type.TSchema>(name: Name, params: P) =>
  record({ operation: Type.Literal(name), params, version: Type.Optional(Version) });

export const LiveNextParams = record({
  reads: Type.Array(
    Type.Union([
      read("diagnosis.list", diagnosis.DiagnosisListParams),
      read("diagnosis.explain", diagnosis.DiagnosisExplainParams),
      read("diagnosis.history", diagnosis.DiagnosisHistoryParams),
      read("lock.list", lock.LockListParams),
      read("lock.inspect", lock.LockInspectParams),
      read("election.list", client.ElectionListParams),
      read("election.leader", election.ElectionLeaderParams),
      read("queue.list", queue.QueueListParams),
      read("queue.inspect", queue.QueueInspectParams),
      read("queue.items", queue.QueueItemsParams),
      read("slot.jobs", slot.SlotJobsParams),
      read("slot.list", slot.SlotListParams),
      read("job.list", JOB["job.list"].params),
      read("job.get", JOB["job.get"].params),
      read("job.runs", JOB["job.runs"].params),
      read("partition.list", PARTITION["partition.list"].params),
      read("partition.inspect", PARTITION["partition.inspect"].params),
      read("client.list", client.ClientListParams),
      read("activity.lock", activity.ActivityLockParams),
      read("activity.queue", activity.ActivityQueueParams),
      read("cluster.status", cluster.ClusterStatusParams),
    ]),
    {
      minItems: 1,
      maxItems: 16,
      description:
        "The reads to monitor. Each takes the same parameters as the operation that it names.",
    },
  ),
});

const At = count("The zero-based index of the read.");
const answer = <Name extends string, R extends Type.TSchema>(name: Name, result: R) =>
  record({ at: At, operation: Type.Literal(name), version: Version, result });

export const LiveNextResult = record({
  results: Type.Array(
    Type.Union([
      answer("diagnosis.list", diagnosis.DiagnosisListResult),
      answer("diagnosis.explain", diagnosis.DiagnosisExplainResult),
      answer("diagnosis.history", diagnosis.DiagnosisHistoryResult),
      answer("lock.list", lock.LockListResult),
      answer("lock.inspect", lock.LockInspectResult),
      answer("election.list", client.ElectionListResult),
      answer("election.leader", election.ElectionLeaderResult),
      answer("queue.list", queue.QueueListResult),
      answer("queue.inspect", queue.QueueInspectResult),
      answer("queue.items", queue.QueueItemsResult),
      answer("slot.jobs", slot.SlotJobsResult),
      answer("slot.list", slot.SlotListResult),
      answer("job.list", JOB["job.list"].result),
      answer("job.get", JOB["job.get"].result),
      answer("job.runs", JOB["job.runs"].result),
      answer("partition.list", PARTITION["partition.list"].result),
      answer("partition.inspect", PARTITION["partition.inspect"].result),
      answer("client.list", client.ClientListResult),
      answer("activity.lock", activity.ActivityLockResult),
      answer("activity.queue", activity.ActivityQueueResult),
      answer("cluster.status", cluster.ClusterStatusResult),
      record({
        at: At,
        version: Version,
        error: record({ code: Type.String(), message: marked("prose", text("What went wrong.")) }),
      }),
    ]),
    { description: "Only the results that differ from the versions in the request." },
  ),
});
