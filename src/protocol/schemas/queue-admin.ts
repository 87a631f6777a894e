/** The operations that inspect, configure and repair work queues. */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  Consistency,
  count,
  flag,
  Labels,
  LastKnown,
  marked,
  NextName,
  OnlyVisible,
  Owner,
  QueueName,
  record,
  remark,
  text,
  Value,
} from "./fields.js";
import { Group, ItemId, ItemState } from "./queue.js";
import { TenantSettings } from "./queue-tenants.js";
import { itemsRule, purgeRule } from "./rules.js";
import { First, Last, SequenceName } from "./sequence.js";

const settings = {
  maxAttempts: count("The number of failed attempts after which an item is dead.", 1, 1000),
  retryMs: count(
    "The delay before the second attempt. It doubles with each further attempt.",
    0,
    LIMITS.queueDelayMaxMs,
  ),
  retryMaxMs: count("The maximum delay between attempts.", 0, LIMITS.queueDelayMaxMs),
  maxClaimed: count(
    "The maximum number of items that can be claimed at the same time. 0 means no limit.",
    0,
    1_000_000,
  ),
  maxRunMs: count(
    "A claim expires after this time unless it is extended. With 0, a claim lasts as long as its lease.",
    0,
    LIMITS.queueDelayMaxMs,
  ),
  maxItems: count(
    "The maximum number of items in the queue, including dead items.",
    1,
    LIMITS.queueItems,
  ),
  blockOnDead: flag(
    "Whether a dead item blocks its group until the item is requeued or purged. Initially true.",
  ),
  paused: flag("While the queue is paused, items cannot be claimed."),
  rateLimit: Type.Optional(
    count(
      "The maximum number of items that all workers together can claim in any period of `rateWindowMs`. Set it to 0 to remove the limit.",
      0,
      LIMITS.queueRateLimit,
    ),
  ),
  rateWindowMs: Type.Optional(
    count("The window of `rateLimit`; default 1 minute.", 1, LIMITS.queueDelayMaxMs),
  ),
  keepDeadMs: Type.Optional(
    count(
      "Dead items are deleted this long after they died, unless they block a group. At least 10 minutes. Set it to 0 to keep them forever, which is the default.",
      0,
      LIMITS.queueDelayMaxMs,
    ),
  ),
  priorityLabel: Type.Optional(
    Type.String({
      pattern: "^([A-Za-z0-9][A-Za-z0-9._/-]{0,63})?$",
      description:
        "The name of the label that contains an item's priority: `high`, `normal` or `low`. An empty text turns priorities off, which is the default.",
    }),
  ),
};
const Settings = record(settings, "The settings of a work queue.");
export const QueueConfigureParams = record({
  name: QueueName,
  ...Type.Partial(Settings).properties,
  by: Type.Optional(
    text("With `paused: true`, a human-readable name of the operator who is pausing the queue."),
  ),
  why: Type.Optional(remark("With `paused: true`, the reason for the pause.")),
});
export const QueueConfigureResult = record({ settings: Settings });

const counts = {
  ready: count("Items that are waiting for a worker, or for a limit."),
  blocked: count("Items that are waiting for an earlier item of their group or key."),
  delayed: count("Items whose delay has not passed yet."),
  claimed: count("Items that workers have claimed."),
  dead: count("Items that are no longer retried."),
};
const Level = record(
  {
    ...counts,
    waitingMs: Type.Optional(
      count("The longest current wait in this level, counted like the queue's `waitingMs`."),
    ),
  },
  "The items of one priority.",
);

