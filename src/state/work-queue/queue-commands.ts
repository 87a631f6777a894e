/** Applies the commands of work queues. Each validates its input before it modifies the state. */

import { checkRoom } from "../budget/room.js";
import { charged } from "../budget/size.js";
import { SURCHARGE } from "../budget/surcharges.js";
import type { CommandOf } from "../command/command.js";
import { type CommandResult, type Refusal, refuse } from "../command/result.js";
import { SINCE } from "../formats.js";
import { checkPlainName, invalid } from "../kv/check.js";
import { txnSteps } from "../kv/txn.js";
import type { ReplicatedState } from "../replicated-state.js";
import { runToEnd } from "../steps.js";
import { FREE_CHANGES, WORK } from "../work.js";
import { endDelay, enqueue, fail, remove } from "./changes.js";
import { dropOldClaims, endClaimLease, MAX_CHANGES } from "./due.js";
import { itemKey, type QueueItem, stateOf } from "./item.js";
import { MAX_DELAY_MS, QueuePlan } from "./plan.js";
import { DEFAULT_RATE_WINDOW_MS, MAX_RATE_LIMIT, rateBytes } from "./rate.js";
import { reportBacklog, reportLostClaim } from "./reports.js";
import { COUNTED_SETTINGS, type QueueSettings } from "./settings.js";
import type { QueueStep } from "./step-codec.js";
import { transition, wakeWorkers } from "./transition.js";
import type { QueuePause, WorkQueue } from "./work-queue.js";

// These limits affect the results of commands, so they are part of the log entry format.
/** A command with at most this many items costs no more than a put, so its work is not counted. */
const UNCOUNTED_ITEMS = 4;

const MAX_SETTINGS: { readonly [Name in (typeof COUNTED_SETTINGS)[number]]: number } = {
  maxAttempts: 1_000,
  retryMs: MAX_DELAY_MS,
  retryMaxMs: MAX_DELAY_MS,
  maxClaimed: 1_000_000,
  maxRunMs: MAX_DELAY_MS,
  maxItems: 1_000_000_000,
};

/** Applies a push, an acknowledgement or a sequence allocation outside a transaction. */
export function applyQueueStep(
  state: ReplicatedState,
  step: QueueStep,
  doubtedMs = 0,
): CommandResult {
  const plan = new QueuePlan(state, doubtedMs);
  const result = plan.step(step);
  if (result.kind === "refused") return result;
  const full =
    plan.check() ?? checkRoom(state, plan.purpose, plan.growth) ?? spend(state, plan.changes);
  if (full !== null) return full;
  plan.commit();
  plan.finish();
  return result;
}

function spend(state: ReplicatedState, items: number): Refusal | null {
  return items > UNCOUNTED_ITEMS ? state.applying.take(items * WORK.change) : null;
}

/** The item that is claimed under this token, and its queue. */
function claimOf(
  { workQueues }: ReplicatedState,
  { name, token }: CommandOf<"queue.extend"> | CommandOf<"queue.nack">,
): { readonly item: QueueItem; readonly queue: WorkQueue } | null {
  const item = workQueues.claimedIn(name, token);
  return item === undefined ? null : { item, queue: workQueues.ofItem(item) };
}

const notClaimed = ({ name, token }: CommandOf<"queue.extend"> | CommandOf<"queue.nack">) =>
  refuse("NOT_CLAIMED", { name, token });

/** Any `puts` are written atomically with the acknowledgement. */
export function applyQueueAck(
  state: ReplicatedState,
  { name, token, puts }: CommandOf<"queue.ack">,
): CommandResult {
  const ack = { op: "ack", name, token } as const;
  if (puts.length === 0) return applyQueueStep(state, ack);
  const success = [ack, ...puts.map(put => ({ op: "put", ...put }) as const)];
  const result = runToEnd(txnSteps(state, { kind: "kv.txn", compare: [], success, failure: [] }));
  return result.kind === "refused" ? result : { kind: "itemAcked" };
}

