/**
 * The timers of all leases. The timers exist only in the memory of the serving leader. They use
 * clocks that count little of a long pause (ttl-classes.ts), so that a leader that was paused does
 * not expire all leases when it resumes. This file only proposes expiries. An expiry takes effect
 * through the log.
 */
import { assert } from "../../../base/assert.js";
import { DeadlineHeap } from "../../../base/deadline-heap.js";
import type { Term } from "../../../base/ids.js";
import { ShardedMap } from "../../../base/sharded-map.js";
import type { LeaseView, ReadonlyState } from "../../../state/index.js";
import type { NodeTime } from "../../kernel/clock/time.js";
import type { ReplicaLimits } from "../../kernel/limits.js";
import { ClassClocks, FASTEST, type TtlClass, ttlClassOf } from "./ttl-classes.js";

/**
 * The number of lease timers that a new leader creates per tick, which takes a few milliseconds.
 * Creating half a million timers at once would take longer than an election timeout.
 */
const TIMERS_PER_TICK = 4_000;
/** The number of due timers that are examined per iteration, which takes a few milliseconds. */
const EXAMINED_PER_TURN = 2_500;
/** How often a postponed expiry is checked again. */
const POSTPONED_CHECK_MS = 1_000;
/**
 * While an entry is half applied, clients can send keep-alives but cannot reconnect, and nodes do
 * not renew the leases of their waiters. Only this much of that time counts against the TTLs.
 */
const COUNTED_IN_SLICES_MS = 200;

class LeaseTimer implements ExpiryHold {
  ttlMs: number;
  ttlClass: TtlClass;
  isLengthened: boolean;
  /** Measured on the lease's own clock (`ttl-classes.ts`). */
  deadlineMs: number;
  /** True if the lease's expiry was proposed in this term and the outcome is not known yet. */
  expiring = false;
  /**
   * The number of keep-alives that arrived in time and are waiting for leadership to be confirmed.
   */
  pendingKeepAlives = 0;
  /** When the lease was last granted or renewed, on the fastest clock. */
  aliveAtMs: number;
  /**
   * False until this leader hears from the client. While this field is false, `aliveAtMs` is the
   * time at which this leader began to serve.
   */
  isAliveKnown: boolean;
  wasRenewed = false;
  /** The log index of the postponed grant for which the timer has been restarted. */
  grantIndex = 0;

  constructor(lease: LeaseView, deadlineMs: number, aliveAtMs: number, isAliveKnown: boolean) {
    this.ttlMs = lease.ttlMs;
    this.ttlClass = ttlClassOf(lease.ttlMs);
    this.isLengthened = lease.isLengthened === true;
    this.deadlineMs = deadlineMs;
    this.aliveAtMs = aliveAtMs;
    this.isAliveKnown = isAliveKnown;
  }
}

/** What the leader knows about the last keep-alive of a lease. */
export interface LastKeepAlive {
  readonly ttlMs: number;
  readonly remainingMs: number;
  /** How long the client has been silent. The value is a lower bound if `isKnown` is false. */
  readonly silentMs: number;
  /** False if the lease is lengthened, or was not renewed since this leader's election. */
  readonly isKnown: boolean;
}

/**
 * Counts the pending keep-alives of one lease. If the lease ends and its id is granted again, the
 * new lease gets a separate counter.
 */
export interface ExpiryHold {
  pendingKeepAlives: number;
}

/**
 * Proposes the expiry of these leases, valid only in the given term. Calls `done` once with the
 * outcome.
 */
export type ProposeExpiry = (
  leases: readonly string[],
  term: Term,
  done: (outcome: "applied" | "not-applied" | "unknown") => void,
) => void;

type Leases = Pick<ReadonlyState["leases"], "get" | "scan">;