const queue = {
  name: QueueName,
  settings: Settings,
  tenantSettings: Type.Optional(TenantSettings),
  ...counts,
  expired: Type.Optional(
    count("The number of dead items that `keepDeadMs` has deleted, if any.", 1),
  ),
  priorities: Type.Optional(
    record(
      { high: Level, normal: Level, low: Level },
      "Present while priorities are turned on, or high or low items remain.",
    ),
  ),
  claimable: Type.Optional(
    count("The ready items that all limits and pauses allow to be claimed now."),
  ),
  tenantCount: Type.Optional(
    count("The number of tenants with items, limits of their own or recent claims, if any.", 1),
  ),
  oldestMs: Type.Optional(count("How long ago the oldest item that is not dead was pushed.")),
  waitingMs: Type.Optional(
    count(
      "The longest current wait of a ready or blocked item, including its wait in its group. A tenant's wait counts from the time when its own limit last held it back.",
    ),
  ),
  blockedGroups: Type.Optional(count("The number of groups that a dead item blocks, if any.", 1)),
  dedupeKeys: Type.Optional(
    count("The number of reserved dedupe keys, if any, except those with the mode `latest`.", 1),
  ),
  pause: Type.Optional(
    record(
      {
        sinceMs: count("How long the queue has been paused."),
        by: Type.Optional(text("Who paused the queue.")),
        why: Type.Optional(remark("Why.")),
      },
      "Present while the queue is paused, unless the stored pause lacks these details.",
    ),
  ),
  rate: Type.Optional(
    record(
      {
        used: count("The number of items claimed in the current window."),
        limitedForMs: count("The time until the limit allows another claim, or 0."),
      },
      "Present if the queue has a rate limit.",
    ),
  ),
  workerCount: Type.Optional(
    count(
      "With `workers`, the number of workers that hold an item, wait for one, or pause after failures. Up to one second old.",
    ),
  ),
  workers: Type.Optional(
    Type.Array(text("An owner."), { description: "The owners of the first workers." }),
  ),
};
const WithWorkers = flag("Also count the workers, which requires a request to every node.");
export const QueueInspectParams = record({
  name: QueueName,
  workers: Type.Optional(WithWorkers),
  consistency: Type.Optional(Consistency),
});
const RecentWorker = record({
  owner: text("The owner of the worker's lease, which may be empty."),
  done: count("The items that the worker has completed."),
  failed: count("The worker's failed attempts."),
  lastError: Type.Optional(text("The worker's last error.")),
  isFailing: Type.Optional(
    flag("Present if this worker keeps failing while other workers succeed."),
  ),
});
export const QueueInspectResult = record({
  ...queue,
  recentWorkers: Type.Optional(
    Type.Array(RecentWorker, {
      description:
        "With `workers`, the attempts of up to 20 workers in the last 15 minutes. The workers with the most failures come first.",
    }),
  ),
  lastFailure: Type.Optional(
    record(
      {
        itemId: ItemId,
        sinceMs: count("How long ago the attempt failed."),
        error: text("The first line of the error, which may be empty."),
      },
      "With `workers`, the last failed attempt that this node has seen, while its item exists.",
    ),
  ),
  lastKnown: Type.Optional(LastKnown),
});
const Limit = count("The maximum number to return.", 1, LIMITS.rangeRecords);
export const QueueListParams = record({
  prefix: Type.Optional(marked("prefix", text("Only queues whose names begin with this prefix."))),
  after: Type.Optional(marked("bound", text("Start after this name. Used for pagination."))),
  limit: Type.Optional(Limit),
  workers: Type.Optional(WithWorkers),
  includeEmpty: Type.Optional(
    flag(
      "Also list the empty queues that have workers, or have had items in the last hour. This requires a request to every node.",
    ),
  ),
  onlyVisible: Type.Optional(OnlyVisible),
  consistency: Type.Optional(Consistency),
});
export const QueueListResult = record({
  queues: Type.Array(record(queue)),
  more: flag("Whether more results are available."),
  next: Type.Optional(NextName),
  lastKnown: Type.Optional(LastKnown),
});
export const QueueGroupsParams = record({
  name: QueueName,
  group: Type.Optional(text("Only this group.", 1)),
  limit: Type.Optional(count("The maximum number to return; default 100.", 1, LIMITS.rangeRecords)),
  consistency: Type.Optional(Consistency),
});
export const QueueGroupsResult = record({
  groups: Type.Array(
    record({
      group: Group,
      state: Type.Union(
        [
          Type.Literal("blocked"),
          Type.Literal("retrying"),
          Type.Literal("claimed"),
          Type.Literal("ready"),
          Type.Literal("idle"),
        ],
        {
          description:
            "The first item is dead (`blocked`), waiting for a retry (`retrying`), `claimed` or `ready`. An `idle` group has only dead items that block nothing.",
        },
      ),
      backlog: count("The number of items that have joined the group and are not dead."),
      dead: count("The number of dead items."),
      ageMs: Type.Optional(count("How long ago the first item joined the group.")),
      itemId: Type.Optional(count("The id of the first item.", 1)),
      attempt: Type.Optional(count("The number of times that the first item has been claimed.")),
      owner: Type.Optional(Owner),
      dueInMs: Type.Optional(count("The time until the first item is retried.")),
      error: Type.Optional(
        remark("The error of the first item if it has failed, or else that of the last dead item."),
      ),
    }),
  ),
  total: count("The number of matching groups, including those that are not listed."),
});
const part = {
  group: Type.Optional(text("Only items that were pushed with this group.", 1)),
  tenant: Type.Optional(
    text(
      "Only items whose tenant label has this value, even if they were pushed before tenants were turned on.",
      1,
    ),
  ),
};
const cursor = (description: string) =>
  Type.String({ pattern: "^[0-9]{1,15}-[0-9]{1,16}$", description });
