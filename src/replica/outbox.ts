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
import { Ring } from "../base/ring.js";
import type { FlushScheduler } from "./flush-scheduler.js";
import type { NodeTime } from "./time.js";

/** The time budget of one flush for new items, and the separate budget for backlogs. */
const SLICE_MS = 8;
/**
 * One item can take far longer than the budget. The backlogs then wait for this many flushes, which
 * is one event-loop iteration, so that an iteration does not contain several such items.
 */
const RESTING_FLUSHES = 2;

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
  readonly #time: Pick<NodeTime, "nowMs">;
  #items: OutboxItem[] = [];
  /** The items that a half-applied entry has posted. */
  #withheld: OutboxItem[][] = [];
  /** The recipients that have a backlog, in the order of their turns. */
  readonly #behind = new Ring<Recipient>();
  /** The flushes that the backlogs still wait. At 0, they are served whatever else happens. */
  #rest: number | null = null;
  /** The number of flushes since the last one that took far longer than its budget. */
  #sinceSlow = RESTING_FLUSHES;
  #isFlushExpected = false;

  constructor(scheduler: Pick<FlushScheduler, "schedule">, time: Pick<NodeTime, "nowMs">) {
    this.#scheduler = scheduler;
    this.#time = time;
  }

  post(item: OutboxItem): void {
    if (this.#items.length === 0 && !this.#isFlushExpected) this.#scheduler.schedule();
    this.#items.push(item);
  }

  /**
   * Announces that `flush` will be called in this event-loop iteration. Until then, new items do
   * not schedule a flush, which would cost another iteration and find nothing to deliver.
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

  /** Whether a slow delivery has just happened or is about to, so that slow work should wait. */
  get isBusy(): boolean {
    return this.#rest !== null || this.#sinceSlow < RESTING_FLUSHES;
  }

  /** Delays the new items by an iteration, because producing them has already taken long. */
  postponeNew(): void {
    const items = this.#items;
    this.#items = [];
    for (const item of items) {
      if (item.recipient === undefined) this.#items.push(item);
      else this.#setAside(item.recipient, item);
    }
    if (this.#behind.length > 0) this.#rest ??= RESTING_FLUSHES;
  }

  /** Delivers items for a limited time. A node that is stopping passes Infinity. */
  flush(sliceMs = SLICE_MS): void {
    this.#isFlushExpected = false;
    const wasSlow = this.#items.length > 0 && this.#deliverNew(sliceMs) > sliceMs;
    this.#sinceSlow = wasSlow ? 0 : this.#sinceSlow + 1;
    if (this.#behind.length === 0) return;
    if (wasSlow) this.#rest ??= RESTING_FLUSHES;
    if (this.#rest !== null && this.#rest > 0 && Number.isFinite(sliceMs)) this.#rest--;
    else if (this.#deliverBacklogs(sliceMs) > sliceMs) {
      this.#rest = RESTING_FLUSHES;
      this.#sinceSlow = 0;
    } else this.#rest = null;
    if (this.#behind.length > 0) this.#scheduler.schedule();
    else this.#rest = null;
  }

  /** Returns the time by which the deliveries exceeded the budget. */
  #deliverNew(sliceMs: number): number {
    const items = this.#items;
    this.#items = [];
    let endMs = this.#time.nowMs() + sliceMs;
    let isSpent = false;
    for (const item of items) {
      const { recipient } = item;
      if (recipient === undefined || (recipient.backlog === null && !isSpent)) {
        item.deliver();
        endMs -= item.laterMs ?? 0;
        isSpent ||= this.#time.nowMs() >= endMs;
        continue;
      }
      this.#setAside(recipient, item);
    }
    return isSpent ? this.#time.nowMs() - endMs : 0;
  }

  #setAside(recipient: Recipient, item: OutboxItem): void {
    if (recipient.backlog === null) {
      recipient.backlog = new Ring();
      this.#behind.push(recipient);
    }
    recipient.backlog.push(item);
  }

  /** Returns the time by which the deliveries exceeded the budget. */
  #deliverBacklogs(sliceMs: number): number {
    let endMs = this.#time.nowMs() + sliceMs;
    for (let next = this.#behind.shift(); next !== undefined; next = this.#behind.shift()) {
      const item = next.backlog?.shift();
      item?.deliver();
      endMs -= item?.laterMs ?? 0;
      if (next.backlog?.length === 0) {
        next.backlog = null;
        next.caughtUp();
      } else this.#behind.push(next);
      const excessMs = this.#time.nowMs() - endMs;
      if (excessMs >= 0) return excessMs;
    }
    return 0;
  }
}