export class LeaseClock {
  readonly #time: NodeTime;
  readonly #limits: ReplicaLimits;
  readonly #propose: ProposeExpiry;
  readonly #isPostponed: (lease: string) => boolean;
  readonly #timers = new ShardedMap<LeaseTimer>();
  /**
   * The deadlines in the heap are on the fastest clock, so a lease is never checked later than its
   * real deadline. A lease can be checked too early if it uses a slower clock or has been extended.
   * Such a lease is reinserted into the heap.
   */
  readonly #heap = new DeadlineHeap<string>(new ShardedMap());
  /** The term in which this node is the serving leader, or null if it is not serving. */
  #term: Term | null = null;
  /** Leases from this id on may not have a timer yet. Null once all leases have a timer. */
  #withoutTimer: { readonly leases: Leases; from: string } | null = null;
  readonly #clocks = new ClassClocks();
  #advancedAtMs = 0;
  /** After a late tick, unread keep-alives may be waiting in the sockets. */
  #wasLate = false;
  #hasGivenWay = false;
  /** The monotonic time after which the clocks stand still. */
  #stopsAtMs = Number.POSITIVE_INFINITY;
  expiriesProposed = 0;
  /**
   * Returns the log index of a grant for which the lease's timer may not have been restarted yet,
   * or 0. No timer may be used without this check, which `#timerOf` performs.
   */
  postponedGrantIndex: (id: string) => number = () => 0;

  /** `isPostponed` returns true for a lease that must not expire yet. */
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

  /**
   * The lease clock's time at the last tick. Even a long pause of this node advances the time by
   * little more than a second.
   */
  get nowMs(): number {
    return this.#clocks.nowMs(FASTEST);
  }

  /** True on a serving leader that has finished its initial pass over the leases. */
  get hasAllTimers(): boolean {
    return this.#term !== null && this.#withoutTimer === null;
  }

  get size(): number {
    return this.#timers.size;
  }

  /** Called when this node begins to serve as leader. Every lease restarts with its full TTL. */
  begin(term: Term, leases: Leases): void {
    this.end();
    this.#term = term;
    this.#advancedAtMs = this.#time.nowMs();
    this.#withoutTimer = { leases, from: "" };
    this.#createMoreTimers();
  }

  #createMoreTimers(): void {
    const withoutTimer = this.#withoutTimer;
    if (withoutTimer === null) return;
    let left = TIMERS_PER_TICK;
    this.#withoutTimer = null;
    withoutTimer.leases.scan(withoutTimer.from, null, (_id, lease) => {
      if (left === 0) {
        withoutTimer.from = lease.id;
        this.#withoutTimer = withoutTimer;
        return false;
      }
      left -= 1;
      if (!this.#timers.has(lease.id)) this.#createTimer(lease, this.nowMs, false);
      return true;
    });
  }

  /**
   * Returns the lease's timer, and creates the timer if the initial pass over the leases has not
   * reached this lease yet.
   */
  #timerOf(id: string): LeaseTimer | undefined {
    const timer = this.#timers.get(id);
    if (timer !== undefined) return this.#current(id, timer);
    if (this.#withoutTimer === null) return undefined;
    const lease = this.#withoutTimer.leases.get(id);
    if (lease === undefined) return undefined;
    this.#createTimer(lease, this.nowMs, false);
    return this.#timers.get(id);
  }

