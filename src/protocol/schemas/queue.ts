/** Work queues, whose items are claimed by one worker at a time, and sequences of numbers. */

import * as Type from "typebox";
import { LIMITS } from "../limits.js";
import {
  ClaimRef,
  ClaimToken,
  Consistency,
  count,
  flag,
  Key,
  LastKnown,
  Lease,
  LeaseTtlMs,
  NextName,
  OnlyVisible,
  Owner,
  QueueName,
  RemainingMs,
  record,
  remark,
  TtlMs,
  text,
  Value,
  WaitMs,
} from "./fields.js";
import { LEASED, SIZED } from "./operation-errors.js";
import { leaseRule } from "./rules.js";

const ItemId = count("An item's id; it keeps it.", 1);
const SequenceName = text("The name of a sequence: 1 to 256 bytes. It begins with 1.", 1);
const First = count("The first of the numbers.", 1);
const Last = count("The last of them.", 1);
const Group = text("Items of one group are worked on one after another, in the order of pushes.");

const pushed = {
  value: Value,
  group: Type.Optional(Group),
  delayMs: Type.Optional(
    count(
      "Nobody can claim it earlier, and until then it is in no group.",
      0,
      LIMITS.queueDelayMaxMs,
    ),
  ),
  dedupeKey: Type.Optional(
    text("A push whose key is taken adds nothing, and is answered with the first item's id."),
  ),
  dedupeMs: Type.Optional(
    count(
      "So long the key is taken, and in any case until a worker has the item; default 10 minutes.",
      0,
      LIMITS.dedupeMaxMs,
    ),
  ),
};
export const QueuePushParams = Type.Union([
  record({ name: QueueName, ...pushed }),
  record({
    name: QueueName,
    items: Type.Array(record(pushed), { minItems: 1, maxItems: LIMITS.itemsPerPush }),
  }),
]);
const Pushed = record({
  id: ItemId,
  duplicate: Type.Optional(flag("Its dedupe key was taken: this is the first item's id.")),
});
export const QueuePushResult = Type.Union([Pushed, record({ items: Type.Array(Pushed) })]);

export const QueueClaimParams = record({
  name: QueueName,
  lease: Type.Optional(Lease),
  ttlMs: Type.Optional(TtlMs),
  limit: Type.Optional(count("The maximum number to claim; default 1.", 1, LIMITS.itemsPerClaim)),
  waitMs: Type.Optional(WaitMs),
  owner: Type.Optional(Owner),
});
const Claimed = record({
  id: ItemId,
  token: ClaimToken,
  attempt: count("1 the first time.", 1),
  value: Value,
  group: Type.Optional(Group),
  ageMs: count("How long ago it was pushed, in cluster time."),
  error: Type.Optional(remark("The last worker's message about its failure.")),
});
export const QueueClaimResult = record({
  items: Type.Array(Claimed, { description: "Empty when there was none in time." }),
  lease: Type.Optional(Lease),
  ttlMs: Type.Optional(LeaseTtlMs),
  remainingMs: Type.Optional(RemainingMs),
});

const claim = { name: QueueName, token: ClaimToken };
export const QueueExtendParams = record(claim);
export const QueueExtendResult = record({ ttlMs: LeaseTtlMs, remainingMs: RemainingMs });
export const QueueAckParams = record({
  ...claim,
  put: Type.Optional(
    Type.Array(record({ key: Key, value: Value }), {
      minItems: 1,
      maxItems: LIMITS.txnOperations,
      description: "Keys to write with it: the results of the work. All of it happens, or nothing.",
    }),
  ),
});
export const QueueAckResult = record({});
export const QueueNackParams = record({
  ...claim,
  outcome: Type.Optional(
    Type.Union([Type.Literal("retry"), Type.Literal("return"), Type.Literal("dead")], {
      description:
        "retry (the default): again later; return: this was no attempt; dead: never again.",
    }),
  ),
  delayMs: Type.Optional(
    count(
      "The pause before the next attempt; else as the queue's settings say, or none for return.",
      0,
      LIMITS.queueDelayMaxMs,
    ),
  ),
  error: Type.Optional(remark("What went wrong, for people and for the next worker.")),
});
const ItemState = Type.Union(
  [
    Type.Literal("ready"),
    Type.Literal("blocked"),
    Type.Literal("delayed"),
    Type.Literal("claimed"),
    Type.Literal("dead"),
  ],
  {
    description:
      "blocked: behind another of its group; delayed: not yet, or not yet again; dead: given up.",
  },
);
export const QueueNackResult = record({
  state: ItemState,
  dueInMs: Type.Optional(count("The pause before its next attempt.")),
});

