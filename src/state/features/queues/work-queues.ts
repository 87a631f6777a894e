/** The replicated data of all work queues, and the indexes over it. */

import { assert } from "../../../base/assert.js";
import { DeadlineHeap } from "../../../base/deadline-heap.js";
import { dedupeKeySurcharge, itemSurcharge, SURCHARGE } from "../../core/budget/surcharges.js";
import { KeyMap } from "../../core/kv/key-map.js";
import { noticeMsOf, TimedHolds } from "../../core/lease/timed-holds.js";
import { DeathOrder } from "./death-order.js";
import { itemBytes, itemKey, type QueueItem, stateOf } from "./item.js";
import type { QueueObserver } from "./observer.js";
import { pauseBytes, type QueuePause } from "./pause.js";
import { levelsAfterClaim, priorityOf, withLevels } from "./priorities.js";
import { type ClaimBatch, capacityOf, NO_RATE, rateBytes, rateDeadlineMs } from "./rate.js";
import { areEqual, defaultsIn, type QueueSettings } from "./settings.js";
import type { TenantConfig } from "./tenants/limits.js";
import { TenantTable } from "./tenants/tenant-table.js";
import { IdQueue, type QueueRecord, WorkQueue } from "./work-queue.js";

/** A dedupe key that is taken. Immutable. */
export interface TakenKey {
  readonly queue: number;
  readonly key: string;
  /** The id of the item that took the key. The item may no longer exist. */
  readonly id: number;
  /**
   * The key stays taken at least until this time. If the value is 0, the key stays taken only until
   * its item is claimed.
   */
  readonly untilMs: number;
  /** Present if a claim does not free the key, which then lasts at least as long as its item. */
  readonly untilFinished?: true;
  /**
   * Present exactly if the rules of `latest.ts` apply. The id of the claimed item that must not be
   * retried, or 0. It equals `id` if that item has no successor.
   */
  readonly supersededId?: number;
  /** Present beside `supersededId` if the last push had the mode `replace`. */
  readonly startsAfresh?: true;
  /** The tenant label of an item that is gone, or "". Present only if the queue had tenants then. */
  readonly tenant?: string;
  /** The id of the item that had the key while it blocked this item's group (`lost-keys.ts`). */
  readonly earlierId?: number;
  /** Present if a requeue has given the key to an item whose mode is unknown (`lost-keys.ts`). */
  readonly isReclaimed?: true;
}

export type ItemIndex = "dead" | "requeueable" | "delayed";

export const isLatest = (key: TakenKey | undefined): boolean => key?.supersededId !== undefined;

const QUEUE_BYTES = 400;
const KEY_BYTES = 160;
const KEY_TENANT_BYTES = 40;

export const keyTenantBytes = ({ tenant }: TakenKey): number =>
  tenant === undefined ? 0 : KEY_TENANT_BYTES + tenant.length;

const surchargeOf = ({ levels }: QueueRecord): number =>
  SURCHARGE.queue + (levels === undefined ? 0 : SURCHARGE.levels);

/** The values of the whole state that the queues depend on. */
interface Owner {
  readonly clusterTimeMs: number;
  readonly entryFormat: number;
}

export class WorkQueues {
  /** The source of queue numbers, item ids, positions, ranks and claim tokens. It only increases. */
  counter = 0;
  /** The cluster time before which being dead does not count towards `keepDeadMs`. */
  expiryFromMs = 0;
  /**
   * The counter when the cluster changed to format 13. The items up to this id may have lost their
   * keys without a mark, and may have left keys that do not name their tenants.
   */
  lastUnmarkedId = 0;
  readonly records = new KeyMap<QueueRecord>();
  readonly items = new KeyMap<QueueItem>();
  readonly takenKeys = new KeyMap<TakenKey>();

