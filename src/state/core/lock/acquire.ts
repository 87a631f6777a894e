/**
 * Applies `lock.acquire`, which joins one or several lock queues. A request that cannot be granted
 * immediately waits until `admit.ts` grants it.
 */

import { type CommandResult, type Refusal, refuse } from "../../kernel/command/result.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import {
  checkLease,
  checkLeaseRoom,
  checkName,
  checkNotPrivate,
  checkValue,
  invalid,
} from "../kv/check.js";
import { DEFAULTS } from "../kv/record.js";
import { checkNewLease, checkOwnerAndLabels } from "../lease/lease-commands.js";
import { checkNotRestored } from "../lease/restored.js";
import type { AcquireCommand } from "./acquire-codec.js";
import { mayHold } from "./admit.js";
import { checkDeadlock } from "./deadlock.js";
import { enter } from "./enter.js";
import { holderViews } from "./grant-status.js";
import { checkSettings } from "./settings.js";

const NO_LABELS = {};

export function applyAcquire(state: ReplicatedState, command: AcquireCommand): CommandResult {
  const names = namesOf(command);
  const refused = checkAcquire(state, command, names);
  if (refused !== null) return refused;
  const isFree = canGrantImmediately(state, command, names);
  if (!isFree && !command.wait) {
    for (const name of names) state.applying.out.tryFailed?.(name);
    return lockHeld(state, names);
  }
  const deadlock = checkDeadlock(state, command, names, isFree);
  if (deadlock !== null) return deadlock;
  const { permits = 0 } = command;
  const options = permits === 0 ? DEFAULTS : { ...DEFAULTS, permits };
  return enter(state, command, { names, isFree, options, purpose: "coordination" });
}

/** The requested names, `name` first. */
function namesOf({ name, names }: AcquireCommand): readonly string[] {
  return names === undefined || names.length === 0 ? [name] : names;
}

function checkAcquire(
  state: ReplicatedState,
  command: AcquireCommand,
  names: readonly string[],
): Refusal | null {
  const { lease, mode = "exclusive", permits = 0 } = command;
  const owner = command.owner ?? "";
  const actor = command.actor ?? "";
  const refused =
    checkNames(state, command) ??
    checkValue(state, command.value ?? "") ??
    checkOwnerAndLabels(state, owner, command.labels ?? NO_LABELS);
  if (refused !== null) return refused;
  const { maxActorBytes, maxPermits } = state.limits;
  if (actor.length > maxActorBytes) return invalid("actor");
  const hasPermits = permits > 0 && permits <= maxPermits;
  if (mode === "permit" ? !hasPermits : permits !== 0) return invalid("permits");
  if (typeof lease !== "string") {
    return checkNewLease(state, lease.id, lease.ttlMs) ?? checkAllSettings(state, command, names);
  }
  // A repeated request must learn its key, so reentry is reported even for a private lease.
  return (
    checkLease(state, lease) ??
    checkNotRestored(state, lease) ??
    checkLeaseRoom(state, lease, names.length) ??
    checkReentry(state, command, lease, names) ??
    checkNotPrivate(state, lease) ??
    checkAllSettings(state, command, names)
  );
}

function checkNames(state: ReplicatedState, command: AcquireCommand): Refusal | null {
  const { name, names, mode } = command;
  if (names === undefined || names.length === 0) return checkName(state, name);
  if (names.length > state.limits.maxNamesPerAcquire || names[0] !== name) return invalid("names");
  // A multi-lock must be exclusive, because it has one token for all its names. A reader would have
  // to use the shared token of each queue's readers, and those tokens differ between queues.
  if (mode !== undefined && mode !== "exclusive") return invalid("names");
  for (const one of names) {
    const refused = checkName(state, one);
    if (refused !== null) return refused;
  }
  return new Set(names).size === names.length ? null : invalid("names");
}

/** Locks are not reentrant. A thread's second request would wait for its first request forever. */
function checkReentry(
  state: ReplicatedState,
  command: AcquireCommand,
  lease: string,
  names: readonly string[],
): Refusal | null {
  const { actor = "", mode = "exclusive" } = command;
  if (actor === "") return null;
  for (const name of names) {
    const key = state.lockQueues.get(name)?.keyOfActor(lease, actor);
    if (key === undefined) continue;
    const existingMode = state.kv.get(key)?.request?.mode ?? mode;
    const isOther = existingMode !== mode;
    return refuse(isOther ? "NO_UPGRADE" : "ALREADY_IN_LINE", { key, mode: existingMode });
  }
  return null;
}

function checkAllSettings(
  state: ReplicatedState,
  { mode = "exclusive", permits = 0 }: AcquireCommand,
  names: readonly string[],
): Refusal | null {
  for (const name of names) {
    const refused = checkSettings(state, name, mode, permits);
    if (refused !== null) return refused;
  }
  return null;
}

/** Whether a new request would be granted immediately in all of these queues. */
function canGrantImmediately(
  state: ReplicatedState,
  { mode = "exclusive" }: AcquireCommand,
  names: readonly string[],
): boolean {
  if (state.isQuiet) return false;
  for (const name of names) {
    const queue = state.lockQueues.get(name);
    if (queue === undefined || queue.size === 0) continue;
    if (queue.granted < queue.size || !mayHold(state, queue, mode)) return false;
  }
  return true;
}

function lockHeld(state: ReplicatedState, names: readonly string[]): Refusal {
  let position = 0;
  let blocked = names[0] ?? "";
  for (const name of names) {
    const queue = state.lockQueues.get(name);
    const ahead = queue === undefined ? 0 : queue.size - queue.granted + 1;
    if (queue === undefined || queue.size === 0 || ahead <= position) continue;
    position = ahead;
    blocked = name;
  }
  const holders = holderViews(state, blocked);
  const quietForMs = state.quietTime.untilMs - state.clusterTimeMs;
  const quiet = state.isQuiet ? { quietForMs } : {};
  return refuse("LOCK_HELD", { name: blocked, position, holders, ...quiet });
}