const settings = {
  maxAttempts: count("After so many failed attempts an item is dead.", 1, 1000),
  retryMs: count(
    "The pause before the second attempt; each further one doubles it.",
    0,
    LIMITS.queueDelayMaxMs,
  ),
  retryMaxMs: count("The longest such pause.", 0, LIMITS.queueDelayMaxMs),
  maxClaimed: count("So many items may be claimed at once; 0: any number.", 0, 1_000_000),
  maxRunMs: count(
    "A claim ends after so long unless it is extended; 0: with its lease.",
    0,
    LIMITS.queueDelayMaxMs,
  ),
  maxItems: count("So many items it may have, dead ones included.", 1, LIMITS.queueItems),
  blockOnDead: flag("A dead item keeps its group waiting until it is requeued or purged."),
  paused: flag("Nobody can claim items."),
};
const Settings = record(settings, "The settings of a work queue.");
export const QueueConfigureParams = record({
  name: QueueName,
  maxAttempts: Type.Optional(settings.maxAttempts),
  retryMs: Type.Optional(settings.retryMs),
  retryMaxMs: Type.Optional(settings.retryMaxMs),
  maxClaimed: Type.Optional(settings.maxClaimed),
  maxRunMs: Type.Optional(settings.maxRunMs),
  maxItems: Type.Optional(settings.maxItems),
  blockOnDead: Type.Optional(settings.blockOnDead),
  paused: Type.Optional(settings.paused),
  by: Type.Optional(text("With `paused: true`: who pauses it, for people.")),
  why: Type.Optional(remark("The same: why.")),
});
export const QueueConfigureResult = record({ settings: Settings });

const queue = {
  name: QueueName,
  settings: Settings,
  ready: count("Items that a worker can claim."),
  blocked: count("Items behind others of their groups."),
  delayed: count("Items that wait for a time."),
  claimed: count("Items that workers have."),
  dead: count("Items that were given up."),
  oldestMs: Type.Optional(count("How long ago the oldest item that is not dead was pushed.")),
  waitingMs: Type.Optional(count("For how long the next item has waited for a free worker.")),
  pause: Type.Optional(
    record(
      {
        sinceMs: count("For how long it has been paused."),
        by: Type.Optional(text("Who has paused it.")),
        why: Type.Optional(remark("Why.")),
      },
      "While it is paused, unless that was done with 0.2.0.",
    ),
  ),
  workerCount: Type.Optional(
    count("With `workers`: how many have an item or wait for one, as of the last second."),
  ),
  workers: Type.Optional(Type.Array(text("An owner."), { description: "The first of them." })),
};
const WithWorkers = flag("Also count the workers, of which every node knows its own.");
export const QueueInspectParams = record({
  name: QueueName,
  workers: Type.Optional(WithWorkers),
  consistency: Type.Optional(Consistency),
});
export const QueueInspectResult = record({ ...queue, lastKnown: Type.Optional(LastKnown) });
const Limit = count("The maximum number to return.", 1, LIMITS.rangeRecords);
export const QueueListParams = record({
  prefix: Type.Optional(text("Only queues whose names begin with it.")),
  after: Type.Optional(text("Begin after this name; for paging.")),
  limit: Type.Optional(Limit),
  workers: Type.Optional(WithWorkers),
  onlyVisible: Type.Optional(OnlyVisible),
  consistency: Type.Optional(Consistency),
});
export const QueueListResult = record({
  queues: Type.Array(record(queue)),
  more: flag("Whether there are more."),
  next: Type.Optional(NextName),
  lastKnown: Type.Optional(LastKnown),
});
export const QueueItemsParams = record({
  name: QueueName,
  state: Type.Optional(Type.Literal("dead", { description: "Only dead items." })),
  afterId: Type.Optional(count("Begin after this id; for paging.")),
  limit: Type.Optional(Limit),
});
export const QueueItemsResult = record({
  items: Type.Array(
    record({
      id: ItemId,
      state: ItemState,
      value: Value,
      group: Type.Optional(Group),
      attempt: count("How often a worker had it."),
      error: Type.Optional(remark("The last worker's message about its failure.")),
      owner: Type.Optional(Owner),
      ageMs: count("How long ago it was pushed, in cluster time."),
      sinceMs: count("For how long it has been in this state."),
      dueInMs: Type.Optional(count("When that ends by itself: a delay, or a claim.")),
      numbers: Type.Optional(
        Type.Array(record({ name: SequenceName, first: First, last: Last }), {
          description: "Numbers of sequences that belong to it.",
        }),
      ),
    }),
  ),
  more: flag("Whether there are more."),
});

const idsOf = (description: string) =>
  Type.Array(ItemId, { minItems: 1, maxItems: LIMITS.itemsPerChange, description });
