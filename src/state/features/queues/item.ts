import { sixteenBytes } from "../../core/kv/number-key.js";
import type { Labels } from "../../kernel/command/command.js";
import type { Priority } from "./priorities.js";
import type { IssuedNumbers } from "./sequences/sequences.js";

export const NO_NUMBERS: readonly IssuedNumbers[] = [];
/** This limit is part of the log entry format. */
export const MAX_SEQUENCES_PER_ITEM = 8;

/** An item of a work queue. It is immutable; a change replaces the object. */
export interface QueueItem {
  /** The number that identifies the item's queue. */
  readonly queue: number;
  readonly id: number;
  readonly value: string;
  /**
   * The item's group, or "" if it has no group. Items of one group are processed one after another.
   */
  readonly group: string;
  /** The dedupe key, or "". */
  readonly dedupeKey: string;
  /** Null if the item has no labels. */
  readonly labels: Labels | null;
  readonly pushedMs: number;
  /** The item's position in its group, or 0 while its push is delayed. */
  readonly groupPosition: number;
  /**
   * The item's position in the order of claims. The lowest rank is claimed first. The value is 0
   * until the item first becomes claimable.
   */
  readonly rank: number;
  /**
   * The item's position among the retries of groups, which replaces its rank until it is claimed.
   * The value is 0 unless the item is waiting there.
   */
  readonly retryRank: number;
  /** The number of times the item was claimed, not counting returned claims. */
  readonly attempt: number;
  /** The token of the current claim, or 0 if the item is not claimed. */
  readonly token: number;
  /** The lease of the current claim, or "" if the item is not claimed. */
  readonly lease: string;
  /** The cluster time at which the current delay or claim ends, or 0. */
  readonly dueMs: number;
  /** The wall-clock time for which the item was pushed, or 0 if it is not waiting for that time. */
  readonly atMs: number;
  readonly dead: boolean;
  /** Whether the item is dead and blocks the rest of its group. */
  readonly blocks: boolean;
  /** The cluster time at which the item entered its current state. */
  readonly sinceMs: number;
  /** The error that the last worker reported. */
  readonly error: string;
  /** The sequence numbers that are bound to the item, so that every attempt receives them. */
  readonly numbers: readonly IssuedNumbers[];
  /** The number of consecutive workers that died while holding the item. */
  readonly crashes: number;
  /** Whether the item is waiting for its predecessor to finish. See `isolation.ts`. */
  readonly isIsolated: boolean;
  /** The key of the item that is waiting for this item to finish, or "". */
  readonly nextIsolated: string;
  // Only the items of tenants have these fields, because the size of other items has no room.
  /** The number of the tenant that the item joined at its push. */
  readonly tenant?: number;
  /** Whether the item was returned with a delay that its whole tenant must wait for. */
  readonly delaysTenant?: boolean;
  /** The level that the item got from its pushes. A normal item does not have the field. */
  readonly priority?: "high" | "low";
  /** Present if a push took the item's dedupe key while the item was dead. See `lost-keys.ts`. */
  readonly hasLostKey?: true;
}

/** Returns a new item as a member of a tenant. The number 0 stands for no tenant. */
export function inTenant(item: QueueItem, tenant: number, delaysTenant = false): QueueItem {
  if (tenant === 0) return item;
  // If fields are added after a spread, Node 20 can give each item a hidden class of its own.
  return {
    queue: item.queue,
    id: item.id,
    value: item.value,
    group: item.group,
    dedupeKey: item.dedupeKey,
    labels: item.labels,
    pushedMs: item.pushedMs,
    groupPosition: item.groupPosition,
    rank: item.rank,
    retryRank: item.retryRank,
    attempt: item.attempt,
    token: item.token,
    lease: item.lease,
    dueMs: item.dueMs,
    atMs: item.atMs,
    dead: item.dead,
    blocks: item.blocks,
    sinceMs: item.sinceMs,
    error: item.error,
    numbers: item.numbers,
    crashes: item.crashes,
    isIsolated: item.isIsolated,
    nextIsolated: item.nextIsolated,
    tenant,
    delaysTenant,
  } satisfies Required<Omit<QueueItem, "priority" | "hasLostKey">>;
}

/** Completes an item that is not stored yet. Like `inTenant`, it avoids a spread. */
export const atPriority = (item: QueueItem, priority: Priority): QueueItem =>
  priority === "normal" ? item : Object.assign(item, { priority });

/** Returns the item at another level. */
export const withPriority = (item: QueueItem, priority: Priority): QueueItem =>
  priority === (item.priority ?? "normal") ? item : copyAt(item, priority);

export const withLostKey = (item: QueueItem): QueueItem =>
  Object.assign(copyAt(item, item.priority ?? "normal"), { hasLostKey: true } as const);

