/** Rejects a push that disagrees with the item that holds its dedupe key. */

import { invalidBecause } from "../../core/kv/check.js";
import type { PushedItem } from "../../core/kv/queue-step-codec.js";
import type { Refusal } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import { hasSameGroup, isBoundToGroup, type KeyHolder } from "./dedupe-keys.js";
import { labelOf } from "./item.js";
import { earlierItemOf } from "./lost-keys.js";
import type { WorkQueue } from "./work-queue.js";
import { isLatest } from "./work-queues.js";

export function checkConflicts(
  state: ReadonlyState,
  queue: WorkQueue | undefined,
  pushed: PushedItem,
  holder: KeyHolder | undefined,
): Refusal | null {
  if (holder === undefined) return null;
  if (pushed.dedupeMode === "replace" || pushed.dedupeMode === "latest")
    return (
      checkSameTenant(queue, pushed, holder) ??
      checkSameGroup(state, pushed, holder) ??
      checkNoEarlierItem(state, queue, holder)
    );
  if (state.entryFormat < SINCE.keysOfTenants) return checkStillRuns(holder);
  return (
    checkSameTenant(queue, pushed, holder) ??
    checkKnownTenant(state, queue, pushed, holder) ??
    checkStillRuns(holder)
  );
}

/** The push would replace only the later of the key's two items, and leave an older value. */
function checkNoEarlierItem(
  state: ReadonlyState,
  queue: WorkQueue | undefined,
  { key }: KeyHolder,
): Refusal | null {
  if (earlierItemOf(state, queue, key)?.dead !== false) return null;
  return invalidBecause(
    "dedupeMode",
    "this key has two items in one group, and the first is waiting or running; retry when it has finished, or cancel the key",
  );
}

/**
 * As a duplicate of an item that never runs again, the push would be lost. It cannot delete the
 * item either, because it needs only the permission `append`.
 */
function checkStillRuns({ key, item }: KeyHolder): Refusal | null {
  if (item === undefined || !isLatest(key)) return null;
  const isCancelled = item.token > 0 && key.supersededId === item.id;
  if (!item.dead && !isCancelled) return null;
  const mode = key.startsAfresh ? "replace" : "latest";
  return invalidBecause(
    "dedupeMode",
    `a dead or cancelled item holds this key in the mode ${mode}; push with that mode`,
  );
}

function checkSameGroup(
  state: ReadonlyState,
  pushed: PushedItem,
  holder: KeyHolder,
): Refusal | null {
  if (holder.item === undefined || !isBoundToGroup(state, pushed, holder)) return null;
  if (hasSameGroup(pushed, holder.item)) return null;
  return invalidBecause(
    "group",
    "the item that holds this key has a different group; use the same group, or cancel that item first",
  );
}

/** Compares labels, because items from before tenants were turned on are in the shared tenant. */
function checkSameTenant(
  queue: WorkQueue | undefined,
  { labels }: PushedItem,
  { key, item }: KeyHolder,
): Refusal | null {
  const label = queue?.tenantConfig?.label;
  if (label === undefined) return null;
  const own = labelOf(labels, label);
  const other = item === undefined ? key.tenant : labelOf(item.labels, label);
  if (other === undefined || other === own) return null;

  // If a label is merely missing, a new key would make both items run.
  let problem = "an item of another tenant holds this key; include the tenant in the key";
  if (own === "")
    problem = `an item of a tenant holds this key; set the label ${label} in the push`;
  else if (other === "" && item === undefined)
    problem = `a finished item without the label ${label} has this key; if it was not this tenant's item, include the tenant in the key`;
  else if (other === "")
    problem = `an item without the label ${label} holds this key; if it is this tenant's item, cancel it and push again`;
  return invalidBecause("dedupeKey", problem);
}

/**
 * A key names no tenant if its item finished before the queue had a tenant label. Earlier formats
 * stored no tenants at all, so the check would reject every true duplicate of their keys.
 */
function checkKnownTenant(
  { workQueues }: ReadonlyState,
  queue: WorkQueue | undefined,
  { labels }: PushedItem,
  { key, item }: KeyHolder,
): Refusal | null {
  const isUnknown =
    item === undefined && key.tenant === undefined && key.id > workQueues.lastUnmarkedId;
  if (!isUnknown || !queue?.tenantConfig || labelOf(labels, queue.tenantConfig.label) === "")
    return null;
  return invalidBecause(
    "dedupeKey",
    "an item that finished before tenants were turned on has this key; if it was not this tenant's item, include the tenant in the key",
  );
}
