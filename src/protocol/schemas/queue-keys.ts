/**
 * The operations that address an item by its dedupe key. They are not options of `queue.items` and
 * `queue.purge`, so that a program that ignores the key cannot select all items.
 */

import * as Type from "typebox";
import { Consistency, count, flag, QueueName, record, text } from "./fields.js";
import { ItemId } from "./queue.js";
import { ListedItem } from "./queue-admin.js";
import { findItemRule } from "./rules.js";

const keyed = { name: QueueName, dedupeKey: text("The dedupe key that the item holds.", 1) };

export const QueueFindParams = record({
  name: QueueName,
  dedupeKey: Type.Optional(keyed.dedupeKey),
  id: Type.Optional(ItemId),
  consistency: Type.Optional(Consistency),
});
export const QueueFindResult = record({
  item: Type.Optional(ListedItem),
  supersededId: Type.Optional(
    count("The ID of the running item for which `item` waits as its successor.", 1),
  ),
});

export const QueueCancelParams = record({
  ...keyed,
  includeRunning: Type.Optional(flag("Delete the item even if a worker has claimed it.")),
});
export const QueueCancelResult = record({
  outcome: Type.Union(
    [
      Type.Literal("cancelled"),
      Type.Literal("running"),
      Type.Literal("interrupted"),
      Type.Literal("notFound"),
    ],
    {
      description:
        "A waiting or dead item was deleted (`cancelled`), a claimed item was spared (`running`) or deleted (`interrupted`), or no item holds the key (`notFound`).",
    },
  ),
  id: Type.Optional(ItemId),
});

export const QUEUE_KEY_OPERATIONS = {
  "queue.find": {
    description: "Returns the item with an ID or a dedupe key, if there is such an item.",
    params: QueueFindParams,
    rule: findItemRule,
    result: QueueFindResult,
    errors: [],
  },
  "queue.cancel": {
    description: "Deletes the item that holds a dedupe key. By default, a claimed item is spared.",
    params: QueueCancelParams,
    result: QueueCancelResult,
    errors: ["STATE_FULL"],
  },
} as const;
