/**
 * The changes that a plan will make, and a view of the keyspace that includes those changes.
 *
 * Each key changes at most once in a write, so (revision, key) identifies one change. To preserve
 * that rule, a put is cancelled if the same transaction later deletes the key. If the key existed
 * before the transaction, the plan then deletes the previous record. If the transaction deletes a
 * key and then puts it, the put's change replaces the previous record with a newly created record.
 */

import { overBudget } from "../../kernel/apply-context.js";
import { type Refusal, refuse } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import type { Steps } from "../../kernel/steps.js";
import { FREE_CHANGES, WORK } from "../../kernel/work.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { purposeOfRecord } from "../budget/room.js";
import { type Purpose, stricter } from "../budget/shares.js";
import { leaseCharge, recordCharge, recordGrowth } from "../budget/size.js";
import type { Lease } from "../lease/lease.js";
import { addLease } from "../lease/lease-commands.js";
import { arePlain, plainBytes } from "./bulk.js";
import { type Clearing, clearLater, maxAtOnce } from "./clearing.js";
import type { PutCause } from "./command-types.js";
import { type Cascade, endRecordInSteps } from "./ending.js";
import { KeyMap } from "./key-map.js";
import type { EarlierSteps, PreparedPut } from "./prepare-put.js";
import { KvRecord } from "./record.js";
import type { Removal } from "./removal.js";
import { removeRecord } from "./remove.js";
import type { Layer } from "./scan.js";
import { closeLease, putRecord, removeOne, removePlain } from "./write.js";

interface PlannedPut {
  readonly put: PreparedPut;
  readonly cause: PutCause | undefined;
}

/**
 * A planned deletion whose cascade is followed only when the plan is committed. Used only before
 * format 4.
 */
interface Whole {
  readonly whole: KvRecord;
}

/** The deletion of consecutive plain keys. */
interface Run {
  readonly run: readonly KvRecord[];
}

/** Fewer keys than this are deleted faster one by one. */
export const MIN_RUN = 16;

interface EndingLease {
  readonly lease: string;
}

/**
 * One change in a plan. A `KvRecord` stands for the removal of that record without a cascade. Null
 * marks a change that was cancelled.
 */
type PlannedChange = PlannedPut | KvRecord | Run | Whole | EndingLease | Clearing | null;

const DELETED: Removal = { cause: "deleted" };

const NONE: ReadonlyMap<string, Lease> = new Map();

/** An index of the puts in a plan. */
class PlannedPuts {
  /** The position of each key's put among the changes. */
  readonly at = new Map<string, number>();
  /** The keys that the plan's puts attach to each lease. */
  readonly onLease = new Map<string, string[]>();

  add({ prev, record: { key, lease } }: PreparedPut, at: number): void {
    this.at.set(key, at);
    if (lease === "" || lease === prev?.lease) return;
    const keys = this.onLease.get(lease);
    if (keys === undefined) this.onLease.set(lease, [key]);
    else keys.push(key);
  }
}

export class PlannedChanges implements Cascade, EarlierSteps {
  readonly state: ReplicatedState;
  /** The overlay that steps see on top of the live keys. A null value marks a deleted key. */
  readonly layer: Layer = new KeyMap();
  readonly format: number;
  readonly revision: number;
  readonly limit: number;
  cascadeSize = 0;
  /** The number of bytes by which the state will grow. */
  growth = 0;
  /** The purpose that has the least room among the puts that add to the state. */
  purpose: Purpose = "cleanup";
  readonly #isOld: boolean;
  /** How many keys the plan may change. */
  readonly #maxKeys: number;
  /** The work that changes no further key. See `Cascade.charge`. */
  #charged = 0;
  /** The live keys with the overlay applied. The map is null until a directory needs it. */
  #merged: KeyMap<KvRecord> | null = null;
  readonly #changes: PlannedChange[] = [];
  /** Each key of a run has a position, because later lock requests are ordered by theirs. */
  #extraPositions = 0;
  /**
   * The index of the plan's puts. The index is created by the first deletion, so a plan without
   * deletions does not pay for it.
   */
  #puts: PlannedPuts | null = null;
  /** The keys that were deleted and then put. Their planned removals are not committed. */
  #recreated: Set<string> | null = null;
  #ending: Set<string> | null = null;
  /** The number of keys that each lease will gain. */
  readonly #leaseGrowth = new Map<string, number>();
  #leasesMade: Map<string, Lease> | null = null;
  /** Set if the changes cannot be made in one write. */
  #refusal: Refusal | null = null;

