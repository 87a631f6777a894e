/**
 * Plans a write of several keys in full before anything is modified. Each step sees the effects of
 * earlier steps through an overlay, and a rejected step changes nothing.
 */

import type { KeySpan } from "../../kernel/command/command.js";
import { type Refusal, refuse } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import type { Steps } from "../../kernel/steps.js";
import { WORK } from "../../kernel/work.js";
import type { ReplicatedState } from "../../machine/replicated-state.js";
import { checkRoom } from "../budget/room.js";
import { type Purpose, stricter } from "../budget/shares.js";
import { arePlain } from "./bulk.js";
import { checkLeaseRoom, checkPrevRecordsFit, invalidBecause } from "./check.js";
import type { PutCause, PutStep, RangeQuery, TxnStep } from "./command-types.js";
import type {
  AppendResult,
  DeleteResult,
  PutResult,
  RangeResult,
  RecordView,
} from "./declarations.js";
import { MIN_RUN, PlannedChanges, twice } from "./planned-changes.js";
import { type PreparedPut, prepareAppend, preparePut } from "./prepare-put.js";
import { putResult } from "./put.js";
import { MAX_EXAMINED, rangeOver } from "./range.js";
import { type KvRecord, viewOf } from "./record.js";
import { type Bounds, boundsOf, scan } from "./scan.js";

type AppendStep = Extract<TxnStep, { readonly op: "append" }>;

/** A longer run of plain keys is planned in several steps. */
const MAX_RUN = 512;

/** Whether a deletion keeps the record. */
export const isSkipped = (state: ReplicatedState, record: KvRecord, skipsLocks: boolean): boolean =>
  record.request !== null && (skipsLocks || state.hooks.isOutside(state, record));

export class Plan {
  readonly #state: ReplicatedState;
  readonly #changes: PlannedChanges;
  readonly #queuesEntered = new Set<string>();
  /** How many records the delete steps have found. */
  #scanned = 0;

  constructor(state: ReplicatedState) {
    this.#state = state;
    this.#changes = new PlannedChanges(state);
  }

  /** True if committing would change a key. */
  get writes(): boolean {
    return this.#changes.writes;
  }

  /** The work that is needed to commit the plan. */
  get work(): number {
    return this.#changes.work;
  }

  /** Counts the work that was spent on planning a rejected command, and returns the refusal. */
  abandon(refusal: Refusal): Refusal {
    this.#state.applying.waste(Math.max(this.work, this.#scanned * WORK.record));
    return refusal;
  }

