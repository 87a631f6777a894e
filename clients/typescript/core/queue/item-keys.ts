/** The functions that find and cancel an item by its dedupe key, and read an item by its id. */
import { callOptions, checkOptions, invalid } from "../arguments.js";
import type { ClientContext } from "../context.js";
import type { Fields } from "../request/call.js";
import type { CallOptions } from "../types.js";
import { storedItemOf } from "./queue-contents.js";
import type { Cancellation, CancelOptions, Queue, StoredItem } from "./queue-types.js";

/** The symbol is global, because a queue may come from the test kit's copy of the client. */
export const QUEUE_CONTEXT = Symbol.for("holdfast-client.queue-context");

function contextOf<T>(queue: Queue<T>): ClientContext {
  const context = (queue as { [QUEUE_CONTEXT]?: ClientContext } | undefined)?.[QUEUE_CONTEXT];
  if (context === undefined) throw invalid("queue", "the result of client.queue(name)");
  return context;
}

function contextFor<T>(queue: Queue<T>, dedupeKey: unknown): ClientContext {
  const context = contextOf(queue);
  if (typeof dedupeKey !== "string" || dedupeKey === "")
    throw invalid("dedupeKey", "a non-empty string");
  return context;
}

/**
 * Resolves with the item that holds `dedupeKey`, or with undefined. Push with a `dedupeMode` to keep
 * the key until the item has finished. The caller needs the permission `read`.
 */
export async function findItem<T>(
  queue: Queue<T>,
  dedupeKey: string,
  options?: CallOptions,
): Promise<StoredItem | undefined> {
  checkOptions(options, callOptions());
  const context = contextFor(queue, dedupeKey);
  return context.request("queue.find", { name: queue.name, dedupeKey }, options, foundItem);
}

/**
 * Resolves with the item that has this `id`, or with undefined if the item is done or deleted. The
 * caller needs the permission `read`.
 */
export async function getItem<T>(
  queue: Queue<T>,
  id: number,
  options?: CallOptions,
): Promise<StoredItem | undefined> {
  checkOptions(options, callOptions());
  if (!Number.isSafeInteger(id) || id < 1) throw invalid("id", "a positive integer");
  return contextOf(queue).request("queue.find", { name: queue.name, id }, options, foundItem);
}

const foundItem = ({ item }: Fields): StoredItem | undefined =>
  item === undefined ? undefined : storedItemOf(item as Fields);

/**
 * Deletes the item that holds `dedupeKey`, and frees the key. By default, an item that a worker has
 * claimed is spared, but with the mode `latest` it is not retried. The caller needs the permission `write`.
 */
export async function cancelItem<T>(
  queue: Queue<T>,
  dedupeKey: string,
  options?: CancelOptions,
): Promise<Cancellation> {
  checkOptions(options, callOptions("includeRunning"));
  const context = contextFor(queue, dedupeKey);
  const params = { name: queue.name, dedupeKey, includeRunning: options?.includeRunning };
  return context.request("queue.cancel", params, options, ok => ok as unknown as Cancellation);
}
