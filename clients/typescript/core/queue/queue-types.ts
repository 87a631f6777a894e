/** Public types of work queues and sequences. */
import type { ResultOf } from "holdfast-protocol";
import type { Guard, Txn } from "../kv/kv-types.js";
import type { Key, Value } from "../protocol/text.js";
import type { CallOptions } from "../types.js";
import type {
  LimitedTenant,
  QueueTenants,
  TenantChange,
  TenantSettings,
  TenantSettingsChange,
  TenantsOff,
  TenantsOptions,
} from "./tenant-types.js";

/**
 * Encodes and decodes values. The default is JSON. It rejects a value that JSON cannot store, such
 * as a `Set`, and delivers an integer beyond ±(2^53 − 1) as a `bigint`.
 */
export interface QueueCodec<T> {
  encode(value: T): Value;
  /** If `decode` throws, the attempt has failed, and another worker may retry the item. */
  decode(bytes: Uint8Array): T;
}

export interface GroupFilter extends CallOptions {
  /** Limits the call to one group. The caller needs the permission `read`. */
  readonly group?: string;
}

/**
 * With both `group` and `tenant`, an item must match both. An undefined or empty name is rejected,
 * and so is a filter beside item ids.
 */
export interface ItemFilter extends GroupFilter {
  /**
   * Limits the call to the items whose tenant label has this value, even if they were pushed before
   * tenants were turned on. The call fails with `INVALID_PARAMETER` if the queue has no tenant
   * label. The caller needs the permission `read`.
   */
  readonly tenant?: string;
}

export interface ListingOptions extends ItemFilter {
  /** "waiting" selects the ready and the blocked items. A running item is "claimed". */
  readonly state?: StoredItem["state"] | "waiting";
  /** Starts with the last push or, with the state "dead", with the item that died last. */
  readonly newestFirst?: boolean;
}

export interface GroupsOptions extends GroupFilter {
  /** The maximum number of groups, from 1 to 10,000. Default: 100. */
  readonly limit?: number;
}

/** `by` and `reason` are recorded in the audit log. */
export interface DropKeysOptions extends CallOptions {
  readonly by?: string;
  readonly reason?: string;
}

/** `by` and `reason` record who deleted the items and why. */
export interface PurgeOptions extends ItemFilter {
  readonly by?: string;
  readonly reason?: string;
  /** With "waiting", also deletes the items that wait for a delay, a time or a retry. */
  readonly includeDelayed?: boolean;
}

export interface PushOptions {
  /**
   * Items in the same group are processed one at a time, in the order in which they were pushed.
   */
  readonly group?: string;
  /** How long after the push the item becomes claimable. */
  readonly delayMs?: number;
  /**
   * The time at which the item becomes claimable, as a `Date` or in milliseconds since 1970. The
   * leader's wall clock decides, so downtime does not postpone the item as it does with `delayMs`.
   * If the time has passed, the item is claimable immediately. At most 366 days ahead.
   */
  readonly at?: Date | number;
  /**
   * A key that prevents duplicates. While the key is reserved, another push with the same key adds
   * no item. Use the key for one-off work such as "send order 7". For work that must run again
   * after each later change, such as "synchronise customer 7", combine the key with `dedupeMs: 0`.
   * The key is then reserved only until a worker claims the item.
   */
  readonly dedupeKey?: string;
  /**
   * How long `dedupeKey` stays reserved. The key is always reserved at least until a worker claims
   * the item. Default: 600,000, or 0 with a `dedupeMode`.
   */
  readonly dedupeMs?: number;
  /**
   * Makes the item keep `dedupeKey` until the item is done or deleted. With `untilFinished`, the
   * push is a duplicate while the key's item is waiting or running. With `latest`, the key runs
   * with its newest value: a push changes the waiting item, or waits for the running item, and
   * `delayMs` debounces. With `replace`, the push deletes the waiting item, and adds a new item at
   * the end of the queue. `latest` and `replace` need the permission `write`.
   */
  readonly dedupeMode?: "untilFinished" | "replace" | "latest";
  /**
   * With the mode `latest`, how long after its first push further pushes can postpone an item.
   * Default: ten times `delayMs`.
   */
  readonly maxDelayMs?: number;
  /** Up to 16 labels that are stored with the item. Each value may have 256 bytes. */
  readonly labels?: Readonly<Record<string, string>>;
}

