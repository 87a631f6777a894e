/**
 * Queues results and events for delivery. The outbox is emptied at the end of an event-loop
 * iteration, so a result or event is never delivered inside the call that caused it. A caller can
 * therefore safely make another call from its callback.
 *
 * Delivering an item includes encoding it, and a small request can have a response of megabytes.
 * Delivery therefore has a time budget. The items that exceed the budget form a backlog for each
 * recipient, and later iterations serve the backlogs round-robin. New items of other recipients go
 * first, so a keep-alive's response never waits for the backlog of another connection. The items of
 * one recipient are always delivered in the order in which they were posted.
 */
import { Ring } from "../../../base/ring.js";
import type { TimeBudget } from "../../../base/time-budget.js";
import type { FlushScheduler } from "../../host/turns/flush-scheduler.js";
import type { NodeTime } from "../clock/time.js";

export interface Recipient {
  /** The undelivered items, or null if there are none. Only the outbox sets this field. */
  backlog: Ring<OutboxItem> | null;
  /** Called when the backlog has been delivered. The recipient may post further items. */
  caughtUp(): void;
}

/** A queued result or event. `deliver` is called once. */
export interface OutboxItem {
  /** An item without a recipient must be cheap to deliver, because it is never delayed. */
  readonly recipient?: Recipient | undefined;
  /**
   * The estimated time that the recipient needs for the item after `deliver` has returned, but in
   * the same iteration. It counts against the time budget.
   */
  readonly laterMs?: number;
  deliver(): void;
}

export class Outbox {
  readonly #scheduler: Pick<FlushScheduler, "schedule">;
  readonly #newBudget: TimeBudget;
  readonly #backlogBudget: TimeBudget;
  #items: OutboxItem[] = [];
  /** The items that a half-applied entry has posted. */
  #withheld: OutboxItem[][] = [];
  /** The recipients that have a backlog, in the order of their turns. */
  readonly #behind = new Ring<Recipient>();
  #isFlushExpected = false;

  constructor(scheduler: Pick<FlushScheduler, "schedule">, time: Pick<NodeTime, "budget">) {
    this.#scheduler = scheduler;
    this.#newBudget = time.budget("responses", () => scheduler.schedule());
    this.#backlogBudget = time.budget("backlogs", () => scheduler.schedule());
  }

  post(item: OutboxItem): void {
    if (this.#items.length === 0 && !this.#isFlushExpected) this.#scheduler.schedule();
    this.#items.push(item);
  }

  /**
   * Announces that `flushNew` will be called in this event-loop iteration. Until then, new items
   * do not schedule a flush, which would cost another iteration and find nothing to deliver.
   */
  expectFlush(): void {
    this.#isFlushExpected = true;
  }

  /** The number of items that have been posted since the last flush. */
  get posted(): number {
    return this.#items.length;
  }

  /** Keeps back all but the first `posted` new items. Later items overtake them until `release`. */
  withhold(posted: number): void {
    if (this.#items.length > posted) this.#withheld.push(this.#items.splice(posted));
  }

  release(): void {
    this.#items = this.#items.concat(this.#withheld.flat());
    this.#withheld = [];
    this.#scheduler.schedule();
  }

  /** Delivers one slice of new items and one slice of the backlogs. */
  flush(): void {
    this.flushNew();
    this.#backlogBudget.renew();
    this.#backlogBudget.drain(this.#behind, this.#deliverNext);
  }

  /** Delivers the backlogs completely, for a node that is stopping. */
  flushAll(): void {
    do this.flush();
    while (this.#behind.length > 0);
  }

  flushNew(): void {
    this.#isFlushExpected = false;
    const items = this.#items;
    if (items.length === 0) return;
    this.#items = [];
    const budget = this.#newBudget;
    budget.renew();
    for (const item of items) {
      const { recipient } = item;
      if (recipient === undefined) item.deliver();
      else if (recipient.backlog === null && budget.take()) {
        item.deliver();
        budget.charge(item.laterMs ?? 0);
      } else this.#setAside(recipient, item);
    }
  }

  #setAside(recipient: Recipient, item: OutboxItem): void {
    if (recipient.backlog === null) {
      recipient.backlog = new Ring();
      this.#behind.push(recipient);
    }
    recipient.backlog.push(item);
  }

  readonly #deliverNext = (recipient: Recipient): void => {
    const item = recipient.backlog?.shift();
    item?.deliver();
    this.#backlogBudget.charge(item?.laterMs ?? 0);
    if (recipient.backlog?.length === 0) {
      recipient.backlog = null;
      recipient.caughtUp();
    } else this.#behind.push(recipient);
  };
}
