/**
 * The timers of all leases. Only the serving leader has them, in memory. They use clocks of their
 * own (paces.ts), so that a leader that was paused does not expire all leases when it resumes.
 * Proposes expiries; the log decides them.
 */
import { assert } from "../../base/assert.js";
import { DeadlineHeap } from "../../base/deadline-heap.js";
import type { Term } from "../../base/ids.js";
import type { LeaseView, ReadonlyState } from "../../state/index.js";
import type { ReplicaLimits } from "../limits.js";
import type { NodeTime } from "../time.js";
import { FASTEST, type Pace, PacedClocks, paceOf } from "./paces.js";

/**
 * How many lease timers a new leader creates in one tick; it takes some milliseconds. Creating half
 * a million at once would take longer than an election timeout.
 */
const BEGUN_PER_TICK = 4_000;
/** How often a postponed expiry is checked again. */
const POSTPONED_LOOK_MS = 1_000;

class LeaseTimer implements Heard {
  readonly ttlMs: number;
  readonly pace: Pace;
  /** Measured on the lease's own clock (`paces.ts`). */
  deadlineMs: number;
  /** Its expiry was proposed in this term, and the outcome is not known yet. */
  expiring = false;
  /** Keep-alives that arrived in time and wait for the confirmation of the leadership. */
  heard = 0;
  /** When the lease was last granted or renewed, on the fastest clock. */
  aliveAtMs: number;
  /**
   * False until this leader hears from the client. `aliveAtMs` is then the start of its service.
   */
  isAliveKnown: boolean;

  constructor(ttlMs: number, deadlineMs: number, aliveAtMs: number, isAliveKnown: boolean) {
    this.ttlMs = ttlMs;
    this.pace = paceOf(ttlMs);
    this.deadlineMs = deadlineMs;
    this.aliveAtMs = aliveAtMs;
    this.isAliveKnown = isAliveKnown;
  }
}

/** What the leader knows of a lease's client. */
export interface LastKeepAlive {
  readonly ttlMs: number;
  readonly remainingMs: number;
  /** How long the client has been silent. It is a lower bound if `isKnown` is false. */
  readonly silentMs: number;
  /** False if the leader is new and the client has not renewed the lease since the election. */
  readonly isKnown: boolean;
}

/**
 * Identifies one lifetime of a lease for which keep-alives have arrived. If the same id is granted
 * again, the new lease has its own counter.
 */
export interface Heard {
  heard: number;
}

/**
 * Proposes the expiry of these leases, in that term only; `done` is called once with the outcome.
 */
export type ProposeExpiry = (
  leases: readonly string[],
  term: Term,
  done: (fate: "applied" | "not-applied" | "unknown") => void,
) => void;

type Leases = Pick<ReadonlyState["leases"], "get" | "scan">;

export class LeaseClock {
  readonly #time: NodeTime;
  readonly #limits: ReplicaLimits;
  readonly #propose: ProposeExpiry;
  readonly #isPostponed: (lease: string) => boolean;
  readonly #timers = new Map<string, LeaseTimer>();
  /**
   * Ordered by the fastest clock, so a lease never comes up after its deadline. A lease that has a
   * slower clock, or was extended in the meantime, is reinserted when it comes up.
   */
  readonly #heap = new DeadlineHeap<string>();
  /** Not null while this node serves. */
  #term: Term | null = null;
  /** Leases from this id on may not have a timer yet. Null once all leases have a timer. */
  #unbegun: { readonly leases: Leases; from: string } | null = null;
  readonly #clocks = new PacedClocks();
  #lookedAtMs = 0;
  /** After a late tick, unread keep-alives may be waiting in the sockets. */
  #wasLate = false;
  #hasGivenWay = false;
  expiriesProposed = 0;

  /** `isPostponed` reports whether a lease must not expire yet. */
  constructor(
    time: NodeTime,
    limits: ReplicaLimits,
    propose: ProposeExpiry,
    isPostponed: (lease: string) => boolean,
  ) {
    this.#time = time;
    this.#limits = limits;
    this.#propose = propose;
    this.#isPostponed = isPostponed;
  }

