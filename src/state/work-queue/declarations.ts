/** Commands of work queues and sequences. */

import { existingLease, firstRefusal, sequencePermission } from "../access/permission-checks.js";
import { NEED } from "../access/verbs.js";
import { type Applied, command } from "../command/declare.js";
import {
  byteString,
  byteStringOrNone,
  count,
  flagged,
  flags,
  lease,
  list,
  oneOf,
  struct,
  volatile,
  yesOrNo,
} from "../command/field.js";
import type { Results, ResultTable } from "../command/result.js";
import * as shape from "../command/shape.js";
import type { ReadonlyState } from "../replicated-state.js";
import { WORK } from "../work.js";
import { applyQueueClaim } from "./claim.js";
import { MAX_CHANGES } from "./due.js";
import type { ItemState } from "./item.js";
import {
  applyQueueAck,
  applyQueueConfigure,
  applyQueueExtend,
  applyQueueNack,
  applyQueuePurge,
  applyQueueRequeue,
  applyQueueStep,
  applySequenceDrop,
  applySequenceSet,
} from "./queue-commands.js";
import type { QueueSettings } from "./settings.js";
import { queueSettings } from "./settings-codec.js";
import { claimOrNone, pushedItems } from "./step-codec.js";

function itemWork(
  { name, ids }: { readonly name: string; readonly ids: readonly number[] },
  state: ReadonlyState,
): number {
  const items = ids.length > 0 ? ids.length : (state.workQueues.get(name)?.size ?? 0);
  return Math.min(items, MAX_CHANGES) * WORK.change;
}

const claimed = { name: byteString, token: count };
const ids = list(count, 1);

export const QUEUE = {
  /** All items are pushed, or none. */
  "queue.push": command(40, 3, struct({ name: byteString, items: pushedItems }), {
    dedupReserve: false,
    permission: ({ name }, permissions) => permissions.name(NEED.append, name),
    work: ({ items }) => items.length * WORK.change,
  }),
  /**
   * `lease`: the one to hold the items on, or the one to make for them, which ends with the last;
   * `owner`: that of the lease that is created. `asksAgain`: an empty result is not kept, since the
   * node asks again when there are items.
   */
  "queue.claim": command(
    41,
    3,
    struct({
      name: byteString,
      flags,
      lease: lease(1),
      owner: byteStringOrNone,
      limit: volatile(count),
      asksAgain: volatile(yesOrNo),
    }),
    {
      dedupReserve: false,
      permission: ({ name, lease }, permissions) =>
        permissions.name(NEED.work, name) ?? permissions.lease(existingLease(lease)),
      work: ({ name, limit }, state) =>
        Math.min(limit, state.workQueues.get(name)?.claimable ?? 0) * WORK.change,
    },
  ),
  /** `puts` are written with the acknowledgement: both happen, or neither. */
  "queue.ack": command(
    42,
    3,
    struct({ ...claimed, puts: list(struct({ key: byteString, value: byteString }), 2) }),
    {
      dedupReserve: false,
      permission: ({ name, token, puts }, permissions) =>
        permissions.claim({ queue: name, token }) ??
        firstRefusal(puts, ({ key }) => permissions.put(key, "")),
      work: ({ puts }) => puts.length * WORK.change,
    },
  ),
  /** Gives a claim its `maxRunMs` again. */
  "queue.extend": command(43, 3, struct(claimed), {
    dedupReserve: false,
    permission: ({ name, token }, permissions) => permissions.claim({ queue: name, token }),
  }),
  /**
   * `return`: nothing was done, so that this claim does not count as an attempt. `delayMs`: absent,
   * as the queue's settings say.
   */
  "queue.nack": command(
    44,
    3,
    struct({
      ...claimed,
      outcome: oneOf(["retry", "return", "dead"]),
      flags,
      delayMs: flagged(1, count),
      error: byteStringOrNone,
    }),
    {
      dedupReserve: false,
      permission: ({ name, token }, permissions) => permissions.claim({ queue: name, token }),
    },
  ),
  /** What is absent stays as it is. */
  "queue.configure": command(45, 3, queueSettings, {
    dedupReserve: false,
    permission: ({ name }, permissions) => permissions.name(NEED.configure, name),
  }),
  /** Makes dead items claimable again: these, or without `ids` as many as one command may. */
  "queue.requeue": command(46, 3, struct({ name: byteString, ids }), {
    dedupReserve: false,
    permission: ({ name }, permissions) => permissions.name(NEED.write, name),
    work: itemWork,
  }),
  /** Deletes items: these, or without `ids` all (or all dead ones), as many as one command may. */
  "queue.purge": command(47, 3, struct({ name: byteString, onlyDead: yesOrNo, ids }), {
    dedupReserve: false,
    permission: ({ name }, permissions) => permissions.name(NEED.write, name),
    work: itemWork,
  }),
  /**
   * Gives out the next `count` numbers. `item`: they belong to it, so that every attempt to process
   * it gets the same ones.
   */
  "sequence.next": command(48, 3, struct({ name: byteString, count, item: claimOrNone }), {
    dedupReserve: false,
    permission: sequencePermission,
  }),
  /** Moves a sequence forward: `next` is the next number that it gives out. */
  "sequence.set": command(49, 3, struct({ name: byteString, next: count }), {
    dedupReserve: false,
    permission: ({ name }, permissions) => permissions.name(NEED.write, name),
  }),
  /** Forgets a sequence, if `next` is the next number that it would give out. */
  "sequence.drop": command(50, 3, struct({ name: byteString, next: count }), {
    dedupReserve: false,
    permission: ({ name }, permissions) => permissions.name(NEED.write, name),
  }),
};

