/**
 * Tracks this node's calls that are waiting for a work queue item, in order of arrival.
 * `RunWaits` extends the class for runs of jobs, whose name takes the queue's place.
 *
 * The calls wait in memory instead of in the log. As a result, no item is given to a worker that
 * has disconnected, and a wait leaves no trace in the state.
 *
 * When items become claimable, one call per item is woken and makes a claim through the log. If
 * workers on several nodes compete for the same items, some workers get nothing and keep waiting.
 * A call that gives way passes its item on, so one item can wake every call. Waking therefore has a
 * time budget.
 *
 * A request that was resent can have several copies, and a node cannot tell which copy has a live
 * connection. Two rules keep a dead copy from taking work that no client receives:
 *
 * - Only the copy that is last in the log keeps waiting. The other copies fail with an error that
 *   makes a client resend the request, so a live copy returns and a dead copy does not.
 * - When one copy gets the final result, the other copies are woken and receive the stored result.
 */
import { DeadlineHeap } from "../../../base/deadline-heap.js";
import type { TimeBudget } from "../../../base/time-budget.js";
import type { ExecutedClaim, ReadonlyState, StateMachine } from "../../../state/index.js";
import type { NodeTime } from "../../kernel/clock/time.js";
import type { Rechecked, Rechecks } from "../access/rechecks.js";

export interface ItemWaiter extends Rechecked {
  readonly waiterId: number;
  readonly queue: string;
  /** The request's identity (see `requestIdOf`), or "" if it has none. */
  readonly request: string;
  /** The lease and owner from the request, for display. Empty if not given. */
  readonly lease: string;
  readonly owner: string;
  /**
   * Called when items may be available. The call should claim at most `share` items, so that other
   * workers get items too.
   */
  wake(share: number): void;
  /** Called when the deadline given to `enter` has passed. */
  due(): void;
  /** Called when another copy of the request waits in place of this call. */
  superseded(): void;
}

export interface ItemWaitsCore {
  readonly machine: StateMachine;
  readonly rechecks: Rechecks;
  readonly time: NodeTime;
}

/** Returns the number of items that can be claimed now. */
type Claimable = (state: ReadonlyState, queue: string) => number;

const LAST_PLACES = 2 ** 52;

class Waiting {
  /** Ordered by waiter number, which is the order of arrival, except for those that go last. */
  readonly waiters = new DeadlineHeap<number>();
  /** The number of calls that were woken and have no result yet. */
  claiming = 0;
  /**
   * The share of a round that the budget has interrupted. A new share would be too large, because
   * `claiming` counts one item for each call, and the last calls would get nothing.
   */
  interruptedShare = Number.POSITIVE_INFINITY;
}

/** Groups waiters by a field. Waiters whose field is empty are left out. */
class WaitersBy {
  readonly #field: "lease" | "request";
  readonly #groups = new Map<string, Set<ItemWaiter>>();

  constructor(field: "lease" | "request") {
    this.#field = field;
  }

  keys(): Iterable<string> {
    return this.#groups.keys();
  }

  get(key: string): Iterable<ItemWaiter> {
    return this.#groups.get(key) ?? [];
  }