  /** The time at the last tick. A pause of this node advances it by little more than a second. */
  get nowMs(): number {
    return this.#clocks.nowMs(FASTEST);
  }

  get size(): number {
    return this.#timers.size;
  }

  /** This node serves from now on: every lease gets its full TTL. */
  begin(term: Term, leases: Leases): void {
    this.end();
    this.#term = term;
    this.#lookedAtMs = this.#time.nowMs();
    this.#unbegun = { leases, from: "" };
    this.#beginMore();
  }

  #beginMore(): void {
    const unbegun = this.#unbegun;
    if (unbegun === null) return;
    let left = BEGUN_PER_TICK;
    this.#unbegun = null;
    unbegun.leases.scan(unbegun.from, null, (_id, lease) => {
      if (left === 0) {
        unbegun.from = lease.id;
        this.#unbegun = unbegun;
        return false;
      }
      left -= 1;
      if (!this.#timers.has(lease.id)) this.#begin(lease, this.nowMs, false);
      return true;
    });
  }

  /** Creates the timer if the initial pass over the leases has not reached it yet. */
  #timerOf(id: string): LeaseTimer | undefined {
    const timer = this.#timers.get(id);
    if (timer !== undefined || this.#unbegun === null) return timer;
    const lease = this.#unbegun.leases.get(id);
    if (lease === undefined) return undefined;
    this.#begin(lease, this.nowMs, false);
    return this.#timers.get(id);
  }

  end(): void {
    this.#term = null;
    this.#unbegun = null;
    this.#timers.clear();
    this.#heap.clear();
  }

