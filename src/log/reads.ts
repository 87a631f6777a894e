/**
 * Tracks the waiting callers of `barrier` and `confirmLeadership`. All calls in one event-loop
 * iteration share one request to raft. An unconfirmed barrier is retried until it times out, and a
 * confirmed barrier has a separate timeout for its index to be applied. A leadership confirmation
 * is never retried, because a retry would hide a loss of leadership from the caller. Only the loop
 * calls this class.
 */
import { assert } from "../base/assert.js";
import type { LogIndex, Term } from "../base/ids.js";
import type { Clock } from "../base/ports.js";
import type { ReadState } from "../raft/index.js";

/**
 * The raft methods that this file uses. The replies arrive in a Ready's `reads` and
 * `confirmations`.
 */
export interface ReadPort {
  readIndex(context: number): void;
  confirmLeadership(context: number): void;
}

interface Barrier {
  readonly done: (confirmed: boolean) => void;
  readonly deadlineMs: number;
}

type Confirmation = (confirmedIn: Term | null) => void;

/** Confirmed barriers that are waiting for an index to be applied. */
interface WaitingReads {
  readonly index: LogIndex;
  readonly barriers: readonly Barrier[];
}

/**
 * A confirmed barrier's timeout is the normal timeout multiplied by this factor. A confirmed
 * barrier waits only for this node to catch up, and a retry would have to wait for that too.
 */
const APPLYING = 5;

export class Reads {
  readonly #clock: Clock;
  readonly #limitMs: number;
  #context = 0;
  #closed = false;
  #gatheringBarriers: Barrier[] = [];
  #gatheringConfirmations: Confirmation[] = [];
  /**
   * Unconfirmed barriers, which are retried at the next tick or leader change until they time out.
   */
  #unconfirmed: Barrier[] = [];
  readonly #asked = new Map<number, readonly Barrier[]>();
  readonly #confirming = new Map<number, readonly Confirmation[]>();
  #waiting: WaitingReads[] = [];
  /** The lowest index that any barrier is waiting for. It is checked after each applied entry. */
  #lowestIndex = Number.POSITIVE_INFINITY;

  /** `limitMs` is how long a barrier tries to find a leader before it fails. */
  constructor(clock: Clock, limitMs: number) {
    this.#clock = clock;
    this.#limitMs = limitMs;
  }

  /** True if no barrier is waiting to be retried or can time out. */
  get isIdle(): boolean {
    const barriers = this.#gatheringBarriers.length + this.#unconfirmed.length;
    return barriers + this.#asked.size + this.#waiting.length === 0;
  }

  barrier(done: (confirmed: boolean) => void): void {
    this.#gatheringBarriers.push({ done, deadlineMs: this.#clock.monotonicMs() + this.#limitMs });
  }

  confirm(done: Confirmation): void {
    this.#gatheringConfirmations.push(done);
  }

  /**
   * Passes the collected calls to raft, as one request of each kind. Call this before `raft.take`.
   */
  request(raft: ReadPort, serving: boolean): void {
    if (this.#gatheringBarriers.length > 0) {
      const context = ++this.#context;
      this.#asked.set(context, this.#gatheringBarriers);
      this.#gatheringBarriers = [];
      raft.readIndex(context);
    }
    if (this.#gatheringConfirmations.length === 0) return;
    if (!serving) {
      this.refuse();
      return;
    }
    const confirmations = this.#gatheringConfirmations;
    this.#gatheringConfirmations = [];
    const context = ++this.#context;
    this.#confirming.set(context, confirmations);
    raft.confirmLeadership(context);
  }

  /** Fails the confirmations that have not been passed to raft yet. */
  refuse(): void {
    const confirmations = this.#gatheringConfirmations;
    this.#gatheringConfirmations = [];
    for (const done of confirmations) done(null);
  }

  /**
   * Retries unconfirmed barriers and fails those that have timed out. Called on leader changes and
   * on ticks, even while raft is suspended.
   */
  retry(): void {
    if (this.isIdle) return;
    const nowMs = this.#clock.monotonicMs();
    const late: Barrier[] = [];
    const inTime = (barriers: readonly Barrier[], untilMs: number): Barrier[] => {
      const left: Barrier[] = [];
      for (const barrier of barriers) (barrier.deadlineMs > untilMs ? left : late).push(barrier);
      return left;
    };
    this.#gatheringBarriers = inTime([...this.#gatheringBarriers, ...this.#unconfirmed], nowMs);
    this.#unconfirmed = [];
    // Keep the contexts of expired requests, because raft will still answer each of them once.
    for (const [context, barriers] of this.#asked) {
      this.#asked.set(context, inTime(barriers, nowMs));
    }
    const applyingMs = (APPLYING - 1) * this.#limitMs;
    this.#waiting = this.#waiting
      .map(({ index, barriers }) => ({ index, barriers: inTime(barriers, nowMs - applyingMs) }))
      .filter(({ barriers }) => barriers.length > 0);
    for (const barrier of late) barrier.done(false);
  }

  onReads(reads: readonly ReadState[], applied: LogIndex): void {
    if (this.#closed) return;
    for (const read of reads) {
      const barriers = this.#asked.get(read.context);
      assert(barriers !== undefined, "a read is answered once, and only if requested");
      this.#asked.delete(read.context);
      if (!read.confirmed) {
        for (const barrier of barriers) this.#unconfirmed.push(barrier);
      } else if (read.index <= applied) {
        for (const barrier of barriers) barrier.done(true);
      } else {
        this.#waiting.push({ index: read.index, barriers });
        this.#lowestIndex = Math.min(this.#lowestIndex, read.index);
      }
    }
  }

  onConfirmations(confirmations: readonly ReadState[], servingIn: Term | null): void {
    if (this.#closed) return;
    for (const state of confirmations) {
      const callbacks = this.#confirming.get(state.context);
      assert(callbacks !== undefined, "a confirmation is answered once, and only if requested");
      this.#confirming.delete(state.context);
      const term = state.confirmed && servingIn === state.term ? state.term : null;
      for (const done of callbacks) done(term);
    }
  }

  /**
   * Completes the barriers that are waiting for `index`. Called after each applied entry and
   * restored snapshot.
   */
  applied(index: LogIndex): void {
    if (index < this.#lowestIndex) return;
    const due = this.#waiting.filter(waiting => waiting.index <= index);
    this.#waiting = this.#waiting.filter(waiting => waiting.index > index);
    this.#lowestIndex = Number.POSITIVE_INFINITY;
    for (const { index: at } of this.#waiting) this.#lowestIndex = Math.min(this.#lowestIndex, at);
    for (const { barriers } of due) for (const barrier of barriers) barrier.done(true);
  }

  /** Fails all waiting callers when the log stops. */
  close(): void {
    this.#closed = true;
    const barriers = [
      ...this.#gatheringBarriers,
      ...this.#unconfirmed,
      ...[...this.#asked.values()].flat(),
      ...this.#waiting.flatMap(waiting => waiting.barriers),
    ];
    const confirmations = [
      ...this.#gatheringConfirmations,
      ...[...this.#confirming.values()].flat(),
    ];
    this.#gatheringBarriers = [];
    this.#unconfirmed = [];
    this.#asked.clear();
    this.#waiting = [];
    this.#gatheringConfirmations = [];
    this.#confirming.clear();
    this.#lowestIndex = Number.POSITIVE_INFINITY;
    for (const barrier of barriers) barrier.done(false);
    for (const done of confirmations) done(null);
  }
}
