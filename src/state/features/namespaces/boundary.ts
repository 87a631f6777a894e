/**
 * Keeps the commands of a namespace away from the locks outside whose keys have its prefix (see
 * `inside.ts`). Only a few forms of names can belong to such a lock. A command with such a name
 * carries its namespace into the log, because the state of the proposing node may be out of date.
 */
import { prefixEnd } from "../../../base/byte-string.js";
import { existingLease } from "../../core/access/permission-checks.js";
import { invalidBecause } from "../../core/kv/check.js";
import type { PutStep, Txn } from "../../core/kv/command-types.js";
import { lockNameOfNewKey, sequenceNumberOf } from "../../core/kv/sequence.js";
import { recordOf } from "../../core/lock/grant-status.js";
import type { Command, GrantRef, KeySpan } from "../../kernel/command/command.js";
import type { Refusal } from "../../kernel/command/result.js";
import type { ReadonlyState } from "../../machine/replicated-state.js";
import { isLockInside, isOutsideRequest, mayPrecedeSet } from "./inside.js";

/** A part of a command that could acquire, change or end a lock outside. */
export type Target =
  | { readonly lock: string }
  | GrantTarget
  | { readonly put: Put }
  | { readonly deletion: KeySpan };

interface GrantTarget {
  readonly grant: GrantRef;
  /** Set if the caller acts as the request's own client, which releases it or waits for it. */
  readonly isOwn: boolean;
}

type Put = Pick<PutStep, "key" | "lease" | "isDirectory">;

/** The relative name of a partition's or a run's lock. */
const LOCK_FORM = /^\d+$/;
/** A relative key of such a lock or of the lock with the namespace's name, or the key's start. */
const KEY_FORM = /^(\d+\/)?[0-9a-f]*$/;

/** Reads no state, so all nodes find the same targets. Most commands have none. */
export function targetsOf(command: Command, prefix: string): Target[] {
  const has = (form: RegExp, name: string): boolean => form.test(name.slice(prefix.length));
  return partsOf(command).filter(target => {
    if ("lock" in target) return has(LOCK_FORM, target.lock);
    if ("put" in target) return has(KEY_FORM, target.put.key);
    if ("deletion" in target) {
      const span = target.deletion;
      if ("key" in span) return has(KEY_FORM, span.key);
      const isBeside = span.from >= `${prefix}g` || (span.to !== null && span.to <= `${prefix}0`);
      return !isBeside && has(KEY_FORM, stemOf(span.from, span.to));
    }
    const { grant } = target;
    return "key" in grant ? has(KEY_FORM, grant.key) : has(LOCK_FORM, grant.name);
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
    case "lock.acquire":
      return (command.names ?? [command.name]).map(lock => ({ lock }));
    case "lock.configure":
      return [{ lock: command.name }];
  }
  if (!("grant" in command)) return [];
  const { grant } = command;
  const isOwn = command.kind === "lock.release";
  return ["key" in grant || "token" in grant ? { grant, isOwn } : { lock: grant.name }];
}

const partsOfTxn = ({ success, failure }: Txn): Target[] =>
  [...success, ...failure].flatMap((step): Target[] => {
    if (step.op === "txn") return partsOfTxn(step.txn);
    if (step.op === "put") return [{ put: step }];
    if (step.op === "delete") return [{ deletion: step.span }];
    return step.op === "append" && existingLease(step.lease) !== "" ? [{ lock: step.prefix }] : [];
  });

/** Returns a text with which all keys of the range begin. */
function stemOf(from: string, to: string | null): string {
  if (to === prefixEnd(from)) return from;
  let length = 0;
  while (length < from.length && from[length] === to?.[length]) length++;
  return from.slice(0, length);
}

/** A deletion is never rejected. It skips the requests instead (`isOutsideRequest`). */
export function checkBoundary(
  state: ReadonlyState,
  prefix: string,
  targets: readonly Target[],
): Refusal | null {
  for (const target of targets) {
    if ("lock" in target && !isLockInside(state, prefix, target.lock)) return outside("name");
    if ("grant" in target && isOutsideGrant(state, prefix, target))
      return outside("key" in target.grant ? "key" : "name");
    const refused = "put" in target ? checkPut(state, prefix, target.put) : null;
    if (refused !== null) return refused;
  }
  return null;
}

function isOutsideGrant(state: ReadonlyState, prefix: string, target: GrantTarget): boolean {
  const record = recordOf(state, target.grant);
  if (record === undefined || !isOutsideRequest(state, prefix, record)) return false;
  return !(target.isOwn && mayPrecedeSet(state, prefix, record));
}

function checkPut(state: ReadonlyState, prefix: string, put: Put): Refusal | null {
  // The keys below a directory are deleted later, by a command that has no namespace.
  if (put.isDirectory === true)
    return invalidBecause(
      "key",
      "a directory at the top of a namespace must not be named with digits alone; use another name",
    );
  const record = state.kv.get(put.key);
  if (record !== undefined) return isOutsideRequest(state, prefix, record) ? outside("key") : null;
  const lock = lockNameOfNewKey(put.key, state.revision + 1, existingLease(put.lease));
  return lock === "" || isLockInside(state, prefix, lock) ? null : outside("key");
}

const outside = (parameter: string): Refusal =>
  invalidBecause(
    parameter,
    "this belongs to the lock, job or partition set that has the namespace's own name, and so is outside the namespace; use another name, or endpoints without a path",
  );

/**
 * Says whether a command may go into a log that cannot carry its namespace, once `checkBoundary`
 * has accepted it on this state. The answer is "later" if a newer state could decide.
 */
export function isSafeUnchecked(
  state: ReadonlyState,
  prefix: string,
  target: Target,
): boolean | "later" {
  // Joining a queue in which an outside request appears meanwhile ends no grant.
  if ("lock" in target) return true;
  const named = "put" in target ? target.put : "grant" in target ? target.grant : target.deletion;
  if ("from" in named) return false;
  if (("key" in named ? sequenceNumberOf(named.key) : named.token) > state.revision) return "later";
  if (!("key" in named)) return true;
  const record = state.kv.get(named.key);
  if (record !== undefined)
    return !("deletion" in target && isOutsideRequest(state, prefix, record));
  // An etcd client's key is named after its lease, and may exist in a newer state.
  const lease = named.key.slice(prefix.length);
  return !state.leases.has(lease) && ("put" in target || !GENERATED_LEASE.test(lease));
}

/** Nodes generate lease IDs of 53 random bits, and etcd's lock recipe uses such a lease. */
const GENERATED_LEASE = /^[0-9a-f]{8,14}$/;
