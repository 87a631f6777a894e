/**
 * Predicts how one command's pushes and acknowledgements change the sizes of queues, tenants and
 * the state, and checks the net change against their limits.
 */
import { budgetFull } from "../../core/budget/room.js";
import { type Purpose, stricter } from "../../core/budget/shares.js";
import { charged } from "../../core/budget/size.js";
import { dedupeKeySurcharge, itemSurcharge, SURCHARGE } from "../../core/budget/surcharges.js";
import type { PushedItem } from "../../core/kv/queue-step-codec.js";
import { type Refusal, refuse } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import {
  asMetBy,
  effectOn,
  holderOf,
  inKeysGroup,
  isDuplicate,
  type KeyHolder,
  newKey,
  withoutItem,
} from "./dedupe-keys.js";
import { atPriority, itemBytes, type QueueItem } from "./item.js";
import { withNewValue } from "./latest.js";
import { newItem, pushedPriority } from "./push.js";
import { checkConflicts } from "./push-conflicts.js";
import { DEFAULT_SETTINGS } from "./settings.js";
import { queuesShare } from "./share.js";
import { TenantPlan } from "./tenants/push-plan.js";
import { SHARED } from "./tenants/tenant.js";
import { tenantBytes, tenantToJoin } from "./tenants/tenant-table.js";
import type { WorkQueue } from "./work-queue.js";
import { keyTenantBytes } from "./work-queues.js";

/** What the command's steps have done to one queue so far. */
interface QueueChange {
  /** Undefined if the command creates the queue. */
  readonly queue: WorkQueue | undefined;
  /** The change in the number of items. */
  added: number;
  /** A replacement can make a queue larger without adding an item. */
  hasReplaced: boolean;
  /** The keys of the planned items. The id of a new item is still 0. */
  keys: Map<string, KeyHolder> | null;
  /** The tenants that get an item whose priority is not normal. */
  prioritized: Set<string> | null;
}

export class PushGrowth {
  readonly #state: ReplicatedState;
  #tenants: TenantPlan | null = null;
  readonly queues = new Map<string, QueueChange>();
  /** The tokens of the claims that are acknowledged. */
  readonly acked = new Set<number>();
  /** The number of items that are replaced. */
  replaced = 0;
  /** The growth of queues, without `surcharge`. */
  bytes = 0;
  surcharge = 0;
  purpose: Purpose = "cleanup";

  constructor(state: ReplicatedState) {
    this.#state = state;
  }

  add(purpose: Purpose, bytes: number, surcharge = 0): void {
    if (bytes === 0) return;
    this.bytes += bytes;
    this.surcharge += surcharge;
    this.purpose = stricter(this.purpose, purpose);
  }

