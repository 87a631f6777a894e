/**
 * Compares the indexes of all queues with their items. The check visits every item, so tests and
 * the simulator run it, and nodes do not.
 */

import { assert } from "../../../base/assert.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import { type ItemState, isInGroup, itemKey, type QueueItem, stateOf } from "./item.js";
import { isSuccessor } from "./latest.js";
import { PRIORITIES, priorityOf } from "./priorities.js";
import type { QueueTenants } from "./tenants/queue-tenants.js";
import type { Tenant } from "./tenants/tenant.js";
import type { WorkQueue } from "./work-queue.js";
import { isLatest } from "./work-queues.js";

type Items = readonly QueueItem[];

const inState = (items: Items, state: string): Items =>
  items.filter(item => stateOf(item) === state);

function groupBy<Key>(items: Items, keyOf: (item: QueueItem) => Key): Map<Key, QueueItem[]> {
  const groups = new Map<Key, QueueItem[]>();
  for (const item of items) {
    const members = groups.get(keyOf(item)) ?? [];
    members.push(item);
    groups.set(keyOf(item), members);
  }
  return groups;
}

/** @throws AssertionError that names the first invariant that does not hold */
export function checkQueueInvariants(state: ReadonlyState): void {
  const { workQueues } = state;
  const all = workQueues.items.values("", null);
  for (const item of all) {
    checkFields(item);
    checkItemIndexes(state, item);
    const mayBeBlocked = item.group !== "" || isSuccessor(state, workQueues.ofItem(item), item);
    assert(mayBeBlocked || stateOf(item) !== "blocked", "a blocked item has a predecessor");
  }

  // Every item is in its indexes, so equal sizes show that the indexes contain nothing else.
  const timedKeys = workQueues.takenKeys.values("", null).filter(key => key.untilMs > 0).length;
  const countWith = (field: "dueMs" | "atMs"): number => all.filter(item => item[field] > 0).length;
  assert(workQueues.due.size === countWith("dueMs") + timedKeys, "no deadline is left over");
  assert(workQueues.dueByWall.size === countWith("atMs"), "no wall-clock time is left over");
  assert(workQueues.claimCount === inState(all, "claimed").length, "no claim is left over");
  for (const name of ["dead", "delayed"] as const)
    assert(workQueues[name].size === inState(all, name).length, `no ${name} item is left over`);
  const requeueable = all.filter(item => item.dead && !item.hasLostKey);
  assert(workQueues.requeueable.size === requeueable.length, "the requeueable items are indexed");

  const byQueue = groupBy(all, item => workQueues.ofItem(item));
  for (const { number } of workQueues.records.values("", null)) {
    const queue = workQueues.ofItem({ queue: number });
    const items = byQueue.get(queue) ?? [];
    checkKeys(state, queue);
    checkExpiry(state, queue, items);
    checkCounts(queue, items);
    checkGroups(queue, items);
    if (queue.tenants === null) checkOrder(queue, items);
    else checkTenants(queue.tenants, items);
  }
}

/** Checks the table in `transition.ts`. */
function checkFields(item: QueueItem): void {
  const is = (state: ItemState): boolean => stateOf(item) === state;
  const hasJoined = item.groupPosition > 0;
  assert(hasJoined || is("delayed"), "only a delayed push lacks a position");
  assert(item.rank > 0 === (hasJoined && !is("blocked")), "an item that was ready has a rank");
  assert(item.retryRank === 0 || is("ready"), "only a ready item has a retry rank");
  assert(item.atMs === 0 || !hasJoined, "only a delayed push waits for a time");
  assert(item.dueMs === 0 || !item.dead, "a dead item has no deadline");
  assert((item.lease !== "") === is("claimed"), "exactly the claimed items have a lease");
  assert(!item.blocks || item.dead, "only a dead item blocks its group");
  assert(!item.hasLostKey || item.dead, "an item that has lost its key stays dead");
  assert(!item.delaysTenant || is("delayed"), "only a delayed item delays its tenant");
}

function checkItemIndexes({ leases, workQueues }: ReadonlyState, item: QueueItem): void {
  const key = itemKey(item.queue, item.id);
  const state = stateOf(item);
  assert((workQueues.due.deadlineOf(key) ?? 0) === item.dueMs, "an item's deadline is scheduled");
  assert((workQueues.dueByWall.deadlineOf(key) ?? 0) === item.atMs, "an item's time is scheduled");
  if (state === "dead" || state === "delayed")
    assert(workQueues[state].has(key), `a ${state} item is indexed`);
  if (state !== "claimed") return;

  assert(workQueues.claimed(item.token) === item, "a claim is found by its token");
  assert(leases.has(item.lease), "a claim has a live lease");
  assert(workQueues.tokensOf(item.lease).includes(item.token), "a claim is found by its lease");
}

