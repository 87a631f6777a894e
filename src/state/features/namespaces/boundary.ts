/**
 * Keeps the commands of a namespace away from the locks outside. A command can reach such a lock by
 * a name that has the prefix (see `inside.ts`), or by ending a request or a lease that also holds
 * something outside. The state of the proposing node may be out of date, so a command that it
 * cannot clear for good carries its namespace into the log.
 */
import { existingLease } from "../../core/access/permission-checks.js";
import { invalidBecause } from "../../core/kv/check.js";
import type { PutStep, Txn } from "../../core/kv/command-types.js";
import type { KvRecord } from "../../core/kv/record.js";
import { isSequencedForm, lockNameOfNewKey } from "../../core/kv/sequence.js";
import { recordOf } from "../../core/lock/grant-status.js";
import type { Command, CommandOf, GrantRef, KeySpan } from "../../kernel/command/command.js";
import type { Refusal } from "../../kernel/command/result.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import { claimsToStop } from "../jobs/stop.js";
import {
  hasPartOutside,
  holdsOutside,
  isLockInside,
  isOutsideRequest,
  ownsLease,
  reachesOutside,
} from "./inside.js";

/** A part of a command that could acquire, change or end a lock outside. */
export type Target =
  | LockTarget
  | GrantTarget
  | { readonly put: Put }
  | { readonly deletion: KeySpan }
  | { readonly lease: string }
  | { readonly stop: CommandOf<"job.stop"> };

interface LockTarget {
  readonly lock: string;
  /** Set if the command changes the requests of all the lock's holders. */
  readonly asksHolders?: boolean;
}

interface GrantTarget {
  readonly grant: GrantRef;
  /** Set if the command can end the request, and so a lease that was created for it. */
  readonly ends: boolean;
}

type Put = Pick<PutStep, "key" | "lease" | "isDirectory">;

/** The relative name of a partition's or a run's lock. */
const LOCK_FORM = /^\d+$/;
/** A relative key of such a lock or of the lock with the namespace's name. */
const KEY_FORM = /^(\d+\/)?[0-9a-f]+$/;

/** Reads no state, so all nodes find the same targets. */
export function targetsOf(command: Command, prefix: string): Target[] {
  const has = (form: RegExp, name: string): boolean => form.test(name.slice(prefix.length));
  return partsOf(command).filter(target => {
    if ("lock" in target) return target.asksHolders === true || has(LOCK_FORM, target.lock);
    if ("put" in target) return target.put.isDirectory === true || has(KEY_FORM, target.put.key);
    if (!("deletion" in target && "key" in target.deletion)) return true;
    // Only a request with a sequenced key can have other parts, or a lease of its own.
    const { key } = target.deletion;
    return isSequencedForm(key) || has(KEY_FORM, key);
  });
}

function partsOf(command: Command): Target[] {
  switch (command.kind) {
    case "kv.put":
      return [{ put: command }];
    case "kv.append":
      return existingLease(command.lease) === "" ? [] : [{ lock: command.prefix }];
    case "kv.delete":
      return command.skipsLocks === true ? [] : [{ deletion: command.span }];
    case "kv.txn":
      return partsOfTxn(command);
    case "queue.ack":
      return command.puts.map(put => ({ put }));
    case "lease.revoke":
    case "lease.lengthen":
      return [{ lease: command.lease }];
    case "lock.acquire":
      return (command.names ?? [command.name]).map(lock => ({ lock }));
    case "job.stop":
      return [{ stop: command }];
    case "lock.configure":
      return [{ lock: command.name }];
  }
  if (!("grant" in command)) return [];
  const { grant, kind } = command;
  if (!("key" in grant || "token" in grant))
    return [{ lock: grant.name, asksHolders: kind === "lock.yield" }];
  return [{ grant, ends: !KEEP_THEIR_GRANT.includes(kind) }];
}

const KEEP_THEIR_GRANT: readonly Command["kind"][] = [
  "lock.annotate",
  "lock.yield",
  "election.proclaim",
  "job.attach",
];

const partsOfTxn = ({ success, failure }: Txn): Target[] =>
  [...success, ...failure].flatMap((step): Target[] => {
    if (step.op === "txn") return partsOfTxn(step.txn);
    if (step.op === "put") return [{ put: step }];
    if (step.op === "delete") return [{ deletion: step.span }];
    return step.op === "append" && existingLease(step.lease) !== "" ? [{ lock: step.prefix }] : [];
  });