  constructor(state: ReplicatedState) {
    this.state = state;
    this.revision = state.revision + 1;
    const { applying, limits } = state;
    this.format = applying.format;
    this.#isOld = applying.format < SINCE.plannedCascade;
    // If the entry's work budget is used up, a command with more than `FREE_CHANGES` changes will
    // be rejected. Stop planning at that number, so that no more work is wasted.
    const affordable = applying.allowsOnlyFreeWork ? FREE_CHANGES : Number.POSITIVE_INFINITY;
    this.#maxKeys = Math.min(limits.maxKeysPerCommand, affordable);
    this.limit = Math.min(maxAtOnce(limits), affordable + 1);
  }

  /** The number of changes, which is also the position of the next change. */
  get size(): number {
    return this.#changes.length + this.#extraPositions;
  }

  get writes(): boolean {
    return this.#changes.some(change => change !== null);
  }

  get leasesMade(): ReadonlyMap<string, Lease> {
    return this.#leasesMade ?? NONE;
  }

  /** The work that is needed to plan and commit the changes. */
  get work(): number {
    return (this.layer.size + this.#charged) * WORK.change;
  }

  /** Whether the plan may change this many additional keys. */
  hasRoom(keys: number): boolean {
    return this.layer.size + keys <= this.#maxKeys;
  }

  /** Returns the refusal for a plan that would change too many keys. */
  tooManyKeys(): Refusal {
    const limit = this.state.limits.maxKeysPerCommand;
    return this.#maxKeys < limit ? overBudget() : refuse("TOO_MANY_KEYS", { limit });
  }

  isEnding(lease: string): boolean {
    return this.#ending?.has(lease) === true;
  }

  /** Returns the number of keys that the lease will gain. */
  joining(lease: string): number {
    return this.#leaseGrowth.get(lease) ?? 0;
  }

  put(put: PreparedPut, cause: PutCause | undefined): void {
    const { prev, record, made } = put;
    const { key, lease } = record;
    const before = prev?.lease ?? "";
    if (lease !== before) {
      this.#grow(before, -1);
      this.#grow(lease, 1);
    }
    if (made !== null) {
      this.#leasesMade ??= new Map();
      this.#leasesMade.set(lease, made);
      this.growth += leaseCharge(this.state, made);
    }
    if (this.layer.has(key)) {
      this.#recreated ??= new Set();
      this.#recreated.add(key);
      this.#charged++;
    }
    this.#puts?.add(put, this.#changes.length);
    this.#changes.push({ put, cause });
    this.layer.set(key, record);
    this.#merged?.set(key, record);
    const growth = recordGrowth(this.state, prev, record);
    this.growth += growth;
    if (growth > 0 || made !== null) this.purpose = stricter(this.purpose, purposeOfRecord(record));
  }

  /**
   * Plans the deletion of a record, including its cascade. The record must be visible in the plan's
   * view of the keyspace.
   */
  *delete(record: KvRecord): Steps<Refusal | null> {
    if (this.#isOld) this.#changes.push({ whole: record });
    yield* endRecordInSteps(this, record, DELETED);
    return this.#refusal;
  }

  /**
   * Plans the deletion of consecutive plain keys that no earlier step has touched. They have no
   * cascade, and are removed from the map at once. `records` must be in key order. If they are not
   * such keys, the method plans nothing and returns false.
   */
  deleteRun(records: readonly KvRecord[]): boolean {
    if (this.#isOld || records.length < MIN_RUN || !this.hasRoom(records.length)) return false;
    const from = (records[0] as KvRecord).key;
    const to = `${records.at(-1)?.key}\0`;
    if (this.layer.count(from, to) > 0 || this.state.kv.count(from, to) !== records.length)
      return false;
    if (!arePlain(records)) return false;
    this.growth -= plainBytes(records);
    const keys = new Array<string>(records.length);
    for (let at = 0; at < records.length; at++) {
      const { key, lease } = records[at] as KvRecord;
      keys[at] = key;
      if (lease !== "") this.#grow(lease, -1);
    }
    this.layer.insertRun(keys, null);
    this.#merged?.deleteRange(from, to);
    this.cascadeSize += records.length;
    this.#changes.push({ run: records });
    this.#extraPositions += records.length - 1;
    return true;
  }

  /** Applies the changes as one write. */
  *commit(): Steps {
    const { state } = this;
    state.beginWrite();
    for (const lease of this.leasesMade.values()) addLease(state, lease);
    for (const change of this.#changes) {
      if (change === null) continue;
      if (change instanceof KvRecord) this.#commitRemoval(change);
      else if ("put" in change) this.#commitPut(change);
      else if ("run" in change) yield* this.#commitRun(change);
      else if ("whole" in change) this.#commitWhole(change);
      else if ("lease" in change) closeLease(state, change.lease, DELETED);
      else clearLater(state, change);
      // A transaction has few puts, so a write without deletions needs only one slice.
      if (this.cascadeSize > 0) yield;
    }
  }

  #commitPut({ put: { prev, record }, cause }: PlannedPut): void {
    const live = this.state.kv.get(record.key);
    // Before format 4, a directory's cascade may already have deleted the key.
    if (live === prev || this.#isRecreated(record)) putRecord(this.state, live, record, cause);
  }

  #commitRemoval(record: KvRecord): void {
    if (!this.#isRecreated(record)) removeOne(this.state, record, DELETED);
  }

  /** Removes the parts of the run between its recreated keys. */
  *#commitRun({ run }: Run): Steps {
    let from = 0;
    if (this.#recreated !== null)
      for (const [at, record] of run.entries()) {
        if (!this.#isRecreated(record)) continue;
        yield* removePlain(this.state, run.slice(from, at));
        from = at + 1;
      }
    yield* removePlain(this.state, from === 0 ? run : run.slice(from));
  }

  #isRecreated({ key }: KvRecord): boolean {
    return this.#recreated?.has(key) === true;
  }

  #commitWhole({ whole }: Whole): void {
    if (this.state.kv.get(whole.key) === whole) removeRecord(this.state, whole, DELETED);
  }

  // The implementation of `Cascade`.

  record(key: string): KvRecord | undefined {
    const planned = this.layer.get(key);
    return planned === undefined ? this.state.kv.get(key) : (planned ?? undefined);
  }

  keysOn(lease: string): readonly string[] {
    const joined = this.#putsSoFar().onLease.get(lease) ?? [];
    if (this.#isOld && joined.length > 0) this.#refusal ??= twice(lease);
    // The plan would change every key on the lease. If the lease has too many keys, reject the plan
    // now, before sorting the keys.
    if (this.format >= SINCE.rejectedWork && this.state.leaseKeys.count(lease) > this.#maxKeys) {
      this.#refusal ??= this.tooManyKeys();
      return [];
    }
    const live = this.state.leaseKeys.sorted(lease);
    const all = joined.length === 0 ? live : [...new Set([...live, ...joined])].sort();
    const found: string[] = [];
    for (const key of all) {
      if (this.record(key)?.lease !== lease) continue;
      // Check the limit during the loop, because a rejected write must not cost more than an
      // accepted write.
      if (!this.hasRoom(found.length + 1)) {
        this.#refusal ??= this.tooManyKeys();
        return [];
      }
      found.push(key);
    }
    return found;
  }

  keysFor(): KeyMap<KvRecord> | null {
    // Before format 4, plans did not include the keys below directories.
    if (this.#isOld) return null;
    if (this.#merged !== null) return this.#merged;
    const merged = this.state.kv.clone();
    this.layer.scan("", null, (key, record) => {
      if (record === null) merged.delete(key);
      else merged.set(key, record);
      return true;
    });
    this.#merged = merged;
    return merged;
  }

  charge(keys: number): void {
    this.cascadeSize += keys;
    this.#charged += keys;
  }

  remove(record: KvRecord): void {
    const { key, lease } = record;
    const at = this.#putsSoFar().at.get(key);
    if (at !== undefined) this.#takeBack(at, key);
    else if (!this.#isOld) this.#changes.push(record);
    this.cascadeSize++;
    this.layer.set(key, null);
    this.#merged?.delete(key);
    this.growth -= recordCharge(this.state, record);
    this.#grow(lease, -1);
  }

  /** A deletion never starts a lock delay; only the expiry of a lease does. */
  delay(record: KvRecord): void {
    this.remove(record);
  }

  endLease(lease: string): void {
    this.#ending ??= new Set();
    this.#ending.add(lease);
    if (!this.#isOld) this.#changes.push({ lease });
  }

  clearLater(rest: Clearing): void {
    this.#changes.push(rest);
  }

  /** Cancels this plan's earlier put of the key, and deletes the previous record instead. */
  #takeBack(at: number, key: string): void {
    if (this.#isOld) {
      this.#refusal ??= twice(key);
      return;
    }
    const { put } = this.#changes[at] as PlannedPut;
    this.#puts?.at.delete(key);
    this.#recreated?.delete(key);
    this.#changes[at] = null;
    if (put.prev !== undefined) this.#changes.push(put.prev);
    const made = this.#leasesMade?.get(put.record.lease);
    if (made?.belongsTo !== key) return;
    this.#leasesMade?.delete(made.id);
    this.growth -= leaseCharge(this.state, made);
  }

  #putsSoFar(): PlannedPuts {
    if (this.#puts === null) {
      this.#puts = new PlannedPuts();
      for (const [at, change] of this.#changes.entries())
        if (change !== null && "put" in change) this.#puts.add(change.put, at);
    }
    return this.#puts;
  }

  #grow(lease: string, by: number): void {
    if (lease !== "") this.#leaseGrowth.set(lease, (this.#leaseGrowth.get(lease) ?? 0) + by);
  }
}

export function twice(key: string): Refusal {
  return refuse("INVALID_PARAMETER", { parameter: "txn", key });
}
