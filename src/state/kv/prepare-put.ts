/**
 * What a put or an append would write, and why it must be refused. The same for a command of its
 * own and for a step of a transaction. Changes nothing.
 */

import type { PrivateLease } from "../command/command.js";
import { type Refusal, refuse } from "../command/result.js";
import type { Lease } from "../lease/lease.js";
import { checkNewLease, newLease } from "../lease/lease-commands.js";
import type { ReplicatedState } from "../replicated-state.js";
import { NEVER } from "../timestamp.js";
import {
  checkConditions,
  checkGuard,
  checkKey,
  checkLease,
  checkLeaseRoom,
  checkName,
  checkPlainKey,
  checkPut,
  checkValue,
} from "./check.js";
import type { Conditions, Keeping } from "./command-types.js";
import { directoryTag } from "./directory.js";
import { KvRecord, LockRequest, PLAIN_KEY } from "./record.js";
import { lockNameOfNewKey } from "./sequence.js";

/** What earlier steps of the same write have planned. */
export interface EarlierSteps {
  /** The number of changes, and so the position of the next one. */
  readonly size: number;
  readonly leasesMade: ReadonlyMap<string, Lease>;
  isEnding(lease: string): boolean;
}

/** One key's change. */
export interface PreparedPut {
  readonly prev: KvRecord | undefined;
  readonly record: KvRecord;
  /** The private lease to create with the key; null: none. */
  readonly made: Lease | null;
}

/** `kv.put`, or a put in a transaction: that has no conditions of its own. */
interface Put extends Conditions, Keeping {
  readonly key: string;
  readonly value: string;
  readonly lease?: string | PrivateLease;
  readonly isDirectory?: boolean;
}

interface Append extends Pick<Conditions, "heldBy"> {
  readonly prefix: string;
  readonly value: string;
  readonly lease?: string | PrivateLease;
}

/** `earlier` is null for a command of its own. */
export function preparePut(
  state: ReplicatedState,
  put: Put,
  earlier: EarlierSteps | null,
): PreparedPut | Refusal {
  const { key, keepValue, keepLease } = put;
  const prev = state.kv.get(key);
  const value = keepValue === true ? (prev?.value ?? "") : put.value;
  const named = keepLease === true ? (prev?.lease ?? "") : nameOf(put.lease);
  const keeps = keepValue === true || keepLease === true;
  const made =
    checkKey(state, key) ??
    checkValue(state, value) ??
    checkConditions(state, put, prev) ??
    (keeps && prev === undefined
      ? refuse("NO_SUCH_KEY", { key, revision: state.revision })
      : null) ??
    checkEnding(named, earlier) ??
    checkPut(state, prev, key, named, state.revision + 1) ??
    (typeof put.lease === "object" && prev !== undefined && prev.request !== null
      ? refuse("ENTRY_PROTECTED", { key })
      : null) ??
    makeLease(state, put.lease, key, earlier);
  if (made !== null && "kind" in made) return made;
  const next = { key, value, lease: made?.id ?? named };
  const record =
    prev === undefined
      ? newRecord(state, next, made !== null, earlier?.size ?? 0, put.isDirectory === true)
      : rewritten(state, prev, next, put.isDirectory === true);
  return { prev, record, made };
}

/** `key`: the prefix with the next revision. */
export function prepareAppend(
  state: ReplicatedState,
  append: Append,
  key: string,
  earlier: EarlierSteps | null,
): PreparedPut | Refusal {
  const { prefix, value } = append;
  const named = nameOf(append.lease);
  const made =
    checkName(state, prefix) ??
    checkValue(state, value) ??
    checkGuard(state, append.heldBy) ??
    checkEnding(named, earlier) ??
    (named === "" ? null : checkLease(state, named)) ??
    // The order is part of the log entry format, and a transaction checks this last.
    (named === "" || earlier !== null ? null : checkLeaseRoom(state, named, 1)) ??
    checkPlainKey(state, key, state.revision + 1, named) ??
    makeLease(state, append.lease, key, earlier);
  if (made !== null && "kind" in made) return made;
  const next = { key, value, lease: made?.id ?? named };
  const record = newRecord(state, next, made !== null, earlier?.size ?? 0, false);
  return { prev: undefined, record, made };
}

/** The existing lease that is named; "": none. */
const nameOf = (lease: string | PrivateLease | undefined): string =>
  typeof lease === "string" ? lease : "";

function checkEnding(lease: string, earlier: EarlierSteps | null): Refusal | null {
  if (lease === "" || earlier === null || !earlier.isEnding(lease)) return null;
  return refuse("LEASE_ENDED", { lease, reason: "deleted" });
}

/** The private lease of a key; null if none is wanted. */
function makeLease(
  state: ReplicatedState,
  wanted: string | PrivateLease | undefined,
  key: string,
  earlier: EarlierSteps | null,
): Lease | Refusal | null {
  if (typeof wanted !== "object") return null;
  const others = earlier?.leasesMade;
  const refused = checkNewLease(state, wanted.id, wanted.ttlMs, others?.size);
  if (refused !== null) return refused;
  if (others?.has(wanted.id) === true) return refuse("LEASE_EXISTS", { lease: wanted.id });
  return newLease(state, wanted, key);
}

interface Next {
  readonly key: string;
  readonly value: string;
  readonly lease: string;
}

/** A lock request keeps its lease; any other key takes the given one. */
function rewritten(
  state: ReplicatedState,
  prev: KvRecord,
  { value, lease }: Next,
  isDirectory: boolean,
): KvRecord {
  const changes: { value: string; lease?: string; tag?: string } = { value };
  if (prev.request === null) changes.lease = lease;
  // A directory's lease ends all below it. So each put that concerns its lease must say that it
  // means a directory: rights for the other keys are asked then. Older formats left the tag.
  if (isDirectory || state.applying.format >= 4)
    changes.tag = isDirectory ? directoryTag(state) : "";
  return prev.rewritten(state.revision + 1, changes);
}

/** A key whose name says so is a lock request, unless its lease was created for it. */
function newRecord(
  state: ReplicatedState,
  { key, value, lease }: Next,
  isPrivate: boolean,
  sub: number,
  isDirectory: boolean,
): KvRecord {
  const revision = state.revision + 1;
  const queue = isPrivate ? "" : lockNameOfNewKey(key, revision, lease);
  const request = queue === "" ? null : plainRequest(state, queue, sub, lease);
  const tag = isDirectory ? directoryTag(state) : "";
  return KvRecord.created(revision, { key, value, lease, request, tag });
}

/** A request created by a plain put. It shows the owner and labels of its lease. */
function plainRequest(
  state: ReplicatedState,
  queue: string,
  sub: number,
  lease: string,
): LockRequest {
  const shown = state.leases.get(lease);
  return new LockRequest({
    // The queue's own text, if it has one: then its hash is known, and it is stored once.
    name: state.lockQueues.get(queue)?.name ?? queue,
    sub,
    mode: "exclusive",
    owner: shown?.owner ?? "",
    labels: shown?.shownLabels ?? null,
    actor: "",
    ownsLease: false,
    entered: state.now,
    grantRevision: 0,
    grantedAt: NEVER,
    extra: PLAIN_KEY,
  });
}