  readonly #byName = new Map<string, WorkQueue>();
  readonly #byNumber = new Map<number, WorkQueue>();
  /** Items that are claimed, by the claim's token. */
  readonly #claims = new Map<number, QueueItem>();
  readonly #tokensOfLease = new Map<string, Set<number>>();
  /** The tokens of the claims that have a `maxRunMs`. */
  readonly timedClaims = new TimedHolds<number>();
  /** Ids of dead items, by the items' keys. */
  readonly dead = new KeyMap<number>();
  /** Like `dead`, without the items that have lost their keys, so that those delay no requeue. */
  readonly requeueable = new KeyMap<number>();
  readonly deathOrder = new DeathOrder();
  /** The time at which each queue's next dead item expires, by queue number. */
  readonly expiriesDue = new DeadlineHeap<number>();
  /** Ids of delayed items, by the items' keys. */
  readonly delayed = new KeyMap<number>();
  /**
   * The deadlines of items and dedupe keys. An item is identified by its item key, and a dedupe key
   * by its name with the prefix `d`.
   */
  readonly due = new DeadlineHeap<string>();
  /** The wall-clock times of items that were pushed for a time, by item key. */
  readonly dueByWall = new DeadlineHeap<string>();
  /** The deadlines of rate limits (`rateDeadlineMs`), by queue number. */
  readonly ratesDue = new DeadlineHeap<number>();
  /** The size of all queues, without `surcharge`. */
  bytes = 0;
  /** The surcharges of queues, items and dedupe keys. */
  surcharge = 0;
  /** The size of all dedupe keys, including their surcharges. */
  dedupeBytes = 0;
  readonly tenants: TenantTable;
  readonly observer: QueueObserver;
  readonly #state: Owner;

  constructor(observer: QueueObserver, state: Owner) {
    this.observer = observer;
    this.#state = state;
    this.tenants = new TenantTable(this, () => state.clusterTimeMs);
  }

  get defaults(): QueueSettings {
    return defaultsIn(this.#state.entryFormat);
  }

  get claimCount(): number {
    return this.#claims.size;
  }

  grow(queue: WorkQueue, bytes: number, surcharge: number): void {
    this.bytes += bytes;
    this.surcharge += surcharge;
    queue.bytes += bytes + surcharge;
  }

  next(): number {
    return ++this.counter;
  }

  get(name: string): WorkQueue | undefined {
    return this.#byName.get(name);
  }

  has({ queue }: { readonly queue: number }): boolean {
    return this.#byNumber.has(queue);
  }

  ofItem({ queue }: { readonly queue: number }): WorkQueue {
    const found = this.#byNumber.get(queue);
    assert(found !== undefined, "an item has a queue");
    return found;
  }

  /** Returns the queue, creating it if necessary. */
  open(name: string): WorkQueue {
    const found = this.#byName.get(name);
    if (found !== undefined) return found;
    const number = this.next();
    const unused = { pause: null, tookRetry: false, tenantConfig: null, ...NO_RATE };
    return this.add({ name, number, settings: this.defaults, ...unused });
  }

  add(record: QueueRecord): WorkQueue {
    const queue = new WorkQueue(record);
    this.records.set(record.name, record);
    this.#byName.set(record.name, queue);
    this.#byNumber.set(record.number, queue);
    const optionBytes = pauseBytes(record.pause) + rateBytes(record.settings);
    this.grow(queue, QUEUE_BYTES + record.name.length + optionBytes, surchargeOf(record));
    this.#scheduleRate(record);
    return queue;
  }

  /** Returns the bytes that creating this queue would add, or 0 if it exists. */
  growth(name: string): number {
    return this.#byName.has(name) ? 0 : QUEUE_BYTES + name.length;
  }

  configure(queue: WorkQueue, settings: QueueSettings, pause: QueuePause | null): void {
    this.grow(queue, pauseBytes(pause) - pauseBytes(queue.pause), 0);
    this.grow(queue, rateBytes(settings) - rateBytes(queue.settings), 0);
    const rate = settings.rateLimit === undefined ? NO_RATE : {};
    this.#replace(queue, { ...queue.record, settings, pause, ...rate });
    this.#scheduleExpiry(queue);
  }

  /** Applies the new default to the stored queues, which cannot tell a choice from the old one. */
  turnOnBlockOnDead(): void {
    for (const queue of this.#byName.values()) {
      const { record, settings } = queue;
      if (settings.blockOnDead) this.closeIfUnused(queue);
      else this.#replace(queue, { ...record, settings: { ...settings, blockOnDead: true } });
    }
  }

  #scheduleExpiry({ number, settings: { keepDeadMs = 0 } }: WorkQueue): void {
    const next = keepDeadMs === 0 ? undefined : this.deathOrder.nextToExpire(number);
    const dueMs = next && Math.max(next.sinceMs, this.expiryFromMs) + keepDeadMs;
    this.expiriesDue.setOrDelete(number, dueMs ?? null);
  }

