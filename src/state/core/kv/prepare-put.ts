/**
 * Validates a put or an append and builds the record that it would write, without modifying the
 * state. Both standalone commands and transaction steps use this code.
 */

import type { PrivateLease } from "../../kernel/command/command.js";
import { type Refusal, refuse } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import { NEVER } from "../../kernel/timestamp.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { existingLease } from "../access/permission-checks.js";
import type { Lease } from "../lease/lease.js";
import { checkNewLease, newLease } from "../lease/lease-commands.js";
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

/** The changes that earlier steps of the same write have planned. */
export interface EarlierSteps {
  /** The number of planned changes, which is also the position of the next change. */
  readonly size: number;
  readonly leasesMade: ReadonlyMap<string, Lease>;
  isEnding(lease: string): boolean;
  /** Returns the key's record after the planned changes. */
  record(key: string): KvRecord | undefined;
}

/** A validated change to one key that has not been written yet. */
export interface PreparedPut {
  readonly prev: KvRecord | undefined;
  readonly record: KvRecord;
  /** The private lease to create with the key, or null. */
  readonly made: Lease | null;
}

/** Either a `kv.put` or a put step of a transaction. A put step has no conditions. */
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

/** Validates a put and builds its record. `earlier` is null outside a transaction. */
export function preparePut(
  state: ReplicatedState,
  put: Put,
  earlier: EarlierSteps | null,
): PreparedPut | Refusal {
  const { key, keepValue, keepLease } = put;
  const prev = earlier === null ? state.kv.get(key) : earlier.record(key);
  const value = keepValue === true ? (prev?.value ?? "") : put.value;
  const named = keepLease === true ? (prev?.lease ?? "") : existingLease(put.lease);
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

/** Validates an append and builds its record. `key` is the prefix followed by the next revision. */
export function prepareAppend(
  state: ReplicatedState,
  append: Append,
  key: string,
  earlier: EarlierSteps | null,
): PreparedPut | Refusal {
  const { prefix, value } = append;
  const named = existingLease(append.lease);
  const made =
    checkName(state, prefix) ??
    checkValue(state, value) ??
    checkGuard(state, append.heldBy) ??
    checkEnding(named, earlier) ??
    (named === "" ? null : checkLease(state, named)) ??
    // The order of these checks is part of the log entry format. In a transaction, the lease's key
    // limit is checked last instead of here.
    (named === "" || earlier !== null ? null : checkLeaseRoom(state, named, 1)) ??
    checkPlainKey(state, key, state.revision + 1, named) ??
    makeLease(state, append.lease, key, earlier);
  if (made !== null && "kind" in made) return made;
  const next = { key, value, lease: made?.id ?? named };
  const record = newRecord(state, next, made !== null, earlier?.size ?? 0, false);
  return { prev: undefined, record, made };
}

function checkEnding(lease: string, earlier: EarlierSteps | null): Refusal | null {
  if (lease === "" || earlier === null || !earlier.isEnding(lease)) return null;
  return refuse("LEASE_ENDED", { lease, reason: "deleted" });
}

/** Builds the key's private lease. Returns null if the write does not request a private lease. */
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

/**
 * Builds the new record of an existing key. If the key is a lock request, it keeps its lease.
 * Otherwise the key is attached to the given lease.
 */
function rewritten(
  state: ReplicatedState,
  prev: KvRecord,
  { value, lease }: Next,
  isDirectory: boolean,
): KvRecord {
  const changes: { value: string; lease?: string; tag?: string } = { value };
  if (prev.request === null) changes.lease = lease;
  // When a directory's lease ends, all keys below the directory are deleted. The permission to
  // delete those keys is checked only for a put that sets `isDirectory`, so any other put turns the
  // directory into a plain key. Before format 4, such a put left the tag unchanged.
  if (isDirectory || state.applying.format >= SINCE.putEndsDirectory)
    changes.tag = isDirectory ? directoryTag(state) : "";
  return prev.rewritten(state.revision + 1, changes);
}

/**
 * Builds the record of a new key. If the key's name has the form of a lock request and the key's
 * lease is not private, the key becomes a lock request.
 */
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

/**
 * Builds the lock request for a key that a plain put created. The request takes its owner and
 * labels from the key's lease.
 */
function plainRequest(
  state: ReplicatedState,
  queue: string,
  sub: number,
  lease: string,
): LockRequest {
  const shown = state.leases.get(lease);
  return new LockRequest({
    // If the queue exists, reuse its name string, so that the name is hashed and stored only once.
    name: state.lockQueues.get(queue)?.name ?? queue,
    sub,
    mode: "exclusive",
    owner: shown?.owner ?? "",
    labels: shown?.inheritedLabels ?? null,
    actor: "",
    ownsLease: false,
    entered: state.now,
    grantRevision: 0,
    grantedAt: NEVER,
    extra: PLAIN_KEY,
  });
}