export function applyQueueExtend(
  state: ReplicatedState,
  command: CommandOf<"queue.extend">,
): CommandResult {
  const claim = claimOf(state, command);
  if (claim === null) return notClaimed(command);
  const { item, queue } = claim;
  const { maxRunMs } = queue.settings;
  const dueMs = maxRunMs === 0 ? 0 : state.clusterTimeMs + maxRunMs;
  if (dueMs !== item.dueMs) transition(state, queue, item, { ...item, dueMs });
  const { lease } = item;
  return { kind: "itemExtended", lease, ttlMs: state.leases.get(lease)?.ttlMs ?? 0 };
}

export function applyQueueNack(
  state: ReplicatedState,
  command: CommandOf<"queue.nack">,
): CommandResult {
  const { delayMs = 0, error = "" } = command;
  if (delayMs > MAX_DELAY_MS) return invalid("delayMs");
  if (error.length > state.limits.maxProgressBytes) return invalid("error");
  const claim = claimOf(state, command);
  if (claim === null) return notClaimed(command);
  const { item, queue } = claim;
  const after = fail(state, queue, item, command);
  endClaimLease(state, item.lease);

  const dueInMs = Math.max(0, after.dueMs - state.clusterTimeMs);
  return { kind: "itemNacked", state: stateOf(after), dueInMs };
}

export function applyQueueConfigure(
  state: ReplicatedState,
  { name, settings, by = "", why = "" }: CommandOf<"queue.configure">,
): CommandResult {
  const { workQueues, limits } = state;
  const before = workQueues.get(name)?.settings ?? {};
  const refused =
    checkPlainName(state, name) ?? checkSettings(settings) ?? checkRate(before, settings);
  if (refused !== null) return refused;
  if (by.length > limits.maxOwnerBytes) return invalid("by");
  if (why.length > limits.maxProgressBytes) return invalid("why");
  const rateGrowth = Math.max(0, rateBytes(settings) - rateBytes(before));
  const growth = workQueues.growth(name) + by.length + why.length + rateGrowth;
  const full =
    workQueues.get(name) === undefined
      ? checkRoom(state, "overhead", charged(state, growth, SURCHARGE.queue))
      : checkRoom(state, "setup", growth);
  if (full !== null) return full;
  const queue = workQueues.open(name);
  const next = changedSettings(queue.settings, settings);
  workQueues.configure(queue, next, pauseOf(state, queue, settings.paused, { by, why }));
  dropOldClaims(state, queue);
  const configured = queue.settings;
  wakeWorkers(state, queue);
  workQueues.closeIfUnused(queue);
  return { kind: "queueConfigured", settings: configured };
}

/** A `rateLimit` of 0 removes both settings of the rate limit. */
function changedSettings(before: QueueSettings, change: Partial<QueueSettings>): QueueSettings {
  const {
    rateLimit = 0,
    rateWindowMs = DEFAULT_RATE_WINDOW_MS,
    ...rest
  } = { ...before, ...change };
  return rateLimit === 0 ? rest : { ...rest, rateLimit, rateWindowMs };
}

function checkRate(
  before: Partial<QueueSettings>,
  { rateLimit = before.rateLimit, rateWindowMs }: Partial<QueueSettings>,
): Refusal | null {
  if ((rateLimit ?? 0) > MAX_RATE_LIMIT) return invalid("rateLimit");
  if (rateWindowMs === undefined) return null;
  if (rateWindowMs === 0 || rateWindowMs > MAX_DELAY_MS) return invalid("rateWindowMs");
  const problem = "the queue has no rate limit; also give rateLimit";
  return rateLimit === undefined
    ? refuse("INVALID_PARAMETER", { parameter: "rateWindowMs", problem })
    : null;
}

/** If the queue is already paused and the command gives no reason, the original reason is kept. */
function pauseOf(
  { applying, clusterTimeMs }: ReplicatedState,
  { pause }: WorkQueue,
  paused: boolean | undefined,
  said: { readonly by: string; readonly why: string },
): QueuePause | null {
  if (paused === undefined || applying.format < SINCE.queuePauseReason) return pause;
  if (!paused) return null;
  const isSaid = said.by !== "" || said.why !== "";
  return pause !== null && !isSaid ? pause : { atMs: clusterTimeMs, ...said };
}

function checkSettings(settings: Partial<QueueSettings>): Refusal | null {
  for (const name of COUNTED_SETTINGS)
    if ((settings[name] ?? 0) > MAX_SETTINGS[name]) return invalid(name);
  if (settings.maxAttempts === 0) return invalid("maxAttempts");
  return settings.maxItems === 0 ? invalid("maxItems") : null;
}

