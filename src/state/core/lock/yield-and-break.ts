/**
 * Takes a lock from its holder. `lock.yield` asks the holder to release, and `lock.break` ends the
 * grant either immediately or at a deadline.
 */

import { overBudget } from "../../kernel/apply-context.js";
import type { CommandOf, GrantRef } from "../../kernel/command/command.js";
import { type CommandResult, type Refusal, refuse } from "../../kernel/command/result.js";
import type { InSteps } from "../../kernel/steps.js";
import { FREE_WORK, WORK } from "../../kernel/work.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { invalid } from "../kv/check.js";
import {
  type ActiveRequest,
  type Asked,
  compactExtra,
  isActiveRequest,
  type LockRequestOptions,
} from "../kv/record.js";
import { finishByRemoving } from "../kv/remove.js";
import { indexDeadline } from "../kv/write.js";
import { gracePeriodMs } from "../lease/lengthen.js";
import type { Blame } from "./ended.js";
import { currentKey, grantDetails, grantStatus, notHeld } from "./grant-status.js";
import { requestsOf, updateAll } from "./multi-lock.js";

/** Asks one holder, or all holders of a lock, to release. The command does not end any grant. */
export function applyYield(
  state: ReplicatedState,
  command: CommandOf<"lock.yield">,
): CommandResult {
  const { grant, graceMs, to = "", by = "", why = "" } = command;
  const asked =
    "key" in grant || "token" in grant ? oneHolder(state, grant) : allHolders(state, grant.name);
  if ("code" in asked) return asked;
  const refused =
    checkByAndWhy(state, by, why) ??
    checkSuccessor(state, asked, to) ??
    (graceMs > state.limits.maxGraceMs ? invalid("graceMs") : null);
  if (refused !== null) {
    state.applying.waste(asked.length * WORK.yieldRequest);
    return refused;
  }
  const busy = state.applying.take(asked.length * WORK.yieldRequest);
  if (busy !== null) return busy;
  const untilMs = state.clusterTimeMs + graceMs;
  const full = updateAll(state, asked, (extra, isNamed) =>
    // A pending break keeps its deadline; a later yield request does not extend it.
    extra.asked?.breaks === true
      ? extra
      : { ...extra, asked: { by, why, untilMs, to: isNamed ? to : "", breaks: false } },
  );
  if (full !== null) return full;
  for (const record of asked) {
    const pending = record.request.extra.asked;
    const breaks = pending?.breaks === true && pending.untilMs <= untilMs;
    reportYield(state, record, { by, why, untilMs, breaks });
  }
  return { kind: "yieldAsked", keys: asked.map(({ key }) => key) };
}

/**
 * Reports how much time the holder has left to release the lock. The time is capped by the grant's
 * own deadline.
 */
function reportYield(
  state: ReplicatedState,
  { key, lease, request }: ActiveRequest,
  { by, why, untilMs, breaks, stop }: Omit<Asked, "to">,
): void {
  const { deadlineMs } = request.extra;
  const endsMs = deadlineMs === 0 ? untilMs : Math.min(deadlineMs, untilMs);
  const graceMs = Math.max(0, endsMs - state.clusterTimeMs);
  const ask = { name: request.name, key, lease, by, why, graceMs };
  state.applying.out.yieldAsked(
    stop ? { ...ask, breaks: true, stop } : breaks ? { ...ask, breaks } : ask,
  );
}

/**
 * Notifies the holder that its grant will end at `untilMs`. If the state has room, the notice is
 * also stored, so that a holder that is currently disconnected sees the notice later.
 */
export function giveNotice(
  state: ReplicatedState,
  record: ActiveRequest,
  { by, why }: Blame,
  untilMs: number,
): void {
  const asked = { by, why, untilMs, to: "", breaks: false };
  // A pending break stays in force.
  if (record.request.extra.asked?.breaks !== true)
    updateAll(state, [record], extra => ({ ...extra, asked }));
  reportYield(state, record, { by, why, untilMs, breaks: true });
}

/** Withdraws the notice that `giveNotice` stored, because the grant is no longer going to end. */
export function forgetNotice(state: ReplicatedState, record: ActiveRequest, by: string): void {
  const { asked } = record.request.extra;
  if (asked?.by !== by || asked.stop) return;
  updateAll(state, [record], extra => compactExtra({ ...extra, asked: null }));
}

function oneHolder(state: ReplicatedState, grant: GrantRef): ActiveRequest[] | Refusal {
  const found = grantStatus(state, grant);
  if (found.held === null) return notHeld(found.reason, found.currentToken, grant);
  return isActiveRequest(found.held) ? [found.held] : [];
}

function allHolders(state: ReplicatedState, name: string): ActiveRequest[] | Refusal {
  const queue = state.lockQueues.get(name);
  const held: ActiveRequest[] = [];
  const limit = state.limits.maxMovesPerCommand;
  if (queue !== undefined && queue.granted > limit)
    return refuse("TOO_MANY_KEYS", { limit, holderCount: queue.granted });
  const work = (queue?.granted ?? 0) * WORK.yieldRequest;
  if (state.applying.allowsOnlyFreeWork && work > FREE_WORK) return overBudget();
  for (const key of queue?.keys(0, queue.granted) ?? []) {
    const record = state.kv.get(key);
    if (isActiveRequest(record)) held.push(record);
  }
  return held;
}