/** A deletion is checked while it runs, when its keys are known (`checkEnding`). */
export function checkBoundary(
  state: ReadonlyState,
  prefix: string,
  targets: readonly Target[],
): Refusal | null {
  for (const target of targets) {
    const refused = checkTarget(state, prefix, target);
    if (refused !== null) return refused;
  }
  return null;
}

function checkTarget(state: ReadonlyState, prefix: string, target: Target): Refusal | null {
  if ("lock" in target) return checkLock(state, prefix, target);
  if ("grant" in target) return checkGrant(state, prefix, target);
  if ("put" in target) return checkPut(state, prefix, target.put);
  if ("stop" in target) {
    const isTied = claimsToStop(state, target.stop).some(run => reachesOutside(state, prefix, run));
    return isTied ? tied("job") : null;
  }
  if ("lease" in target && holdsOutside(state, prefix, target.lease))
    return invalidBecause(
      "lease",
      "the lease also holds something outside the namespace; to act on all that it holds, use its ID with endpoints that have no path",
    );
  return null;
}

function checkLock(
  state: ReadonlyState,
  prefix: string,
  { lock, asksHolders }: LockTarget,
): Refusal | null {
  if (!isLockInside(state, prefix, lock)) return outside("name");
  const queue = asksHolders === true ? state.lockQueues.get(lock) : undefined;
  // The command itself rejects more holders than this.
  if (queue === undefined || queue.granted > state.limits.maxMovesPerCommand) return null;
  const isTied = (key: string): boolean =>
    hasPartOutside(state, prefix, state.kv.get(key) as KvRecord);
  return queue.keys(0, queue.granted).some(isTied) ? tied("name") : null;
}

function checkGrant(
  state: ReadonlyState,
  prefix: string,
  { grant, ends }: GrantTarget,
): Refusal | null {
  const record = recordOf(state, grant);
  if (record === undefined || record.request === null) return null;
  const parameter = "key" in grant ? "key" : "name";
  if (isOutsideRequest(state, prefix, record)) return outside(parameter);
  const isTied = ends ? reachesOutside : hasPartOutside;
  return isTied(state, prefix, record) ? tied(parameter) : null;
}

/** Rejects the deletion of a key inside whose cascade would leave the namespace. */
export const checkEnding = (
  state: ReadonlyState,
  prefix: string,
  record: KvRecord,
): Refusal | null =>
  record.request !== null && reachesOutside(state, prefix, record) ? tied("key") : null;

function checkPut(state: ReadonlyState, prefix: string, put: Put): Refusal | null {
  // The keys below a directory are deleted later, by a command that has no namespace.
  if (put.isDirectory === true)
    return invalidBecause(
      "directory",
      "a directory cannot be created in a namespace; attach its keys to the lease instead",
    );
  const record = state.kv.get(put.key);
  if (record !== undefined) return isOutsideRequest(state, prefix, record) ? outside("key") : null;
  const lock = lockNameOfNewKey(put.key, state.revision + 1, existingLease(put.lease));
  return lock === "" || isLockInside(state, prefix, lock) ? null : outside("key");
}

const outside = (parameter: string): Refusal =>
  invalidBecause(
    parameter,
    "this belongs to the lock, job or partition set that has the namespace's own name, and so is outside the namespace; use another name",
  );

const tied = (parameter: string): Refusal =>
  invalidBecause(
    parameter,
    "this would affect a lock request that also holds something outside the namespace; wait for the request to end, or break that lock from outside by its full name, which ends the whole request",
  );

/** Whether the command needs no further check, even if the state is out of date. */
export function isInsideForGood(
  state: ReadonlyState,
  prefix: string,
  targets: readonly Target[],
): boolean {
  const isSettled = (target: Target): boolean => {
    if (!("grant" in target)) return false;
    // The parts of a request never change, but its lease can gain keys.
    const record = recordOf(state, target.grant);
    return record !== undefined && !(target.ends && ownsLease(state, record));
  };
  return targets.every(isSettled) && checkBoundary(state, prefix, targets) === null;
}