/**
 * Selects the items whose ids the command lists. Without ids, selects the first batch of items,
 * either from all items or only from dead items. `more` is true if items remain after the batch.
 */
function selectItems(
  { applying, workQueues }: ReplicatedState,
  { name, ids }: { readonly name: string; readonly ids: readonly number[] },
  only: "dead" | "delayed" | null,
  isMeant: (item: QueueItem) => boolean = item => only === null || stateOf(item) === only,
): { readonly items: readonly QueueItem[]; readonly more: boolean } {
  const queue = workQueues.get(name);
  const items: QueueItem[] = [];
  if (queue === undefined) return { items, more: false };
  for (const id of new Set(ids)) {
    const item = workQueues.item(queue, id);
    if (item !== undefined && isMeant(item)) items.push(item);
  }
  if (ids.length > 0) return { items, more: false };
  // If the work budget is used up, a command with more than `FREE_CHANGES` items will be rejected.
  // Selecting one item more than that is enough to trigger the rejection.
  const limit = applying.allowsOnlyFreeWork ? FREE_CHANGES + 1 : MAX_CHANGES;
  let more = false;
  const visit = (key: string): boolean => {
    const item = workQueues.items.get(key);
    more = items.length === limit;
    if (item !== undefined && !more) items.push(item);
    return !more;
  };
  const from = itemKey(queue.number, 0);
  const to = itemKey(queue.number + 1, 0);
  if (only !== null) workQueues[only].scan(from, to, visit);
  else workQueues.items.scan(from, to, visit);
  return { items, more };
}

/**
 * Requeues dead items. A dead item normally goes to the end of its group. If the dead item is
 * blocking its group, the item keeps its position instead. If the command lists the id of a delayed
 * item, that item becomes claimable immediately.
 */
export function applyQueueRequeue(
  state: ReplicatedState,
  command: CommandOf<"queue.requeue">,
): CommandResult {
  const { workQueues, clusterTimeMs } = state;
  if (command.ids.length > MAX_CHANGES) return invalid("ids");
  const { items, more } = selectItems(
    state,
    command,
    "dead",
    item => item.dead || stateOf(item) === "delayed",
  );
  if (items.length === 0 && command.ids.length > 0)
    return refuse("NO_SUCH_ITEM", { name: command.name });
  const full = spend(state, items.length);
  if (full !== null) return full;
  for (const item of items) {
    const queue = workQueues.ofItem(item);
    if (!item.dead) {
      endDelay(state, queue, item, "requeued");
      continue;
    }
    const alive = {
      ...item,
      dead: false,
      blocks: false,
      attempt: 0,
      crashes: 0,
      sinceMs: clusterTimeMs,
    };
    if (item.blocks) {
      transition(state, queue, item, alive);
    } else {
      enqueue(state, queue, item, { ...alive, rank: 0, groupPosition: workQueues.next() });
    }
    reportBacklog(state, queue, 1);
  }
  return { kind: "itemsChanged", count: items.length, more };
}

export function applyQueuePurge(
  state: ReplicatedState,
  command: CommandOf<"queue.purge">,
): CommandResult {
  const { workQueues } = state;
  if (command.ids.length > MAX_CHANGES) return invalid("ids");
  const only = command.onlyDead ? "dead" : command.onlyDelayed === true ? "delayed" : null;
  const { items, more } = selectItems(state, command, only);
  if (items.length === 0 && command.ids.length > 0)
    return refuse("NO_SUCH_ITEM", { name: command.name });
  const full = spend(state, items.length);
  if (full !== null) return full;
  for (const { queue: number, id } of items) {
    // Fetch the item again, because removing an earlier item may have changed it.
    const item = workQueues.items.get(itemKey(number, id));
    if (item === undefined) continue;
    const queue = workQueues.ofItem(item);
    if (item.token > 0) reportLostClaim(state, queue, item, "deleted");
    remove(state, queue, item, "deleted");
    if (item.lease !== "") endClaimLease(state, item.lease);
  }
  const queue = workQueues.get(command.name);
  if (queue !== undefined) workQueues.closeIfUnused(queue);
  return { kind: "itemsChanged", count: items.length, more };
}