export const QueueItemsParams = record({
  name: QueueName,
  ...part,
  state: Type.Optional(
    Type.Union([...ItemState.anyOf, Type.Literal("waiting")], {
      description: "Only items in this state. `waiting` selects the ready and the blocked items.",
    }),
  ),
  newestFirst: Type.Optional(
    flag("Start with the last push or, with the state `dead`, with the item that died last."),
  ),
  afterId: Type.Optional(count("Start after this id. Used for pagination.")),
  cursor: Type.Optional(cursor("The `cursor` of the previous page of the same listing.")),
  limit: Type.Optional(Limit),
  consistency: Type.Optional(Consistency),
});
export const ListedItem = record({
  id: ItemId,
  state: ItemState,
  value: Value,
  group: Type.Optional(Group),
  labels: Type.Optional(Labels),
  dedupeKey: Type.Optional(
    text("The dedupe key that the item holds. Listings show only keys with a mode."),
  ),
  superseded: Type.Optional(
    flag("Present if the node knows that the item's key has a newer value, or was cancelled."),
  ),
  priority: Type.Optional(
    Type.Union([Type.Literal("high"), Type.Literal("normal"), Type.Literal("low")], {
      description:
        "The level that the item got from its pushes. Present in queues with priorities.",
    }),
  ),
  attempt: count("The number of times that the item has been claimed."),
  error: Type.Optional(remark("The error message from the last failed attempt.")),
  crashes: Type.Optional(
    count(
      "The number of latest attempts in a row whose workers crashed or lost their leases. `error` is then from an earlier attempt.",
      1,
    ),
  ),
  owner: Type.Optional(Owner),
  ageMs: count("How long ago the item was pushed, in cluster time."),
  sinceMs: count("How long the item has been in this state."),
  dueInMs: Type.Optional(count("The time until the item's delay or claim expires.")),
  atMs: Type.Optional(count("The wall-clock time for which a delayed item was pushed.")),
  numbers: Type.Optional(
    Type.Array(record({ name: SequenceName, first: First, last: Last }), {
      description: "The sequence numbers that were allocated to the item.",
    }),
  ),
});
export const QueueItemsResult = record({
  items: Type.Array(ListedItem),
  more: flag("Whether more results may be available."),
  cursor: Type.Optional(
    cursor(
      "If present, pass it to get the next page. The search of one call is limited, so a page with a cursor can be short or empty.",
    ),
  ),
});