function checkCounts({ counts, size }: WorkQueue | Tenant, items: Items): void {
  assert(size === items.length, "all items are counted");
  for (const [state, count] of Object.entries(counts))
    assert(count === inState(items, state).length, `the ${state} items are counted`);
}

function checkGroups({ groups }: WorkQueue, items: Items): void {
  const byGroup = groupBy(items.filter(isInGroup), item => item.group);
  assert(groups.size === byGroup.size, "exactly the groups with items are indexed");

  const existing = new Set(items.map(item => item.id));
  for (const [name, members] of byGroup) {
    const ids = members.sort((a, b) => a.groupPosition - b.groupPosition).map(item => item.id);
    const group = groups.get(name);
    assert(group?.size === ids.length && group.first === ids[0], "a group begins with an item");
    const listed = group.ids().filter(id => existing.has(id));
    assert(String(listed) === String(ids), "a group lists its items by position");
    const onlyFirstIsFree = members.every((item, at) => (stateOf(item) === "blocked") === at > 0);
    assert(onlyFirstIsFree, "all but the first item of a group are blocked");
  }
}

function checkOrder({ order, record }: WorkQueue | Tenant, items: Items): void {
  const hasPriorities = items.some(item => item.priority !== undefined);
  assert(!hasPriorities || record.levels !== undefined, "levels are added before their items");

  for (const priority of PRIORITIES) {
    const ready = inState(items, "ready").filter(item => priorityOf(item) === priority);
    const level = order.level(priority);
    assert((level?.size ?? 0) === ready.length, "the claim order contains only ready items");
    for (const item of ready) assert(level?.has(item) === true, "a ready item is at its rank");
  }
}

function checkKeys({ workQueues }: ReadonlyState, queue: WorkQueue): void {
  const keys = workQueues.takenKeys.values(itemKey(queue.number, 0), itemKey(queue.number + 1, 0));
  const latest = keys.filter(isLatest);
  assert(queue.latestKeys === latest.length, "a queue counts its keys with the mode latest");
  assert(queue.dedupeKeys === keys.length - latest.length, "a queue counts its dedupe keys");
  assert(new Set(keys.map(({ key }) => key)).size === keys.length, "a key has one mode");
  for (const { key, id, untilMs } of keys)
    assert(untilMs > 0 || workQueues.item(queue, id)?.dedupeKey === key, "a key is freed in time");

  for (const { id, supersededId = 0 } of latest) {
    if (supersededId === 0) continue;
    const [item, claimed] = [workQueues.item(queue, id), workQueues.item(queue, supersededId)];
    assert(claimed !== undefined && claimed.token > 0, "a superseded item is claimed");
    assert(item?.group === claimed.group, "a successor has its predecessor's group");
    assert(item === claimed || item.rank === 0, "a successor has not been claimable");
  }
}

function checkExpiry({ workQueues }: ReadonlyState, queue: WorkQueue, items: Items): void {
  const never = Number.POSITIVE_INFINITY;
  const { keepDeadMs = never } = queue.settings;
  const dueMs = items
    .filter(item => item.dead && !item.blocks)
    .map(item => Math.max(item.sinceMs, workQueues.expiryFromMs) + keepDeadMs)
    .reduce((first, ms) => Math.min(first, ms), never);
  const scheduledMs = workQueues.expiriesDue.deadlineOf(queue.number) ?? never;
  assert(scheduledMs === dueMs, "the next expiry is scheduled");
}

function checkTenants(tenants: QueueTenants, items: Items): void {
  const byTenant = groupBy(items, item => tenants.of(item));
  const all = [tenants.shared, ...tenants.byName.values()];
  for (const tenant of all) {
    const own = byTenant.get(tenant) ?? [];
    byTenant.delete(tenant);
    assert(!tenant.isUnused, "an unused tenant is deleted");
    assert(tenant.delaying === own.filter(item => item.delaysTenant).length, "delays are counted");
    checkCounts(tenant, own);
    checkOrder(tenant, own);
  }
  assert(byTenant.size === 0, "an item's tenant belongs to its queue");

  const eligible = all.filter(tenant => tenant.claimable > 0);
  const claimable = eligible.reduce((sum, tenant) => sum + tenant.claimable, 0);
  assert(tenants.claimable === claimable, "the tenants' claimable items are summed up");
  assert(tenants.eligible === eligible.length, "exactly the eligible tenants wait for a turn");
  for (const priority of PRIORITIES) {
    const turnOf = (tenant: Tenant): number => tenant.turnAt(priority) ?? 0;
    const [first] = all.filter(one => turnOf(one) > 0).sort((a, b) => turnOf(a) - turnOf(b));
    assert(tenants.next(priority) === first, "the tenant with the lowest turn is next");
  }
}