  add(waiter: ItemWaiter): void {
    const key = waiter[this.#field];
    if (key !== "") this.#groups.set(key, (this.#groups.get(key) ?? new Set()).add(waiter));
  }

  delete(waiter: ItemWaiter): void {
    const key = waiter[this.#field];
    const group = this.#groups.get(key);
    if (group?.delete(waiter) === true && group.size === 0) this.#groups.delete(key);
  }
}

export class ItemWaits {
  readonly #core: ItemWaitsCore;
  readonly #claimable: Claimable;
  readonly #schedule: () => void;
  readonly #budget: TimeBudget;
  readonly #queues = new Map<string, Waiting>();
  readonly #waiters = new Map<number, ItemWaiter>();
  readonly #due = new DeadlineHeap<number>();
  readonly #changed = new Set<string>();
  readonly #byLease = new WaitersBy("lease");
  readonly #byRequest = new WaitersBy("request");
  /** The calls that must claim again even if nothing is claimable. */
  readonly #outdated = new Set<ItemWaiter>();

  constructor(core: ItemWaitsCore, claimable: Claimable, schedule: () => void) {
    this.#core = core;
    this.#claimable = claimable;
    this.#schedule = schedule;
    this.#budget = core.time.budget("waitingClaims", schedule);
  }

  get size(): number {
    return this.#waiters.size;
  }

  /** Returns the first `most` waiting workers, in order of arrival. */
  workers(most: number): { queue: string; lease: string; owner: string }[] {
    const found = [];
    for (const { queue, lease, owner } of this.#waiters.values()) {
      if (found.length >= most) break;
      found.push({ queue, lease, owner });
    }
    return found;
  }

  /**
   * `dueMs` is the deadline of the wait, by this process's clock. `woken` says when the call is
   * woken for items.
   */
  enter(waiter: ItemWaiter, dueMs: number, woken: "inTurn" | "last" | "never" = "inTurn"): void {
    const { waiterId, queue } = waiter;
    this.#waiters.set(waiterId, waiter);
    this.#core.rechecks.add(waiter);
    this.#byLease.add(waiter);
    this.#byRequest.add(waiter);
    const place = woken === "last" ? LAST_PLACES + waiterId : waiterId;
    if (woken !== "never") this.#waitingFor(queue).waiters.set(waiterId, place);
    if (dueMs === Number.POSITIVE_INFINITY) return;
    this.#due.set(waiterId, dueMs);
    // A sleeping node must learn of the new deadline.
    this.#schedule();
  }

  leave(waiter: ItemWaiter): void {
    const { waiterId, queue } = waiter;
    if (!this.#waiters.delete(waiterId)) return;
    this.#core.rechecks.delete(waiter);
    this.#byLease.delete(waiter);
    this.#byRequest.delete(waiter);
    this.#outdated.delete(waiter);
    this.#due.delete(waiterId);
    this.#queues.get(queue)?.waiters.delete(waiterId);
    this.#forgetIfEmpty(queue);
  }

  /** Called when a woken call has its result. Any unclaimed items go to the other waiting calls. */
  claimed(queue: string): void {
    this.#waitingFor(queue).claiming--;
    this.changed(queue);
    this.#forgetIfEmpty(queue);
  }

  /** Called when items in the queue may have become claimable. */
  changed(queue: string): void {
    if (!this.#queues.has(queue)) return;
    this.#changed.add(queue);
    this.#schedule();
  }

  /** Makes the lease's calls claim, so that they learn that their lease has ended. */
  leaseEnded(lease: string): void {
    for (const waiter of this.#byLease.get(lease)) this.#wakeSoon(waiter);
  }

  /**
   * Called for the claims of all nodes. The call that proposed the claim is not waiting at that
   * moment, so any waiting call with the same identity is another copy.
   */
  executed({ request, user, isOpen }: ExecutedClaim): void {
    for (const waiter of this.#byRequest.get(request)) {
      if (!isOpen) {
        this.#wakeSoon(waiter);
      } else if (waiter.caller.user === user) {
        // The users are compared because each user has its own idempotency keys.
        this.leave(waiter);
        waiter.superseded();
      }
    }
  }

  /** Calls `leaseEnded` for the leases whose end was skipped by a snapshot. */
  checkLeases(): void {
    const { leases } = this.#core.machine.state;
    for (const lease of this.#byLease.keys()) if (!leases.has(lease)) this.leaseEnded(lease);
  }

  /** Called after a snapshot has replaced the state. It may have skipped the claims of copies. */
  restored(): void {
    for (const waiter of this.#waiters.values()) if (waiter.request !== "") this.#wakeSoon(waiter);
    for (const queue of this.#queues.keys()) this.changed(queue);
  }

  get nextDueMs(): number {
    return this.#due.nextDeadline();
  }

  /** The calls that exceed the budget stay due until the next tick. */
  tick(nowMs: number): void {
    this.#budget.renew();
    while (this.#due.nextDeadline() <= nowMs && this.#budget.take()) {
      const waiter = this.#waiters.get(this.#due.popDue(nowMs) ?? 0);
      if (waiter === undefined) continue;
      this.leave(waiter);
      waiter.due();
    }
  }

  /** Called at the end of an event-loop iteration. */
  flush(): void {
    this.#budget.renew();
    for (const waiter of this.#outdated) {
      if (!this.#budget.take()) return;
      this.#wakeOne(waiter, 1);
    }
    for (const queue of this.#changed) {
      if (!this.#budget.take()) return;
      this.#changed.delete(queue);
      const waiting = this.#queues.get(queue);
      if (waiting === undefined || this.#wake(queue, waiting)) continue;
      // The queue continues after the other queues, so that a large fleet does not delay them.
      this.#changed.add(queue);
      return;
    }
  }

  /** Returns the call to wake for the queue of `oldest`, or null to wake no call for now. */
  protected choose(oldest: ItemWaiter): ItemWaiter | null {
    return oldest;
  }

  /** Returns false if the budget has interrupted the round. The caller pays for the first call. */
  #wake(queue: string, waiting: Waiting): boolean {
    const { waiters, claiming, interruptedShare } = waiting;
    const items = this.#claimable(this.#core.machine.state, queue) - claiming;
    const share = Math.min(Math.ceil(items / waiters.size), interruptedShare);
    waiting.interruptedShare = Number.POSITIVE_INFINITY;
    for (let woken = 0; woken < items; woken++) {
      const oldest = this.#waiters.get(waiters.nextId() ?? 0);
      if (oldest === undefined) break;
      if (woken > 0 && !this.#budget.take()) {
        waiting.interruptedShare = share;
        return false;
      }
      const waiter = this.choose(oldest);
      if (waiter === null) break;
      this.#wakeOne(waiter, share);
    }
    return true;
  }

  #wakeSoon(waiter: ItemWaiter): void {
    this.#outdated.add(waiter);
    this.#schedule();
  }

  #wakeOne(waiter: ItemWaiter, share: number): void {
    // Increment `claiming` first. Otherwise `leave` would remove the queue's entry when the last
    // waiter leaves.
    this.#waitingFor(waiter.queue).claiming++;
    this.leave(waiter);
    waiter.wake(share);
  }

  #waitingFor(queue: string): Waiting {
    const found = this.#queues.get(queue);
    if (found !== undefined) return found;
    const made = new Waiting();
    this.#queues.set(queue, made);
    return made;
  }

  #forgetIfEmpty(queue: string): void {
    const waiting = this.#queues.get(queue);
    if (waiting?.waiters.size === 0 && waiting.claiming === 0) this.#queues.delete(queue);
  }
}