function checkSuccessor(
  state: ReplicatedState,
  asked: readonly ActiveRequest[],
  to: string,
): Refusal | null {
  if (to === "") return null;
  const record = state.kv.get(currentKey(state, to));
  const [holder] = asked;
  const waits = isActiveRequest(record) && !record.request.granted;
  if (waits && holder !== undefined && record.request.name === holder.request.name) return null;
  return refuse("NOT_IN_LINE", { key: to });
}

export function checkByAndWhy(state: ReplicatedState, by: string, why: string): Refusal | null {
  const { maxOwnerBytes, maxProgressBytes } = state.limits;
  if (by.length > maxOwnerBytes) return invalid("by");
  return why.length > maxProgressBytes ? invalid("why") : null;
}

/**
 * Ends a grant, either immediately or after `afterMs` if the holder has not released the lock by
 * then. A break can also end a lock delay early. The state records who broke the lock and why.
 *
 * The former holder may still be working. A resource that checks fencing tokens rejects the former
 * holder as soon as the resource has seen the next holder's token.
 */
export function applyBreak(
  state: ReplicatedState,
  command: CommandOf<"lock.break">,
): CommandResult | InSteps {
  const { grant, afterMs = 0, by = "", why = "" } = command;
  const refused = checkByAndWhy(state, by, why);
  if (refused !== null) return refused;
  if (afterMs > state.limits.maxGraceMs) return invalid("afterMs");
  const found = grantStatus(state, grant);
  if (found.held !== null && afterMs > 0 && isActiveRequest(found.held)) {
    const graceMs = gracePeriodMs(state, found.held.lease, afterMs);
    return scheduleBreak(state, found.held, graceMs, { by, why });
  }
  // Readers share one token, so the token identifies a reader only if no other request is granted.
  // A reader in its lock delay still counts as granted.
  const holding = "name" in grant ? (state.lockQueues.get(grant.name)?.granted ?? 0) : 1;
  if (found.held === null && found.reason === "ambiguous" && holding > 1) {
    return refuse("AMBIGUOUS_GRANT", grantDetails(grant));
  }
  const record = found.held ?? requestInLockDelay(state, grant);
  if (record !== null) {
    state.beginWrite();
    const removal = { cause: "broken", blame: { by, why } } as const;
    return finishByRemoving(state, record, removal, { kind: "broken", broken: true });
  }
  if (found.held !== null) return { kind: "broken", broken: true };
  const { reason, ended } = found;
  if (reason === "ambiguous") return refuse("AMBIGUOUS_GRANT", grantDetails(grant));
  const onlyWaited = ended !== null && !ended.held;
  if (onlyWaited || reason === "waiting" || reason === "never") {
    return refuse("NO_SUCH_GRANT", { ...grantDetails(grant), reason });
  }
  return { kind: "broken", broken: false, ended: { reason } };
}

/**
 * Schedules a break. If a break is already pending, the break with the earlier deadline is kept,
 * including the name of the client that requested that break. Only the first stop of a run keeps
 * its name and reason in any case. Without a `purpose`, a full state rejects nothing.
 */
export function scheduleBreak(
  state: ReplicatedState,
  record: ActiveRequest,
  afterMs: number,
  notice: Pick<Asked, "by" | "why" | "stop">,
  purpose: "cleanup" | null = notice.stop === true ? null : "cleanup",
): CommandResult {
  const { key, request } = record;
  const { extra } = request;
  const untilMs = state.clusterTimeMs + afterMs;
  const isSooner = extra.asked?.breaks !== true || untilMs < extra.asked.untilMs;
  const sooner = isSooner
    ? { ...notice, untilMs, to: extra.asked?.to ?? "", breaks: true }
    : extra.asked;
  const stopper = [extra.asked, notice].find(one => one?.stop);
  const asked: Asked = stopper
    ? { ...sooner, by: stopper.by, why: stopper.why, stop: true }
    : sooner;
  const endsMs = extra.deadlineMs === 0 ? asked.untilMs : Math.min(extra.deadlineMs, asked.untilMs);
  const update = (extra: LockRequestOptions, isNamed: boolean): LockRequestOptions => {
    const to = isNamed ? asked.to : (extra.asked?.to ?? "");
    return { ...extra, deadlineMs: endsMs, asked: { ...asked, to } };
  };
  const full = updateAll(state, [record], update, purpose);
  if (full !== null) return full;
  for (const part of requestsOf(state, record))
    indexDeadline(state, state.kv.get(part.key) ?? part, endsMs);
  reportYield(state, record, { ...notice, untilMs: endsMs, breaks: true });
  return { kind: "broken", broken: false, pending: { key, endsMs } };
}

/** Finds the request of a grant that is in its lock delay. */
function requestInLockDelay(state: ReplicatedState, grant: GrantRef) {
  const key =
    "key" in grant ? grant.key : state.lockQueues.get(grant.name)?.keyOfToken(grant.token);
  const record = key === undefined ? undefined : state.kv.get(key);
  return record !== undefined && record.request !== null && record.lease === "" ? record : null;
}
