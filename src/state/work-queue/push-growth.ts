/**
 * Predicts how one command's pushes and acknowledgements change the sizes of queues, tenants and
 * the state, and checks the net change against their limits.
 */
import { budgetFull } from "../budget/room.js";
import { type Purpose, stricter } from "../budget/shares.js";
import { charged } from "../budget/size.js";
import { dedupeKeySurcharge, itemSurcharge, SURCHARGE } from "../budget/surcharges.js";
import { type Refusal, refuse } from "../command/result.js";
import { SINCE } from "../formats.js";
import { invalidBecause } from "../kv/check.js";
import type { ReplicatedState } from "../replicated-state.js";
import { holderOf, isDuplicate, type KeyHolder, newKey, replacedItem } from "./dedupe-keys.js";
import { itemBytes, labelOf, type QueueItem } from "./item.js";
import { newItem, pushedPriority } from "./push.js";
import { DEFAULT_SETTINGS } from "./settings.js";
import { queuesShare } from "./share.js";
import type { PushedItem } from "./step-codec.js";
import { TenantPlan } from "./tenants/push-plan.js";
import { SHARED } from "./tenants/tenant.js";
import { tenantBytes, tenantToJoin } from "./tenants/tenant-table.js";
import type { WorkQueue } from "./work-queue.js";

/** What the command's steps have done to one queue so far. */
interface QueueChange {
  /** Undefined if the command creates the queue. */
  readonly queue: WorkQueue | undefined;
  /** The change in the number of items. */
  added: number;
  /** A replacement can make a queue larger without adding an item. */
  hasReplaced: boolean;
  /** The keys of the planned items, whose id is still 0. */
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
    this.#countRemoved(this.#changeOf(name), item);
  }

  countPushed(name: string, items: readonly PushedItem[]): Refusal | null {
    const change = this.#changeOf(name);
    for (const pushed of items) {
      const holder = this.#holderOf(change, pushed);
      if (holder !== undefined && isDuplicate(pushed, holder)) continue;
      const refused = checkSameTenant(change.queue, pushed, holder?.item);
      if (refused !== null) return refused;

      this.#countAdded(change, pushed);
      const replaced = holder && replacedItem(holder);
      if (replaced === undefined) continue;
      this.#countRemoved(change, replaced);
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
    return holder.key.untilMs === 0 ? undefined : { key: holder.key, item: undefined };
  }

  #countAdded(change: QueueChange, pushed: PushedItem): void {
    const { entryFormat, workQueues } = this.#state;
    const item = newItem(this.#state, pushed);
    this.add("data", itemBytes(item), itemSurcharge(item));

    const { queue } = change;
    const tenant = this.#tenantOf(queue, item);
    this.#countItem(change, tenant, 1);
    if (pushedPriority(queue, pushed) !== "normal") this.#countLevels(change, tenant);

    const key = item.dedupeKey;
    if (key === "") return;
    if (!change.keys?.has(key) && workQueues.takenKey(queue, key) === undefined)
      this.add("data", workQueues.keyGrowth(key), dedupeKeySurcharge(key));
    // Older formats count an item even if it repeats a key of its own command.
    if (entryFormat < SINCE.itemKeys) return;
    change.keys ??= new Map();
    change.keys.set(key, { key: newKey(item, pushed), item });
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

/** Compares labels, because items from before tenants were turned on are in the shared tenant. */
function checkSameTenant(
  queue: WorkQueue | undefined,
  { dedupeMode, labels }: PushedItem,
  holder: QueueItem | undefined,
): Refusal | null {
  const label = queue?.tenantConfig?.label;
  if (dedupeMode !== "replace" || holder === undefined || label === undefined) return null;
  if (labelOf(holder.labels, label) === labelOf(labels, label)) return null;

  // If a label is merely missing, a new key would make both items run.
  let problem = "an item of another tenant holds this key; include the tenant in the key";
  if (labelOf(labels, label) === "")
    problem = `an item of a tenant holds this key; set the label ${label} in the push`;
  else if (labelOf(holder.labels, label) === "")
    problem = `an item without the label ${label} holds this key; if it is this tenant's item, cancel it and push again`;
  return invalidBecause("dedupeKey", problem);
}