  put(step: PutStep): PutResult | Refusal {
    const { key } = step;
    const planned = this.#changes.layer.get(key);
    const isDeleted = planned === null && this.#changes.format >= SINCE.putAfterDelete;
    if (planned !== undefined && !isDeleted) return twice(key);
    const put = preparePut(this.#state, step, this.#changes);
    if ("kind" in put) return put;
    // Waiters and observers learn from a key's creation and deletion that a request began or ended,
    // and the single change of a replaced key would show neither.
    const replaced = isDeleted ? this.#state.kv.get(key) : undefined;
    if (replaced !== undefined && (replaced.request !== null || put.record.request !== null))
      return invalidBecause(
        "txn",
        `${key} is the key of a lock request, which cannot be deleted and put in one transaction`,
      );
    return this.#add(put, step.cause) ?? putResult(put, step.prev === true);
  }

  append(step: AppendStep): AppendResult | Refusal {
    const { revision } = this.#changes;
    const key = this.#state.keys.of(step.prefix, revision);
    if (this.#changes.layer.has(key)) return twice(key);
    const put = prepareAppend(this.#state, step, key, this.#changes);
    if ("kind" in put) return put;
    return this.#add(put) ?? { kind: "append", key, revision };
  }

  *delete(span: KeySpan, wantPrev: boolean, skipsLocks = false): Steps<DeleteResult | Refusal> {
    const { found, locksSkipped } = this.#find(boundsOf(span), skipsLocks);
    this.#scanned += found.length;
    this.#state.applying.waste(locksSkipped * WORK.record);
    if (!this.#changes.hasRoom(found.length)) return this.#changes.tooManyKeys();
    if (locksSkipped > MAX_EXAMINED) return refuse("TOO_MANY_KEYS", { limit: MAX_EXAMINED });
    const tooLarge = wantPrev ? checkPrevRecordsFit(this.#state, found) : null;
    if (tooLarge !== null) return tooLarge;
    const refused = yield* this.#deleteAll(found);
    if (refused !== null) return refused;
    const result: DeleteResult = {
      kind: "delete",
      deleted: found.length,
      revision: this.#changes.revision,
      ...(locksSkipped === 0 ? {} : { locksSkipped }),
    };
    if (!wantPrev) return result;
    const prev: RecordView[] = found.map(record => viewOf(record));
    return { ...result, prev };
  }

  /** Finds the records to delete. Stops once there are too many, or too many locks to skip. */
  #find(bounds: Bounds, skipsLocks: boolean): { found: KvRecord[]; locksSkipped: number } {
    const state = this.#state;
    const { kv } = state;
    const { from, to } = bounds;
    const count = kv.count(from, to);
    const isUntouched = count >= MIN_RUN && this.#changes.layer.count(from, to) === 0;
    if (isUntouched && this.#changes.hasRoom(count)) {
      const all = kv.values(from, to);
      const found = arePlain(all) ? all : all.filter(one => !isSkipped(state, one, skipsLocks));
      if (count - found.length <= MAX_EXAMINED)
        return { found, locksSkipped: count - found.length };
    }
    const found: KvRecord[] = [];
    let locksSkipped = 0;
    scan(kv, this.#changes.layer, bounds, false, record => {
      if (isSkipped(state, record, skipsLocks)) return ++locksSkipped <= MAX_EXAMINED;
      found.push(record);
      return this.#changes.hasRoom(found.length);
    });
    return { found, locksSkipped };
  }

  /** Halves the records until they form runs, so that a few locks do not slow down the rest. */
  *#deleteAll(found: readonly KvRecord[]): Steps<Refusal | null> {
    if (found.length <= MAX_RUN && this.#changes.deleteRun(found)) {
      yield;
      return null;
    }
    if (found.length < 2 * MIN_RUN) return yield* this.#deleteEach(found);
    const half = found.length >>> 1;
    const refused = yield* this.#deleteAll(found.slice(0, half));
    return refused ?? (yield* this.#deleteAll(found.slice(half)));
  }

  *#deleteEach(found: readonly KvRecord[]): Steps<Refusal | null> {
    for (const record of found) {
      yield;
      // The record may have been deleted in the cascade of an earlier record.
      if (this.#changes.record(record.key) !== record) continue;
      const refused =
        this.#state.hooks.checkEnding(this.#state, record) ?? (yield* this.#changes.delete(record));
      if (refused !== null) return refused;
      if (!this.#changes.hasRoom(0)) return this.#changes.tooManyKeys();
    }
    return null;
  }

  range(query: RangeQuery): RangeResult {
    return rangeOver(this.#state, this.#changes.layer, query, this.#changes.revision);
  }

  /** Returns how many of the plan's changed keys a step would visit when it scans this span. */
  plannedWithin(span: KeySpan): number {
    const { from, to } = boundsOf(span);
    return this.#changes.layer.count(from, to);
  }

  /**
   * Checks that the state has room for the whole write. The write can be too large even if each
   * step fits on its own. `others` is what the command adds apart from its keys.
   */
  check(others: { readonly growth: number; readonly purpose: Purpose } | null): Refusal | null {
    const { growth, purpose } = this.#changes;
    if (others === null) return checkRoom(this.#state, purpose, growth);
    return checkRoom(this.#state, stricter(purpose, others.purpose), growth + others.growth);
  }

  /**
   * Commits the plan as one write. Call this method only if `check` returned null and `writes` is
   * true.
   */
  commit(): Steps {
    return this.#changes.commit();
  }

  #add(put: PreparedPut, cause?: PutCause): Refusal | null {
    const changes = this.#changes;
    if (!changes.hasRoom(1)) return changes.tooManyKeys();
    const { prev, record } = put;
    const { lease, request } = record;
    if (lease !== "" && lease !== prev?.lease) {
      const full = checkLeaseRoom(this.#state, lease, changes.joining(lease) + 1);
      if (full !== null) return full;
    }
    if (prev === undefined && request !== null) {
      const { name } = request;
      if (this.#queuesEntered.has(name)) return refuse("ONE_ENTRY_PER_LINE", { name });
      this.#queuesEntered.add(name);
    }
    changes.put(put, cause);
    return null;
  }
}