/** With `heldBy`, the push fails unless that lock, leadership or item is still held. */
export interface PushCallOptions extends CallOptions, Pick<Guard, "heldBy"> {}

/** The item options are defaults for the items. An item's `labels` are merged with the batch's. */
export interface PushAllOptions extends PushCallOptions, Omit<PushOptions, "dedupeKey"> {}

export interface Pushed {
  /** The id of the item. If the push was a duplicate, this is the id of the original item. */
  readonly id: number;
  readonly duplicate: boolean;
}

export interface CancelOptions extends CallOptions {
  /** Also deletes an item that a worker has claimed, which fires the item's `signal`. */
  readonly includeRunning?: boolean;
}

export interface Cancellation {
  /**
   * - `cancelled`: A waiting or dead item was deleted.
   * - `running`: A worker has claimed the item, and nothing was changed.
   * - `interrupted`: A claimed item was deleted, because of `includeRunning`.
   * - `notFound`: No item holds the key.
   */
  readonly outcome: "cancelled" | "running" | "interrupted" | "notFound";
  /** The id of the key's item. Absent if no item holds the key. */
  readonly id?: number;
}

export interface ClaimOptions extends CallOptions {
  /** The maximum number of items, from 1 to 100. Default: 1. */
  readonly limit?: number;
  /** How long to wait for an item, or 0 to return immediately. Default: no limit. */
  readonly waitMs?: number;
}

export interface WorkOptions<T = unknown> {
  /** How many items are processed concurrently. Default: 1. */
  readonly concurrency?: number;
  /**
   * Stops the worker when aborted. The worker claims no more items, and running handlers have
   * `drainMs` to finish.
   */
  readonly signal?: AbortSignal;
  /**
   * Stops the worker when no item is claimable and no handler of this worker is running. Delayed
   * items and items that are waiting for a retry stay in the queue. If the queue's rate limit
   * holds items back, the worker waits for them.
   */
  readonly untilEmpty?: boolean;
  /**
   * How long running handlers may continue after the worker is stopped. The items' signals then
   * fire, and each unfinished item is returned to the queue once its handler has stopped.
   * Default: 30,000.
   */
  readonly drainMs?: number;
  /**
   * The TTL of the worker's lease. If the process dies, other workers get its items after this
   * time. Default: 30,000.
   */
  readonly ttlMs?: number;
  /**
   * The longest pause between claims while this worker keeps failing and other workers succeed.
   * 0 turns the pause off. Default: 10,000, or 0 with `untilEmpty`.
   */
  readonly maxPauseMs?: number;
  /**
   * Stores the type, the causes and the first stack frames of a handler's error, instead of only
   * its message. Default: false.
   */
  readonly errorDetails?: boolean;
  /**
   * Called when a handler throws, is interrupted or is stuck, and when an acknowledgement fails.
   * Also called for an item that cannot be decoded, whose `value` is then undefined. By default,
   * the client logs failures at most every 10 s. A stuck handler is logged in any case.
   */
  onError?(error: unknown, item: Item<T>): void;
}

/** An item that this process has claimed. */
export interface Item<T> {
  readonly queue: string;
  readonly id: number;
  /**
   * The fencing token, which increases with each claim. Store it with your results, and reject
   * writes that carry a lower token.
   */
  readonly token: number;
  /** The attempt number, starting at 1. */
  readonly attempt: number;
  readonly group?: string;
  readonly value: T;
  /** Absent if the item has no labels. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The age of the item when it was claimed. */
  readonly ageMs: number;
  /** The error message of the last failed attempt. */
  readonly lastError?: string;
  /**
   * Fires with a `LockLostError` when another worker may have claimed the item. Stop working on the
   * item when this signal fires.
   */
  readonly signal: AbortSignal;
  /**
   * How much longer the claim is guaranteed to be valid, measured by this process's clock. The
   * value accounts for `maxRunMs`. It is 0 after the item is lost or settled.
   */
  readonly remainingMs: number;
  /**
   * How long the handler has to stop once `remainingMs` has run out. This is the session's margin,
   * but at most a fifth of the queue's `maxRunMs`.
   */
  readonly marginMs: number;
  /**
   * Marks the item as done and deletes it. Rejects with `NOT_CLAIMED` if the claim has been lost.
   * The keys in `put`, such as the result of the work, are written atomically with the
   * acknowledgement. If the call is rejected and the handler returns without another `ack` or
   * `nack`, the attempt fails.
   */
  ack(options?: AckOptions): Promise<void>;
  /**
   * Reports a failed attempt. By default, the item is retried after a delay. With the outcome
   * `dead`, the item is not retried. With the outcome `return`, the attempt does not count, and the
   * item becomes claimable immediately or after `delayMs`. An attempt that has reached the queue's
   * `maxRunMs` always counts.
   */
  nack(options?: NackOptions): Promise<void>;
  /**
   * Restarts the claim's `maxRunMs` timer. Needed only if the queue sets `maxRunMs`. Rejects with
   * `NOT_CLAIMED` once the timer has fired `signal`, which happens `marginMs` before the limit.
   */
  extend(options?: CallOptions): Promise<void>;
}