  granted(lease: LeaseView): void {
    if (this.#term === null) return;
    this.#look();
    this.#begin(lease, this.nowMs, true);
  }

  /** Restarts the TTL after a waiting request was granted. This does not count as a keep-alive. */
  restarted(lease: LeaseView): void {
    if (this.#term === null) return;
    this.#look();
    const before = this.#timers.get(lease.id);
    this.#begin(lease, before?.aliveAtMs ?? this.nowMs, before?.isAliveKnown ?? false);
  }

  #begin({ id, ttlMs }: LeaseView, aliveAtMs: number, isAliveKnown: boolean): void {
    const deadlineMs = this.#clocks.nowMs(paceOf(ttlMs)) + ttlMs;
    this.#timers.set(id, new LeaseTimer(ttlMs, deadlineMs, aliveAtMs, isAliveKnown));
    this.#heap.set(id, this.nowMs + ttlMs);
  }

  ended(id: string): void {
    if (this.#timers.delete(id)) this.#heap.delete(id);
  }

  /**
   * Renews the lease. Returns its TTL, or undefined if it does not exist or its expiry is proposed.
   */
  extend(id: string): number | undefined {
    const timer = this.#timerOf(id);
    if (timer === undefined || timer.expiring) return undefined;
    this.#look();
    timer.deadlineMs = this.#clocks.nowMs(timer.pace) + timer.ttlMs;
    timer.aliveAtMs = this.nowMs;
    timer.isAliveKnown = true;
    return timer.ttlMs;
  }

  isExpiring(id: string): boolean {
    return this.#timers.get(id)?.expiring === true;
  }

  /** The remaining time; undefined if there is no such lease. */
  remainingMs(id: string): number | undefined {
    const timer = this.#timerOf(id);
    if (timer === undefined) return undefined;
    this.#look();
    return timer.expiring ? 0 : Math.max(0, this.#leftMs(timer));
  }

  /** Returns undefined if there is no such lease. */
  lastKeepAlive(id: string): LastKeepAlive | undefined {
    const timer = this.#timerOf(id);
    if (timer === undefined) return undefined;
    this.#look();
    return this.#lastKeepAliveOf(timer);
  }

  /**
   * Visits all leases that have a timer. They may change meanwhile, so the walk can be done in
   * several steps.
   */
  *lastKeepAlives(): Generator<readonly [id: string, sign: LastKeepAlive], void, undefined> {
    for (const [id, timer] of this.#timers) yield [id, this.#lastKeepAliveOf(timer)];
  }

  #lastKeepAliveOf(timer: LeaseTimer): LastKeepAlive {
    return {
      ttlMs: timer.ttlMs,
      remainingMs: timer.expiring ? 0 : Math.max(0, this.#leftMs(timer)),
      silentMs: Math.max(0, this.nowMs - timer.aliveAtMs),
      isKnown: timer.isAliveKnown,
    };
  }

  /** As of the last tick. */
  #leftMs(timer: LeaseTimer): number {
    return timer.deadlineMs - this.#clocks.nowMs(timer.pace);
  }

  /**
   * Keep-alives have arrived: these leases do not expire until `releaseExpiry` is called with the
   * result.
   */
  holdExpiry(ids: readonly string[]): readonly Heard[] {
    const heard: Heard[] = [];
    for (const id of ids) {
      const timer = this.#timerOf(id);
      if (timer === undefined) continue;
      timer.heard++;
      heard.push(timer);
    }
    return heard;
  }

  releaseExpiry(heard: readonly Heard[]): void {
    for (const one of heard) one.heard--;
  }

  /** Advances the time. True if a lease may be due: then call `expireDue` after handling input. */
  tick(): boolean {
    if (this.#term === null) return false;
    this.#look();
    this.#beginMore();
    return this.#heap.nextDeadline() <= this.nowMs;
  }

  /**
   * Proposes the expiry of all due leases, many in one command. After a late tick it returns false
   * and does nothing: call it again in the next event-loop iteration, which first reads the
   * keep-alives that are waiting in the sockets.
   */
  expireDue(): boolean {
    if (this.#term === null) return true;
    // Yield only once, since a busy leader may be late on every tick.
    this.#hasGivenWay = this.#wasLate && !this.#hasGivenWay;
    if (this.#hasGivenWay) return false;
    this.#wasLate = false;
    let due: string[] = [];
    const again: string[] = [];
    for (let id = this.#heap.popDue(this.nowMs); id !== undefined; ) {
      const timer = this.#timers.get(id);
      assert(timer !== undefined, "every deadline belongs to a lease");
      const leftMs = this.#leftMs(timer);
      if (leftMs > 0) this.#heap.set(id, this.nowMs + leftMs);
      else if (timer.heard > 0) again.push(id);
      else if (this.#isPostponed(id)) this.#heap.set(id, this.nowMs + POSTPONED_LOOK_MS);
      else {
        timer.expiring = true;
        due.push(id);
      }
      if (due.length === this.#limits.maxLeasesPerBatch) {
        this.#expire(due);
        due = [];
      }
      id = this.#heap.popDue(this.nowMs);
    }
    for (const id of again) this.#heap.set(id, this.nowMs + this.#limits.tickMs);
    if (due.length > 0) this.#expire(due);
    return true;
  }

  #expire(leases: readonly string[]): void {
    const term = this.#term;
    assert(term !== null, "only a serving leader proposes ends");
    this.expiriesProposed += leases.length;
    this.#propose(leases, term, fate => {
      if (this.#term !== term) return;
      for (const id of leases) this.#decided(id, fate);
    });
  }

  /**
   * A lease that expired has already been removed. If the lease still exists, for example because
   * the command had no room for it, the expiry is retried. The exception is an expiry that may
   * still be in the log, which takes effect while this term lasts. A lease whose TTL was restarted
   * in the meantime has a new deadline in the heap.
   */
  #decided(id: string, fate: "applied" | "not-applied" | "unknown"): void {
    const timer = this.#timers.get(id);
    if (timer === undefined || this.#heap.has(id) || fate === "unknown") return;
    timer.expiring = false;
    this.#heap.set(id, this.nowMs + Math.max(this.#leftMs(timer), this.#limits.tickMs));
  }

  #look(): void {
    const now = this.#time.nowMs();
    const gapMs = now - this.#lookedAtMs;
    this.#lookedAtMs = now;
    this.#clocks.pass(gapMs, this.#limits.maxLeaseGapMs);
    if (gapMs > this.#limits.maxLeaseGapMs) this.#wasLate = true;
  }
}
