/** Commands of work queues and sequences. */

import {
  existingLease,
  firstRefusal,
  onName,
  sequencePermission,
} from "../access/permission-checks.js";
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
    permission: onName(NEED.append),
    work: ({ items }) => items.length * WORK.change,
  }),
  /**
   * `lease` is an existing lease, or a private lease that is created with `owner` and ends with the
   * last claimed item. With `asksAgain`, an empty result is not stored as the response, because the
   * node retries when items arrive.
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
  /** The acknowledgement and `puts` are applied atomically. */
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
  /** Restarts a claim's `maxRunMs`. */
  "queue.extend": command(43, 3, struct(claimed), {
    dedupReserve: false,
    permission: ({ name, token }, permissions) => permissions.claim({ queue: name, token }),
  }),
  /**
   * The outcome `return` means that no work was done, so the claim does not count as an attempt.
   * Without `delayMs`, the queue's backoff applies.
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
  /** Omitted settings are unchanged. */
  "queue.configure": command(45, 3, queueSettings, {
    dedupReserve: false,
    permission: onName(NEED.configure),
  }),
  /** Makes the given dead items claimable again or, without `ids`, one batch of dead items. */
  "queue.requeue": command(46, 3, struct({ name: byteString, ids }), {
    dedupReserve: false,
    permission: onName(NEED.write),
    work: itemWork,
  }),
  /** Deletes the given items or, without `ids`, one batch of all items or of dead items. */
  "queue.purge": command(47, 3, struct({ name: byteString, onlyDead: yesOrNo, ids }), {
    dedupReserve: false,
    permission: onName(NEED.write),
    work: itemWork,
  }),
  /**
   * Allocates the next `count` numbers. With `item`, the numbers are bound to that item, so every
   * attempt to process it receives the same numbers.
   */
  "sequence.next": command(48, 3, struct({ name: byteString, count, item: claimOrNone }), {
    dedupReserve: false,
    permission: sequencePermission,
  }),
  /** Moves a sequence forward, so that `next` is the next number it issues. */
  "sequence.set": command(49, 3, struct({ name: byteString, next: count }), {
    dedupReserve: false,
    permission: onName(NEED.write),
  }),
  /** Deletes a sequence, provided that `next` is the next number it would issue. */
  "sequence.drop": command(50, 3, struct({ name: byteString, next: count }), {
    dedupReserve: false,
    permission: onName(NEED.write),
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
   * `ids` lists the items in order; for a duplicate, it has the id of the original item.
   * `duplicates` contains the indexes of the duplicates in `ids`.
   */
  pushed: { ids: shape.list(shape.count), duplicates: shape.list(shape.count) },
  itemAcked: {},
  sequence: { first: shape.count, last: shape.count },
} satisfies ResultTable;

export const QUEUE_RESULTS = {
  /**
   * This result may be stored for a long time, so it does not contain the items. `claimedItems`
   * returns the items that are still claimed.
   */
  claimed: {
    /** The token of the first item. The other items have the following tokens. */
    token: shape.count,
    count: shape.count,
    /** The lease of the claim, or "" if no item was available. */
    lease: shape.text,
    ttlMs: shape.count,
    /**
     * Marks a placeholder that is stored but never returned. No item has been found yet and the
     * node will retry. `lease` is then the lease that the command named.
     */
    isOpen: shape.optional(shape.yes),
  },
  itemExtended: { lease: shape.text, ttlMs: shape.count },
  /** `dueInMs` is the delay until the item's next attempt. */
  itemNacked: { state: shape.text as shape.Shape<ItemState>, dueInMs: shape.count },
  queueConfigured: { settings: settingsView },
  /** If `more` is true, items remain and the command should be sent again. */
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
