/**
 * Queues results and events for delivery, in the order in which they occurred. The outbox is
 * emptied at the end of an event-loop iteration, so a result or event is never delivered inside the
 * call that caused it. A caller can therefore safely make another call from its callback.
 */
import type { FlushScheduler } from "./flush-scheduler.js";

/** A queued result or event. `deliver` is called once. */
export interface OutboxItem {
  deliver(): void;
}

export class Outbox {
  readonly #scheduler: FlushScheduler;
  #items: OutboxItem[] = [];

  constructor(scheduler: FlushScheduler) {
    this.#scheduler = scheduler;
  }

  post(item: OutboxItem): void {
    if (this.#items.length === 0) this.#scheduler.schedule();
    this.#items.push(item);
  }

  flush(): void {
    if (this.#items.length === 0) return;
    const items = this.#items;
    this.#items = [];
    for (const item of items) item.deliver();
  }
}