  countAcked(name: string, item: QueueItem): void {
    this.acked.add(item.token);
    const change = this.#changeOf(name);
    this.#countRemoved(change, item);

    if (!change.queue?.tenantConfig) return;
    const key = holderOf(this.#state, change.queue, item.dedupeKey)?.key;
    if (key?.id === item.id && key.untilMs > 0)
      this.bytes += keyTenantBytes(withoutItem(this.#state, change.queue, key, item));
  }

  countPushed(name: string, items: readonly PushedItem[]): Refusal | null {
    const change = this.#changeOf(name);
    for (const pushed of items) {
      const holder = asMetBy(pushed, this.#holderOf(change, pushed));
      const refused = checkConflicts(this.#state, change.queue, pushed, holder);
      if (refused !== null) return refused;
      if (holder !== undefined && isDuplicate(pushed, holder)) continue;

      // A change counts as the addition of the new version and the removal of the old version.
      const effect = effectOn(this.#state, pushed, holder);
      const earlier = effect === "kept" ? undefined : holder?.item;
      const priority = pushedPriority(change.queue, pushed) ?? "normal";
      const item =
        earlier !== undefined && effect === "changed"
          ? withNewValue(this.#state, earlier, pushed, priority)
          : atPriority(newItem(this.#state, inKeysGroup(this.#state, pushed, holder)), priority);
      this.#countAdded(change, item);
      if (item.dedupeKey !== "")
        this.#countKey(change, { key: newKey(this.#state, item, pushed, holder), item });
      if (earlier === undefined) continue;
      this.#countRemoved(change, earlier);
      change.hasReplaced = true;
      this.replaced++;
    }
    return null;
  }

  #changeOf(name: string): QueueChange {
    const found = this.queues.get(name);
    if (found !== undefined) return found;

    const { workQueues } = this.#state;
    this.add("data", workQueues.growth(name), SURCHARGE.queue);
    const queue = workQueues.get(name);
    const change = { queue, added: 0, hasReplaced: false, keys: null, prioritized: null };
    this.queues.set(name, change);
    return change;
  }

  /** Returns the holder of the item's key after the command's earlier steps. */
  #holderOf({ queue, keys }: QueueChange, { dedupeKey = "" }: PushedItem): KeyHolder | undefined {
    const holder = keys?.get(dedupeKey) ?? holderOf(this.#state, queue, dedupeKey);
    if (holder?.item === undefined || !this.acked.has(holder.item.token)) return holder;
    if (holder.key.untilMs === 0) return undefined;
    const key = withoutItem(this.#state, queue as WorkQueue, holder.key, holder.item);
    return { key, item: undefined };
  }

  #countAdded(change: QueueChange, item: QueueItem): void {
    this.add("data", itemBytes(item), itemSurcharge(item));

    const tenant = this.#tenantOf(change.queue, item);
    this.#countItem(change, tenant, 1);
    if (item.priority !== undefined) this.#countLevels(change, tenant);
  }

  #countKey(change: QueueChange, holder: KeyHolder): void {
    const { entryFormat, workQueues } = this.#state;
    const { key } = holder.key;
    if (!change.keys?.has(key) && workQueues.takenKey(change.queue, key) === undefined)
      this.add("data", workQueues.keyGrowth(key), dedupeKeySurcharge(key));
    // Older formats count an item even if it repeats a key of its own command.
    if (entryFormat < SINCE.itemKeys) return;
    change.keys ??= new Map();
    change.keys.set(key, holder);
  }

  #countRemoved(change: QueueChange, item: QueueItem): void {
    this.bytes -= itemBytes(item);
    this.surcharge -= itemSurcharge(item);
    this.#countItem(change, this.#tenantOf(change.queue, item), -1);
  }

  #tenantOf(queue: WorkQueue | undefined, item: QueueItem): string {
    if (!queue?.tenants) return SHARED;
    const isPlanned = item.id === 0;
    return isPlanned
      ? tenantToJoin(queue.tenantConfig, item.labels)
      : queue.tenants.of(item).record.name;
  }

  #countItem(change: QueueChange, tenant: string, by: 1 | -1): void {
    change.added += by;
    if (change.queue === undefined || tenant === SHARED) return;

    this.#tenants ??= new TenantPlan();
    if (this.#tenants.count(change.queue, tenant, by))
      this.add("data", tenantBytes(tenant), SURCHARGE.tenant);
  }

  /** Counts what `WorkQueues.addLevels` will add. */
  #countLevels(change: QueueChange, tenant: string): void {
    const { queue, prioritized } = change;
    if (prioritized?.has(tenant)) return;
    change.prioritized = (prioritized ?? new Set()).add(tenant);

    if (prioritized === null && !queue?.record.levels) this.surcharge += SURCHARGE.levels;
    if (tenant !== SHARED && !queue?.tenants?.byName.get(tenant)?.record.levels)
      this.surcharge += SURCHARGE.levels;
  }

  /** The sequences that a pushing command creates count against the queues' share too. */
  check(sequenceBytes: number): Refusal | null {
    const state = this.#state;
    let name = "";
    let ownBytes = 0;
    for (const [one, { queue, added, hasReplaced }] of this.queues) {
      const limit = (queue?.settings ?? DEFAULT_SETTINGS).maxItems;
      if (added > 0 && (queue?.size ?? 0) + added > limit)
        return refuse("QUEUE_FULL", { name: one, limit });

      // The largest queue decides whether the spare applies. Older formats name the last queue.
      const bytes = state.entryFormat < SINCE.spareForSmall ? 0 : (queue?.bytes ?? 0);
      if ((added <= 0 && !hasReplaced) || bytes < ownBytes) continue;
      name = one;
      ownBytes = bytes;
    }

    return this.#tenants?.check() ?? this.#checkShare(name, ownBytes, this.bytes + sequenceBytes);
  }

  #checkShare(name: string, ownBytes: number, bytes: number): Refusal | null {
    const state = this.#state;
    const { surcharge } = this;
    if (name === "" || charged(state, bytes, surcharge) <= 0) return null;

    const { used, limit: limitBytes } = queuesShare(state, { bytes, surcharge }, ownBytes);
    return used > limitBytes
      ? budgetFull(state, "queues", { name, limitBytes }, "QUEUE_FULL")
      : null;
  }
}