const settingsView: shape.Shape<QueueSettings> = shape.record({
  maxAttempts: shape.count,
  retryMs: shape.count,
  retryMaxMs: shape.count,
  blockOnDead: shape.flag,
  maxClaimed: shape.count,
  maxRunMs: shape.count,
  maxItems: shape.count,
  paused: shape.flag,
});

/** Results that a step of a transaction can also have. */
export const QUEUE_STEP_RESULTS = {
  /**
   * `ids`: of the items in their order; of a duplicate, that of the first item. `duplicates`:
   * indexes into `ids`.
   */
  pushed: { ids: shape.list(shape.count), duplicates: shape.list(shape.count) },
  itemAcked: {},
  sequence: { first: shape.count, last: shape.count },
} satisfies ResultTable;

export const QUEUE_RESULTS = {
  /**
   * The items are not in it, since it may be kept for long: `claimedItems` has those
   * that are still claimed.
   */
  claimed: {
    /** Of the first item; the others have the numbers after it. */
    token: shape.count,
    count: shape.count,
    /** "" when there was no item. */
    lease: shape.text,
    ttlMs: shape.count,
    /**
     * Stored only, never returned: no item was found yet, and the node tries again. `lease`: as
     * given.
     */
    isOpen: shape.optional(shape.yes),
  },
  itemExtended: { lease: shape.text, ttlMs: shape.count },
  /** `dueInMs`: how long it waits for its next attempt. */
  itemNacked: { state: shape.text as shape.Shape<ItemState>, dueInMs: shape.count },
  queueConfigured: { settings: settingsView },
  /** `more`: there are more, repeat the command. */
  itemsChanged: { count: shape.count, more: shape.flag },
  sequenceChanged: {},
} satisfies ResultTable;

export type PushedResult = Results<typeof QUEUE_STEP_RESULTS>["pushed"];
export type ItemAckedResult = Results<typeof QUEUE_STEP_RESULTS>["itemAcked"];
export type SequenceResult = Results<typeof QUEUE_STEP_RESULTS>["sequence"];
export type ClaimedResult = Results<typeof QUEUE_RESULTS>["claimed"];

export const APPLY_QUEUE: Applied<typeof QUEUE> = {
  "queue.push": (state, push) => applyQueueStep(state, { op: "push", ...push }),
  "queue.claim": applyQueueClaim,
  "queue.ack": applyQueueAck,
  "queue.extend": applyQueueExtend,
  "queue.nack": applyQueueNack,
  "queue.configure": applyQueueConfigure,
  "queue.requeue": applyQueueRequeue,
  "queue.purge": applyQueuePurge,
  "sequence.next": (state, draw) => applyQueueStep(state, { op: "draw", ...draw }),
  "sequence.set": applySequenceSet,
  "sequence.drop": applySequenceDrop,
};