  #current(id: string, timer: LeaseTimer): LeaseTimer {
    const index = this.postponedGrantIndex(id);
    if (index <= timer.grantIndex) return timer;
    timer.grantIndex = index;
    this.#restart(id, timer);
    return timer;
  }

  /** Restarts the TTL for a postponed grant, unless an earlier use of the timer has done so. */
  catchUp(id: string): void {
    this.#timerOf(id);
  }

  end(): void {
    this.#term = null;
    this.#withoutTimer = null;
    this.#timers.clear();
    this.#heap.clear();
  }

  granted(lease: LeaseView): void {
    if (this.#term === null) return;
    this.#advanceClocks();
    this.#createTimer(lease, this.nowMs, true);
  }

  /**
   * Restarts the TTL after a waiting request was granted. The restart does not count as a
   * keep-alive.
   */
  restarted(lease: LeaseView): void {
    if (this.#term === null) return;
    const timer = this.#timers.get(lease.id);
    if (timer !== undefined) this.#restart(lease.id, timer);
    else {
      this.#advanceClocks();
      this.#createTimer(lease, this.nowMs, false);
    }
  }

  /** Starts the longer TTL. The timer is kept, because pending keep-alives refer to it. */
  lengthened(lease: LeaseView): void {
    const timer = this.#timers.get(lease.id);
    if (timer !== undefined) {
      timer.ttlMs = lease.ttlMs;
      timer.ttlClass = ttlClassOf(lease.ttlMs);
      timer.isLengthened = true;
    }
    this.restarted(lease);
  }

  #restart(id: string, timer: LeaseTimer): void {
    this.#advanceClocks();
    timer.deadlineMs = this.#clocks.nowMs(timer.ttlClass) + timer.ttlMs;
    // As after a keep-alive, the heap keeps the earlier deadline. A proposed expiry has removed the
    // lease from the heap, and the restart makes that expiry ineffective.
    if (timer.expiring) this.#heap.set(id, this.nowMs + timer.ttlMs);
    timer.expiring = false;
  }

  #createTimer(lease: LeaseView, aliveAtMs: number, isAliveKnown: boolean): void {
    const { id, ttlMs } = lease;
    const deadlineMs = this.#clocks.nowMs(ttlClassOf(ttlMs)) + ttlMs;
    this.#timers.set(id, new LeaseTimer(lease, deadlineMs, aliveAtMs, isAliveKnown));
    this.#heap.set(id, this.nowMs + ttlMs);
  }

  ended(id: string): void {
    if (this.#timers.delete(id)) this.#heap.delete(id);
  }

  /**
   * Renews the lease and returns its TTL. Returns undefined if the lease does not exist or its
   * expiry has been proposed.
   */
  extend(id: string): number | undefined {
    const timer = this.#timerOf(id);
    if (timer === undefined || timer.expiring) return undefined;
    this.#advanceClocks();
    timer.deadlineMs = this.#clocks.nowMs(timer.ttlClass) + timer.ttlMs;
    timer.aliveAtMs = this.nowMs;
    timer.isAliveKnown = true;
    timer.wasRenewed = true;
    return timer.ttlMs;
  }

  /** Whether this leader has received a keep-alive for the lease. */
  wasRenewed(id: string): boolean {
    return this.#timerOf(id)?.wasRenewed === true;
  }

  /** Whether this leader has neither granted nor renewed the lease. */
  isUnproven(id: string): boolean {
    return this.#timerOf(id)?.isAliveKnown === false;
  }

  isExpiring(id: string): boolean {
    return this.#timers.has(id) && this.#timerOf(id)?.expiring === true;
  }

  /** Returns the remaining time of the lease, or undefined if there is no such lease. */
  remainingMs(id: string): number | undefined {
    const timer = this.#timerOf(id);
    if (timer === undefined) return undefined;
    this.#advanceClocks();
    return timer.expiring ? 0 : Math.max(0, this.#leftMs(timer));
  }

  /** Returns undefined if there is no such lease. */
  lastKeepAlive(id: string): LastKeepAlive | undefined {
    const timer = this.#timerOf(id);
    if (timer === undefined) return undefined;
    this.#advanceClocks();
    return this.#lastKeepAliveOf(timer);
  }

  /**
   * Visits all leases that have a timer. Leases are allowed to change during the iteration, so the
   * caller can spread the iteration over several steps.
   */
  *lastKeepAlives(): Generator<
    readonly [id: string, lastKeepAlive: LastKeepAlive],
    void,
    undefined
  > {
    for (const [id, timer] of this.#timers)
      yield [id, this.#lastKeepAliveOf(this.#current(id, timer))];
  }

  /** A lease is lengthened so that it needs no keep-alives, so its silence suggests no crash. */
  #lastKeepAliveOf(timer: LeaseTimer): LastKeepAlive {
    return {
      ttlMs: timer.ttlMs,
      remainingMs: timer.expiring ? 0 : Math.max(0, this.#leftMs(timer)),
      silentMs: timer.isLengthened ? 0 : Math.max(0, this.nowMs - timer.aliveAtMs),
      isKnown: timer.isAliveKnown && !timer.isLengthened,
    };
  }

  /** Returns the remaining time of the lease as of the last tick. */
  #leftMs(timer: LeaseTimer): number {
    return timer.deadlineMs - this.#clocks.nowMs(timer.ttlClass);
  }

  /**
   * Called when keep-alives arrive. Prevents these leases from expiring until the return value is
   * passed to `releaseExpiry`.
   */
  holdExpiry(ids: readonly string[]): readonly ExpiryHold[] {
    const holds: ExpiryHold[] = [];
    for (const id of ids) {
      const timer = this.#timerOf(id);
      if (timer === undefined) continue;
      timer.pendingKeepAlives++;
      holds.push(timer);
    }
    return holds;
  }

  releaseExpiry(holds: readonly ExpiryHold[]): void {
    for (const one of holds) {
      assert(one.pendingKeepAlives > 0, "a hold on an expiry is released once");
      one.pendingKeepAlives--;
    }
  }

  /** The earliest monotonic time at which `tick` has work to do. */
  get nextDueMs(): number {
    if (this.#withoutTimer !== null) return 0;
    return this.#advancedAtMs + this.#heap.nextDeadline() - this.nowMs;
  }

  /**
   * Advances the time. Returns true if a lease may be due, in which case the caller must handle
   * pending input and then call `expireDue`.
   */
  tick(): boolean {
    if (this.#term === null) return false;
    this.#advanceClocks();
    this.#createMoreTimers();
    return this.#heap.nextDeadline() <= this.nowMs;
  }

  /**
   * Proposes the expiry of due leases, with many leases per command. Returns false if due leases
   * remain, which happens if there are thousands, and after a late tick. The caller must then call
   * again in the next event-loop iteration, after the keep-alives that are waiting in the sockets
   * have been read.
   */
  expireDue(): boolean {
    if (this.#term === null) return true;
    // Skip at most one call in a row. A busy leader may be late on every tick, and would otherwise
    // never expire a lease.
    this.#hasGivenWay = this.#wasLate && !this.#hasGivenWay;
    if (this.#hasGivenWay) return false;
    this.#wasLate = false;
    let due: string[] = [];
    const again: string[] = [];
    for (let left = EXAMINED_PER_TURN; left > 0; left--) {
      const id = this.#heap.popDue(this.nowMs);
      if (id === undefined) break;
      const timer = this.#timerOf(id);
      assert(timer !== undefined, "every deadline belongs to a lease");
      const leftMs = this.#leftMs(timer);
      if (leftMs > 0) this.#heap.set(id, this.nowMs + leftMs);
      else if (timer.pendingKeepAlives > 0) again.push(id);
      else if (this.#isPostponed(id)) this.#heap.set(id, this.nowMs + POSTPONED_CHECK_MS);
      else {
        timer.expiring = true;
        due.push(id);
      }
      if (due.length === this.#limits.maxLeasesPerBatch) {
        this.#expire(due);
        due = [];
      }
    }
    for (const id of again) this.#heap.set(id, this.nowMs + this.#limits.tickMs);
    if (due.length > 0) this.#expire(due);
    return this.#heap.nextDeadline() > this.nowMs;
  }

  #expire(leases: readonly string[]): void {
    const term = this.#term;
    assert(term !== null, "only a serving leader proposes ends");
    this.expiriesProposed += leases.length;
    this.#propose(leases, term, outcome => {
      if (this.#term !== term) return;
      for (const id of leases) this.#decided(id, outcome);
    });
  }

  /**
   * Handles the outcome of a proposed expiry. If the lease expired, its timer has already been
   * removed. If the lease still exists, for example because it did not fit in the command, the
   * expiry is retried, except in two cases:
   *
   * - The expiry may still be in the log. It will then take effect if this term continues.
   * - The lease's TTL has restarted. The lease then already has a new deadline in the heap.
   */
  #decided(id: string, outcome: "applied" | "not-applied" | "unknown"): void {
    const timer = this.#timerOf(id);
    if (timer === undefined || this.#heap.has(id) || outcome === "unknown") return;
    timer.expiring = false;
    this.#heap.set(id, this.nowMs + Math.max(this.#leftMs(timer), this.#limits.tickMs));
  }

  /** Called when the first slice of an entry ends. */
  entryInterrupted(): void {
    this.#stopsAtMs = this.#time.nowMs() + COUNTED_IN_SLICES_MS;
  }

  resume(): void {
    if (this.#term !== null) this.#advanceClocks();
    this.#stopsAtMs = Number.POSITIVE_INFINITY;
  }

  #advanceClocks(): void {
    const now = this.#time.nowMs();
    const gapMs = Math.max(0, Math.min(now, this.#stopsAtMs) - this.#advancedAtMs);
    this.#advancedAtMs = now;
    this.#clocks.pass(gapMs, this.#limits.maxLeaseGapMs);
    if (gapMs > this.#limits.maxLeaseGapMs) this.#wasLate = true;
  }
}