  /** Gives all dead items their whole `keepDeadMs` again. */
  restartExpiry(): void {
    // A snapshot stores the time with the counter, which is omitted if there has been no queue.
    if (this.counter > 0) this.expiryFromMs = this.#state.clusterTimeMs;
    for (const queue of this.#byName.values()) this.#scheduleExpiry(queue);
  }

  countExpired(queue: WorkQueue): void {
    this.#replace(queue, { ...queue.record, expired: (queue.record.expired ?? 0) + 1 });
  }

  setRecentClaims(queue: WorkQueue, recentClaims: readonly ClaimBatch[], nowMs: number): void {
    const { record } = queue;
    const rateFreedMs = capacityOf(record) === 0 ? nowMs : record.rateFreedMs;
    this.#replace(queue, { ...record, recentClaims, rateFreedMs });
  }

  /** Prepares the queue and the item's tenant for an item whose priority is not normal. */
  addLevels(queue: WorkQueue, item: QueueItem): void {
    if (queue.record.levels === undefined) {
      this.#replace(queue, withLevels(queue.record));
      this.grow(queue, 0, SURCHARGE.levels);
    }
    if (queue.tenants !== null) this.tenants.addLevels(queue, queue.tenants.of(item));
  }

  /** Advances the turns for the claim of `nextId`. The item must still be ready. */
  noteClaim(queue: WorkQueue, item: QueueItem, token: number): void {
    const { record, tenants, nextLevel: turnOf } = queue;
    const tookRetry = item.retryRank > 0;
    if (record.levels !== undefined) {
      const claim = { served: turnOf, tookRetry, turnOf, token };
      this.#replace(queue, { ...record, levels: levelsAfterClaim(record.levels, queue, claim) });
    } else if (tenants === null && tookRetry !== record.tookRetry) {
      this.#replace(queue, { ...record, tookRetry });
    }

    if (tenants === null) return;
    this.tenants.noteClaim(tenants.of(item), {
      served: priorityOf(item),
      tookRetry,
      turnOf,
      token,
    });
  }

  /** The label's few bytes are covered by the size of the shared tenant. */
  setTenantConfig(queue: WorkQueue, tenantConfig: TenantConfig | null): void {
    this.#replace(queue, { ...queue.record, tenantConfig });
  }

  #replace(queue: WorkQueue, record: QueueRecord): void {
    queue.record = record;
    this.records.set(record.name, record);
    this.#scheduleRate(record);
  }