/** Omits `hasLostKey`. Only a literal gives the copy the size of a pushed item. */
function copyAt(item: QueueItem, priority: Priority): QueueItem {
  if (item.tenant !== undefined)
    return atPriority(inTenant(item, item.tenant, item.delaysTenant), priority);

  const copy = {
    queue: item.queue,
    id: item.id,
    value: item.value,
    group: item.group,
    dedupeKey: item.dedupeKey,
    labels: item.labels,
    pushedMs: item.pushedMs,
    groupPosition: item.groupPosition,
    rank: item.rank,
    retryRank: item.retryRank,
    attempt: item.attempt,
    token: item.token,
    lease: item.lease,
    dueMs: item.dueMs,
    atMs: item.atMs,
    dead: item.dead,
    blocks: item.blocks,
    sinceMs: item.sinceMs,
    error: item.error,
    numbers: item.numbers,
    crashes: item.crashes,
    isIsolated: item.isIsolated,
    nextIsolated: item.nextIsolated,
  } satisfies Required<Omit<QueueItem, "priority" | "tenant" | "delaysTenant" | "hasLostKey">>;
  return atPriority(copy, priority);
}

/** Starts the delay of a retry at `sinceMs`, or ends the delay if `delayMs` is 0. */
export function withDelay(
  item: QueueItem,
  sinceMs: number,
  delayMs: number,
  delaysTenant = false,
): QueueItem {
  const dueMs = delayMs === 0 ? 0 : sinceMs + delayMs;
  return item.tenant === undefined
    ? { ...item, sinceMs, dueMs }
    : { ...item, sinceMs, dueMs, delaysTenant };
}

/** Returns a dead item as a waiting item with all its attempts. */
export const revived = (item: QueueItem, sinceMs: number): QueueItem => ({
  ...item,
  dead: false,
  blocks: false,
  attempt: 0,
  crashes: 0,
  sinceMs,
});

export type ItemState = "ready" | "blocked" | "delayed" | "claimed" | "dead";

export const noItems = (): Record<ItemState, number> => ({
  ready: 0,
  blocked: 0,
  delayed: 0,
  claimed: 0,
  dead: 0,
});

const ITEM_BYTES = 240;
const NUMBERS_BYTES = 80;
const LABEL_BYTES = 80;

/** The size of an item without its surcharge (`budget/surcharges.ts`). */
export function itemBytes(item: QueueItem): number {
  const { value, group, dedupeKey, error, numbers, nextIsolated, labels } = item;
  let bytes =
    ITEM_BYTES +
    value.length +
    group.length +
    dedupeKey.length +
    error.length +
    nextIsolated.length;
  for (const one of numbers) bytes += numbersBytes(one);
  if (labels === null) return bytes;
  for (const [name, text] of Object.entries(labels))
    bytes += LABEL_BYTES + name.length + text.length;
  return bytes;
}

export const numbersBytes = ({ sequence }: IssuedNumbers): number =>
  NUMBERS_BYTES + sequence.length;

export function stateOf(item: QueueItem): ItemState {
  if (item.dead) return "dead";
  if (item.token > 0) return "claimed";
  if (item.dueMs > 0 || item.atMs > 0) return "delayed";
  return item.rank > 0 ? "ready" : "blocked";
}

/** Whether the item has a place in the order of a group. */
export const isInGroup = ({ group, groupPosition, dead, blocks }: QueueItem): boolean =>
  group !== "" && groupPosition > 0 && (!dead || blocks);

/**
 * The cluster time at which the item joined its group. An item that joined after a delay or a
 * requeue records that time only while it is blocked, so the result can be too late.
 */
export const joinedMs = (item: QueueItem): number =>
  item.groupPosition === item.id ? item.pushedMs : item.sinceMs;

/** The storage key of an item. The items of one queue are adjacent and sorted by id. */
export function itemKey(queue: number, id: number): string {
  return sixteenBytes(queue, id);
}

/** Returns the value of a label, or "" if there is no such label. */
export const labelOf = (labels: Labels | null | undefined, label: string): string =>
  labels && Object.hasOwn(labels, label) ? (labels[label] as string) : "";

/** Limits a listing or a purge to one group or tenant. */
export interface ItemPart {
  readonly group?: string | undefined;
  /** Matches the label, so that items from before tenants were turned on are found too. */
  readonly tenant?: { readonly label: string; readonly name: string } | undefined;
}

export const isInPart = (item: QueueItem, { group, tenant }: ItemPart): boolean =>
  (group === undefined || item.group === group) &&
  (tenant === undefined || labelOf(item.labels, tenant.label) === tenant.name);