export interface AckOptions extends CallOptions {
  readonly put?: readonly { readonly key: Key; readonly value: Value }[];
  /** Further `kv.txn` operations to apply atomically, such as pushes to other queues. */
  readonly also?: Txn["success"];
}

/** Identifies a claim by its {@link Item}, or by its queue and token. */
export type ClaimRef = Pick<Item<unknown>, "queue" | "token">;

export interface NackOptions extends CallOptions {
  readonly outcome?: "retry" | "return" | "dead";
  readonly delayMs?: number;
  /** The error message, which is truncated to 1,024 bytes of UTF-8. */
  readonly error?: string;
}

export type QueueSettings = ResultOf<"queue.inspect">["settings"];
export type QueueInfo = ResultOf<"queue.inspect">;
export type QueueGroups = ResultOf<"queue.groups">;
export type QueueGroup = QueueGroups["groups"][number];

/** A queue item and its current state. The item may or may not be claimed. */
export interface StoredItem {
  readonly id: number;
  readonly state: "ready" | "blocked" | "delayed" | "claimed" | "dead";
  /** The value as a string. Invalid UTF-8 is replaced with U+FFFD. */
  readonly text: string;
  /** The exact value. Present only if it is not valid UTF-8, so that `text` differs from it. */
  readonly bytes?: Uint8Array;
  readonly labels?: Readonly<Record<string, string>>;
  readonly group?: string;
  /** Present while the item holds its dedupe key. Listings show only keys with a mode. */
  readonly dedupeKey?: string;
  /** Present if the node knows that the item's key has a newer value, or was cancelled. */
  readonly superseded?: boolean;
  /** Present in a queue with priorities. */
  readonly priority?: "high" | "normal" | "low";
  readonly attempt: number;
  readonly error?: string;
  /** The latest attempts in a row whose workers crashed or lost their leases. `error` is older. */
  readonly crashes?: number;
  readonly owner?: string;
  readonly ageMs: number;
  readonly sinceMs: number;
  readonly dueInMs?: number;
  /** The time for which a delayed item was pushed, in milliseconds since 1970. */
  readonly atMs?: number;
  /** The sequence numbers that were allocated for this item. */
  readonly numbers?: readonly { readonly name: string; readonly first: number }[];
}

