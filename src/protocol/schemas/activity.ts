/** The last hour of a lock or a work queue, as one node remembers it. */
import * as Type from "typebox";
import { count, Name, QueueName, record } from "./fields.js";

const WallMs = count("The start of the minute, in milliseconds since 1970.");
const minutesOf = <Minute extends Type.TSchema>(minute: Minute) =>
  record({
    minutes: Type.Array(minute, {
      description:
        "Up to 60 consecutive minutes, oldest first. The last is the current minute. Minutes that the node has not recorded completely are omitted.",
    }),
  });

export const ActivityLockParams = record({ name: Name });
export const ActivityLockResult = minutesOf(
  record({
    wallMs: WallMs,
    waiters: count("The highest number of waiting requests."),
    grants: count("The number of grants that ended."),
    meanHoldMs: Type.Optional(count("The mean duration of those grants.")),
    longestHoldMs: Type.Optional(count("The duration of the longest of those grants.")),
  }),
);

export const ActivityQueueParams = record({ name: QueueName });
export const ActivityQueueResult = minutesOf(
  record({
    wallMs: WallMs,
    backlog: count("The highest number of items, not counting dead items."),
    done: count("The number of items that were acknowledged."),
    failed: count("The number of attempts that failed, including claims that expired."),
  }),
);

export const ACTIVITY_OPERATIONS = {
  "activity.lock": {
    description: "Returns the waiters and hold times of a lock for each minute of the last hour.",
    params: ActivityLockParams,
    result: ActivityLockResult,
    errors: [],
  },
  "activity.queue": {
    description: "Returns the backlog and outcomes of a queue for each minute of the last hour.",
    params: ActivityQueueParams,
    result: ActivityQueueResult,
    errors: [],
  },
} as const;