  #scheduleRate(record: QueueRecord): void {
    this.ratesDue.setOrDelete(record.number, rateDeadlineMs(record) || null);
  }

  /** Deletes a queue that has no items, no dedupe keys, no tenants and default settings. */
  closeIfUnused(queue: WorkQueue): void {
    if (queue.size > 0 || queue.dedupeKeys > 0 || !areEqual(queue.settings, this.defaults)) return;
    if (queue.tenantConfig !== null || !this.records.delete(queue.name)) return;
    this.#byName.delete(queue.name);
    this.#byNumber.delete(queue.number);
    this.grow(queue, -QUEUE_BYTES - queue.name.length, -surchargeOf(queue.record));
  }

  item(queue: WorkQueue, id: number): QueueItem | undefined {
    return this.items.get(itemKey(queue.number, id));
  }

  /** Visits the items from `fromId` on, in order of id, until `visit` returns false. */
  scanItems(
    { number }: WorkQueue,
    only: ItemIndex | null,
    fromId: number,
    visit: (item: QueueItem) => boolean,
  ): void {
    const [from, to] = [itemKey(number, fromId), itemKey(number + 1, 0)];
    if (only === null) this.items.scan(from, to, (_key, item) => visit(item));
    else this[only].scan(from, to, key => visit(this.items.get(key) as QueueItem));
  }

  /** Like `scanItems`, from the id below `beforeId` downwards. 0 starts at the last item. */
  scanItemsBackward(
    { number }: WorkQueue,
    only: "delayed" | null,
    beforeId: number,
    visit: (item: QueueItem) => boolean,
  ): void {
    const [from, to] = [itemKey(number, 0), itemKey(number, beforeId || this.counter + 1)];
    if (only === null) this.items.scanBackward(from, to, (_key, item) => visit(item));
    else this[only].scanBackward(from, to, key => visit(this.items.get(key) as QueueItem));
  }

  countLostKeys(name: string): number {
    const queue = this.get(name);
    if (queue === undefined) return 0;
    const { counts, number } = queue;
    return counts.dead - this.requeueable.count(itemKey(number, 0), itemKey(number + 1, 0));
  }

  claimed(token: number): QueueItem | undefined {
    return this.#claims.get(token);
  }

  /** Returns the queue's item that is claimed under this token, or undefined if the claim ended. */
  claimedIn(name: string, token: number): QueueItem | undefined {
    const item = this.#claims.get(token);
    return item !== undefined && this.ofItem(item).name === name ? item : undefined;
  }

  /**
   * Yields each claimed item with its queue's name. The generator stays valid while entries are
   * applied.
   */
  *claims(): Generator<readonly [queue: string, item: QueueItem], void, undefined> {
    for (const item of this.#claims.values()) yield [this.ofItem(item).name, item];
  }

  countClaims(lease: string): number {
    return this.#tokensOfLease.get(lease)?.size ?? 0;
  }

  /** Returns the tokens of a lease's claims in ascending order. */
  tokensOf(lease: string): number[] {
    return [...(this.#tokensOfLease.get(lease) ?? [])].sort((a, b) => a - b);
  }

  /**
   * Stores the change of an item, and keeps counts, claims and deadlines consistent. Only
   * `transition` and the snapshot loader may change a living item, because they maintain the claim
   * order.
   */
  store(queue: WorkQueue, prev: QueueItem | null, item: QueueItem | null): void {
    const either = (item ?? prev) as QueueItem;
    const { id } = either;
    const key = itemKey(queue.number, id);
    if (prev !== null) this.#count(queue, prev, -1);
    if (item !== null) this.#count(queue, item, 1);
    if (item === null) this.items.delete(key);
    else this.items.set(key, item);
    this.#putClaim(prev, item);

    this.observer.itemChanged(queue, prev, item);
    if (queue.tenants !== null) this.tenants.put(queue, queue.tenants.of(either), prev, item);

    reschedule(this.due, key, prev?.dueMs, item?.dueMs);
    reschedule(this.dueByWall, key, prev?.atMs, item?.atMs);
    if (item !== null && stateOf(item) === "delayed") this.delayed.set(key, id);
    else if (prev !== null && stateOf(prev) === "delayed") this.delayed.delete(key);
    if (prev?.dead || item?.dead) this.#putDead(queue, key, prev, item);
  }

  #putDead(queue: WorkQueue, key: string, prev: QueueItem | null, item: QueueItem | null): void {
    if (prev?.dead) {
      this.dead.delete(key);
      this.requeueable.delete(key);
      this.deathOrder.delete(prev);
    }
    if (item?.dead) {
      this.dead.set(key, item.id);
      if (!item.hasLostKey) this.requeueable.set(key, item.id);
      this.deathOrder.add(item);
    }
    this.#scheduleExpiry(queue);
  }

  #count(queue: WorkQueue, item: QueueItem, by: 1 | -1): void {
    queue.size += by;
    queue.counts[stateOf(item)] += by;
    this.grow(queue, by * itemBytes(item), by * itemSurcharge(item));
  }

  #putClaim(prev: QueueItem | null, item: QueueItem | null): void {
    if (prev !== null && prev.token > 0 && prev.token !== item?.token) {
      this.#claims.delete(prev.token);
      this.timedClaims.delete(prev.lease, prev.token);
      const tokens = this.#tokensOfLease.get(prev.lease);
      if (tokens?.delete(prev.token) && tokens.size === 0) this.#tokensOfLease.delete(prev.lease);
    }
    if (item === null || item.token === 0) return;
    this.#claims.set(item.token, item);
    if (item.dueMs === 0) this.timedClaims.delete(item.lease, item.token);
    else this.timedClaims.set(item.lease, item.token, noticeMsOf(item.sinceMs, item.dueMs));
    if (prev?.token === item.token) return;
    const tokens = this.#tokensOfLease.get(item.lease);
    if (tokens === undefined) this.#tokensOfLease.set(item.lease, new Set([item.token]));
    else tokens.add(item.token);
  }

  takenKey(queue: WorkQueue | undefined, key: string): TakenKey | undefined {
    if (queue === undefined) return undefined;
    const { number, latestKeys } = queue;
    const latest = latestKeys === 0 ? undefined : this.takenKeys.get(nameOfKey(number, key, true));
    return latest ?? this.takenKeys.get(nameOfKey(number, key, false));
  }

  /** Use `freeKey` first if the key's size or its place in `nameOfKey` changes. */
  takeKey(taken: TakenKey): void {
    const name = nameOfKey(taken.queue, taken.key, isLatest(taken));
    const before = this.takenKeys.get(name);
    this.takenKeys.set(name, taken);
    if (taken.untilMs > 0) this.due.set(`d${name}`, taken.untilMs);
    if (before === undefined) this.#countKey(taken, 1);
  }

  freeKey(taken: TakenKey): void {
    const name = nameOfKey(taken.queue, taken.key, isLatest(taken));
    this.takenKeys.delete(name);
    this.due.delete(`d${name}`);
    this.#countKey(taken, -1);
  }

  #countKey(taken: TakenKey, by: 1 | -1): void {
    const queue = this.ofItem(taken);
    const bytes = by * (KEY_BYTES + taken.key.length + keyTenantBytes(taken));
    const surcharge = by * dedupeKeySurcharge(taken.key);
    this.grow(queue, bytes, surcharge);
    this.dedupeBytes += bytes + surcharge;
    if (isLatest(taken)) {
      queue.latestKeys += by;
    } else {
      queue.dedupeKeys += by;
      queue.dedupeBytes += bytes + surcharge;
    }
  }

  keyGrowth(key: string): number {
    return key === "" ? 0 : KEY_BYTES + key.length;
  }
}

/** A time of 0 means that there is no deadline. */
function reschedule(heap: DeadlineHeap<string>, key: string, fromMs = 0, toMs = 0): void {
  if (toMs === fromMs) return;
  if (toMs === 0) heap.delete(key);
  else heap.set(key, toMs);
}

/** Appends the item to its group. Returns true if it is the group's only item. */
export function enterGroup(queue: WorkQueue, { group, id }: QueueItem): boolean {
  const found = queue.groups.get(group);
  if (found === undefined) {
    queue.groups.set(group, new IdQueue(id));
    return true;
  }
  found.push(id);
  found.size++;
  return false;
}

/**
 * Keys with the mode `latest` follow the queue's other keys, so that `queue.dropKeys` need not pass
 * over them. Unlike `+`, `join` returns a flat string.
 */
const nameOfKey = (queue: number, key: string, latest: boolean): string =>
  [itemKey(queue, Number(latest)), key].join("");