const Ids = idsOf("These items; absent: the first thousand.");
export const QueueRequeueParams = record({
  name: QueueName,
  ids: Type.Optional(idsOf("These dead or delayed items; absent: the first thousand dead ones.")),
});
export const QueueRequeueResult = record({
  requeued: count("How many."),
  more: flag("Whether there are more dead items."),
});
export const QueuePurgeParams = record({
  name: QueueName,
  ids: Type.Optional(Ids),
  state: Type.Optional(Type.Literal("dead", { description: "Only dead items." })),
  by: Type.Optional(text("Who deletes them, for the audit log.")),
  why: Type.Optional(remark("Why, for the audit log.")),
});
export const QueuePurgeResult = record({
  purged: count("How many."),
  more: flag("Whether there are more of them."),
});

export const SequenceNextParams = record({
  name: SequenceName,
  count: Type.Optional(count("So many numbers; default 1.", 1, LIMITS.numbersPerDraw)),
  item: Type.Optional(ClaimRef),
});
export const SequenceNextResult = record({ first: First, last: Last });
export const SequenceGetParams = record({ name: SequenceName });
const NextNumber = count("The next number that it gives out.", 1);
export const SequenceGetResult = record({ nextNumber: NextNumber });
export const SequenceListParams = record({
  prefix: Type.Optional(text("Only sequences whose names begin with it.")),
  after: Type.Optional(text("Begin after this name; for paging.")),
  limit: Type.Optional(Limit),
});
export const SequenceListResult = record({
  sequences: Type.Array(record({ name: SequenceName, nextNumber: NextNumber })),
  more: flag("Whether there are more."),
});
export const SequenceSetParams = record({ name: SequenceName, nextNumber: NextNumber });
export const SequenceSetResult = record({});
export const SequenceDropParams = SequenceSetParams;
export const SequenceDropResult = SequenceSetResult;

export const QUEUE_OPERATIONS = {
  "queue.push": {
    description: "Adds items to a work queue: all, or none.",
    params: QueuePushParams,
    result: QueuePushResult,
    errors: ["QUEUE_FULL", "VALUE_TOO_LARGE", "STATE_FULL"],
  },
  "queue.claim": {
    description: "Claims the next items of a work queue, for this worker alone.",
    params: QueueClaimParams,
    rule: leaseRule,
    result: QueueClaimResult,
    errors: ["CANCELLED", "LEASE_EXISTS", "STATE_FULL", ...LEASED],
  },
  "queue.extend": {
    description: "Renews a claim: its lease, and the time that `maxRunMs` gives it.",
    params: QueueExtendParams,
    result: QueueExtendResult,
    errors: ["NOT_CLAIMED", "LEASE_ENDED", "NO_SUCH_LEASE"],
  },
  "queue.ack": {
    description: "Reports that an item is done, and deletes it.",
    params: QueueAckParams,
    result: QueueAckResult,
    errors: ["NOT_CLAIMED", "ENTRY_PROTECTED", "RESERVED_NAME", ...SIZED],
  },
  "queue.nack": {
    description: "Gives an item back: to be tried again, or as one that cannot be done.",
    params: QueueNackParams,
    result: QueueNackResult,
    errors: ["NOT_CLAIMED"],
  },
  "queue.inspect": {
    description: "Shows a work queue: its settings, and how many items are in which state.",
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
  "queue.items": {
    description: "Lists items without claiming them, the oldest first.",
    params: QueueItemsParams,
    result: QueueItemsResult,
    errors: [],
  },
  "queue.requeue": {
    description: "Makes dead items claimable again, with all their attempts.",
    params: QueueRequeueParams,
    result: QueueRequeueResult,
    errors: ["NO_SUCH_ITEM", "STATE_FULL"],
  },
  "queue.purge": {
    description: "Deletes items, whatever their state.",
    params: QueuePurgeParams,
    result: QueuePurgeResult,
    errors: ["NO_SUCH_ITEM", "STATE_FULL"],
  },
  "queue.configure": {
    description: "Changes the settings of a work queue.",
    params: QueueConfigureParams,
    result: QueueConfigureResult,
    errors: ["STATE_FULL"],
  },
  "sequence.next": {
    description: "Gives out the next numbers of a sequence, each of them once.",
    params: SequenceNextParams,
    result: SequenceNextResult,
    errors: ["NOT_CLAIMED", "STATE_FULL"],
  },
  "sequence.get": {
    description: "Shows the next number of a sequence, and leaves it there.",
    params: SequenceGetParams,
    result: SequenceGetResult,
    errors: [],
  },
  "sequence.list": {
    description: "Lists sequences, and the next number of each.",
    params: SequenceListParams,
    result: SequenceListResult,
    errors: [],
  },
  "sequence.set": {
    description: "Moves a sequence forward: to go on where another system ended.",
    params: SequenceSetParams,
    result: SequenceSetResult,
    errors: ["SEQUENCE_MISMATCH", "STATE_FULL"],
  },
  "sequence.drop": {
    description: "Deletes a sequence, if this is its next number. The next draw begins with 1.",
    params: SequenceDropParams,
    result: SequenceDropResult,
    errors: ["SEQUENCE_MISMATCH"],
  },
} as const;
