/**
 * Calls of this node that wait for an item of a work queue, in order of arrival. They wait here and
 * not in the log: so no item is given to a worker that has gone, and a wait leaves no trace in the
 * state. When items become claimable, as many calls as there are items claim them through the log.
 * If workers of several nodes do so, some find nothing and continue to wait.
 */
import { DeadlineHeap } from "../../base/deadline-heap.js";
import { claimableItems, type StateMachine } from "../../state/index.js";
import type { Rechecked, Rechecks } from "../access/rechecks.js";

export interface ItemWaiter extends Rechecked {
  readonly waiterId: number;
  readonly queue: string;
  /** The lease and owner from the request, for display. Empty if not given. */
  readonly lease: string;
  readonly owner: string;
  /** There may be items: claim up to `share` of them, so that other workers get some, too. */
  wake(share: number): void;
  /** The deadline given to `enter` has passed. */
  due(): void;
}

interface ItemWaitsCore {
  readonly machine: StateMachine;
  readonly rechecks: Rechecks;
}

class Waiting {
  /** Ordered by waiter number, which is the order of arrival. */
  readonly waiters = new DeadlineHeap<number>();
  /** Calls that were woken and have no result yet. */
  claiming = 0;
}

export class ItemWaits {
  readonly #core: ItemWaitsCore;
  readonly #schedule: () => void;
  readonly #queues = new Map<string, Waiting>();
  readonly #waiters = new Map<number, ItemWaiter>();
  readonly #due = new DeadlineHeap<number>();
  readonly #changed = new Set<string>();

  constructor(core: ItemWaitsCore, schedule: () => void) {
    this.#core = core;
    this.#schedule = schedule;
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

  /** `dueMs` is the deadline of the wait, by this process's clock. */
  enter(waiter: ItemWaiter, dueMs: number): void {
    const { waiterId, queue } = waiter;
    this.#waiters.set(waiterId, waiter);
    this.#core.rechecks.add(waiter);
    this.#waitingFor(queue).waiters.set(waiterId, waiterId);
    if (dueMs !== Number.POSITIVE_INFINITY) this.#due.set(waiterId, dueMs);
  }

  leave(waiter: ItemWaiter): void {
    const { waiterId, queue } = waiter;
    if (!this.#waiters.delete(waiterId)) return;
    this.#core.rechecks.delete(waiter);
    this.#due.delete(waiterId);
    this.#queues.get(queue)?.waiters.delete(waiterId);
    this.#forgetIfEmpty(queue);
  }

  /** A woken call has its result. Any items that it did not claim go to the other calls. */
  claimed(queue: string): void {
    this.#waitingFor(queue).claiming--;
    this.changed(queue);
    this.#forgetIfEmpty(queue);
  }

  /** Items of the queue may have become claimable. */
  changed(queue: string): void {
    if (!this.#queues.has(queue)) return;
    this.#changed.add(queue);
    this.#schedule();
  }

  /** The state was replaced. */
  restored(): void {
    for (const queue of this.#queues.keys()) this.changed(queue);
  }

  tick(nowMs: number): void {
    for (let id = this.#due.popDue(nowMs); id !== undefined; id = this.#due.popDue(nowMs)) {
      const waiter = this.#waiters.get(id);
      if (waiter === undefined) continue;
      this.leave(waiter);
      waiter.due();
    }
  }

  /** Called at the end of an event-loop iteration. */
  flush(): void {
    for (const queue of this.#changed) {
      this.#changed.delete(queue);
      const waiting = this.#queues.get(queue);
      if (waiting !== undefined) this.#wake(queue, waiting);
    }
  }

  #wake(queue: string, { waiters, claiming }: Waiting): void {
    const items = claimableItems(this.#core.machine.state, queue) - claiming;
    const share = Math.ceil(items / waiters.size);
    for (let woken = 0; woken < items; woken++) {
      const waiter = this.#waiters.get(waiters.nextId() ?? 0);
      if (waiter === undefined) return;
      // Counted first, so that the queue is not removed in between.
      this.#waitingFor(queue).claiming++;
      this.leave(waiter);
      waiter.wake(share);
    }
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