/** A stateless handle for a named work queue. */
export interface Queue<T = unknown> {
  readonly name: string;
  push(value: T, options?: PushOptions & PushCallOptions): Promise<Pushed>;
  /** Pushes up to 1,000 items atomically. */
  pushAll(
    items: readonly (PushOptions & { readonly value: T })[],
    options?: PushAllOptions,
  ): Promise<readonly Pushed[]>;
  /**
   * Processes items until `signal` fires or, with `untilEmpty`, until no item is left. Calls `fn`
   * for up to `concurrency` items at a time. If `fn` returns, the item is acknowledged. If `fn`
   * throws, any worker may retry the item later. `fn` may also call `ack` or `nack` itself.
   *
   * If `fn` has read the item's `signal` or `remainingMs`, it may stop early. Once the signal has
   * fired, the item is therefore given back even if `fn` returns, unless `fn` has called `ack`.
   *
   * Rejects with errors that a retry cannot fix, and with a `StuckError` if all handlers stay stuck
   * for twice `ttlMs`. Closing the client resolves the call, but interrupts the running handlers.
   * Use `signal` instead to let them finish.
   */
  work(fn: (item: Item<T>) => unknown, options?: WorkOptions<T>): Promise<void>;
  /**
   * Claims items on the client's default session. Call `ack` or `nack` for each item. Otherwise the
   * item stays claimed for as long as the client is alive.
   */
  claim(options?: ClaimOptions): Promise<readonly Item<T>[]>;
  inspect(options?: CallOptions): Promise<QueueInfo>;
  /**
   * Lists the groups with their backlog, age and last error. Groups that a dead item blocks come
   * first, followed by the oldest backlogs.
   */
  groups(options?: GroupsOptions): Promise<QueueGroups>;
  /** Lists the items without claiming them, by default in all states and oldest first. */
  items(options?: ListingOptions): AsyncIterable<StoredItem>;
  /** Changes the given settings and leaves the others unchanged. */
  configure(settings: Partial<QueueSettings>, options?: CallOptions): Promise<QueueSettings>;
  /**
   * Makes the values of a label the queue's tenants, which take turns, or changes their default
   * limits. Omitted settings stay unchanged. Resolves with the new settings, or with undefined
   * after `{ off: true }`.
   */
  configureTenants(
    settings: TenantSettingsChange | TenantsOff,
    options?: CallOptions,
  ): Promise<TenantSettings | undefined>;
  /**
   * Gives one tenant limits of its own, or pauses or resumes it. Omitted settings stay unchanged.
   * Tenants must be turned on, but the tenant need not have items.
   */
  limitTenant(
    tenant: string,
    settings: TenantChange,
    options?: CallOptions,
  ): Promise<LimitedTenant>;
  /** Lists the tenants with their backlog and limits, by default the longest wait first. */
  tenants(options?: TenantsOptions): Promise<QueueTenants>;
  /**
   * Tells `holdfast why` and the web UI what is normal for this queue, and replaces any earlier
   * declaration. Nothing is enforced. Pass `{}` to remove the declaration.
   */
  expect(normal: QueueExpectation, options?: CallOptions): Promise<void>;
  /**
   * Requeues the given dead or delayed items, or by default all dead items. Resolves with the
   * number of requeued items. `requeue("dead", { group })` requeues the dead items of one group,
   * and `{ tenant }` the dead items of one tenant. An undefined or empty name is rejected.
   * With item ids, `tenant` is ignored.
   */
  requeue(which?: readonly number[] | "dead", options?: ItemFilter): Promise<number>;
  /**
   * Deletes the given items, or a selection, and resolves with their number. "waiting" selects the
   * ready and the blocked items, whereas "all" also interrupts the running items. `group` and
   * `tenant` limit a selection, and an undefined or empty name is rejected. `by` and `reason` are
   * recorded in the audit log.
   */
  purge(
    which: readonly number[] | "dead" | "waiting" | "all",
    options?: PurgeOptions,
  ): Promise<number>;
  /**
   * Deletes the queue's dedupe keys and keeps its items. A repeated push is then accepted again.
   * Resolves with the number of deleted keys.
   */
  dropKeys(options?: DropKeysOptions): Promise<number>;
}

export interface NextOptions extends CallOptions {
  readonly count?: number;
  readonly item?: ClaimRef;
  /**
   * Calls with the same key, such as the id of an order, return the same number. An undefined or
   * empty key is rejected.
   */
  readonly key?: string;
  /** How long after this call `key` is remembered. Defaults to 30 days. */
  readonly keepMs?: number;
}

/** A sequence that starts at 1 and allocates each number only once. */
export interface Sequence {
  readonly name: string;
  /**
   * Allocates and returns the next number. With `count`, allocates that many consecutive numbers
   * and returns the first. With `item`, the numbers are tied to that queue item, so every attempt
   * to process the item gets the same numbers.
   */
  next(options?: NextOptions): Promise<number>;
  /** Returns the next number without allocating it. */
  get(options?: CallOptions): Promise<number>;
  /**
   * Sets the next number. Rejects with `SEQUENCE_MISMATCH` if that number was already allocated.
   */
  set(next: number, options?: CallOptions): Promise<void>;
  /**
   * Deletes the sequence if `next` is its next number. Otherwise rejects with `SEQUENCE_MISMATCH`.
   */
  drop(next: number, options?: CallOptions): Promise<void>;
  /**
   * Deletes the remembered keys and keeps the next number. A repeated key then receives a new
   * number. Resolves with the number of deleted keys.
   */
  dropKeys(options?: DropKeysOptions): Promise<number>;
}

/** What is normal for a work queue. Exceeding either duration causes a warning. */
export interface QueueExpectation {
  /** The longest normal time for which a worker processes one item. */
  readonly holdMs?: number;
  /** The longest normal time for which an item waits, including its wait in its group. */
  readonly waitMs?: number;
}