const idsOf = (description: string) =>
  Type.Array(ItemId, { minItems: 1, maxItems: LIMITS.itemsPerChange, description });
const Ids = idsOf("The items to delete. Defaults to a batch of 1000.");
export const QueueRequeueParams = record({
  name: QueueName,
  ids: Type.Optional(
    idsOf("The dead or delayed items to requeue. Defaults to the first 1000 dead items."),
  ),
});
export const QueueRequeueResult = record({
  requeued: count("The number of items requeued."),
  more: flag("Whether there are more dead items."),
  skipped: Type.Optional(
    count("The number of items that stay dead because other items took their dedupe keys, if any."),
  ),
});
export const QueuePurgeParams = record({
  name: QueueName,
  ids: Type.Optional(Ids),
  state: Type.Optional(
    Type.Union([Type.Literal("dead"), Type.Literal("delayed"), Type.Literal("waiting")], {
      description:
        "Delete only items that are in this state when the deletion is applied. `waiting` selects the ready and the blocked items, and is required for the next four parameters.",
    }),
  ),
  includeDelayed: Type.Optional(flag("Also delete the delayed items, including retries.")),
  ...part,
  beforeId: Type.Optional(count("The `beforeId` of the previous result.", 1)),
  by: Type.Optional(text("Who is deleting the items, for the audit log.")),
  why: Type.Optional(remark("The reason, for the audit log.")),
});
export const QueuePurgeResult = record({
  purged: count("The number of items deleted."),
  more: flag("Whether more matching items may remain."),
  beforeId: Type.Optional(
    count("With the state `waiting` and `more`, the value that the next call must pass.", 1),
  ),
});
export const QueueDropKeysParams = record({
  name: QueueName,
  by: Type.Optional(text("Who is deleting the keys, for the audit log.")),
  why: Type.Optional(remark("The reason, for the audit log.")),
});
export const QueueDropKeysResult = record({
  dropped: count("The number of dedupe keys deleted."),
  more: flag("Whether more dedupe keys remain."),
});

export const QUEUE_ADMIN_OPERATIONS = {
  "queue.inspect": {
    description: "Returns the settings of a work queue and the number of items in each state.",
    params: QueueInspectParams,
    result: QueueInspectResult,
    errors: [],
  },
  "queue.list": {
    description: "Lists the work queues, by name.",
    params: QueueListParams,
    result: QueueListResult,
    errors: [],
  },
  "queue.groups": {
    description:
      "Lists the groups of a work queue with their backlog, age and last error, worst first.",
    params: QueueGroupsParams,
    result: QueueGroupsResult,
    errors: [],
  },
  "queue.items": {
    description: "Lists items without claiming them, by default the oldest first.",
    params: QueueItemsParams,
    rule: itemsRule,
    result: QueueItemsResult,
    errors: [],
  },
  "queue.requeue": {
    description: "Makes dead items claimable again and resets their attempt counts.",
    params: QueueRequeueParams,
    result: QueueRequeueResult,
    errors: ["NO_SUCH_ITEM", "STATE_FULL"],
  },
  "queue.purge": {
    description: "Deletes items, by default in any state.",
    params: QueuePurgeParams,
    rule: purgeRule,
    result: QueuePurgeResult,
    errors: ["NO_SUCH_ITEM", "STATE_FULL"],
  },
  "queue.dropkeys": {
    description:
      "Deletes up to 1000 dedupe keys of a queue, and keeps its items. A repeated push is then accepted again.",
    params: QueueDropKeysParams,
    result: QueueDropKeysResult,
    errors: ["STATE_FULL"],
  },
  "queue.configure": {
    description: "Changes the settings of a work queue.",
    params: QueueConfigureParams,
    result: QueueConfigureResult,
    errors: ["STATE_FULL"],
  },
} as const;
