/**
 * What the earlier items of a dedupe key have waited and failed. A replacement is a new item, so
 * without this history a key that is pushed regularly would never look late and never die.
 */
import { shortened } from "../../budget/room.js";
import { KeyMap } from "../../kv/key-map.js";
import { eightBytes } from "../../kv/number-key.js";
import { itemKey, type QueueItem } from "../item.js";
import { waitingSinceMs } from "./waits.js";

interface History {
  /** How long the key has been due since its last claim. Delays do not count. */
  waitedMs: number;
  /** The failed attempts that the item's own `attempt` does not include. */
  readonly failures: number;
  readonly failedMs: number;
  readonly error: string;
}

const NO_HISTORY: Readonly<History> = { waitedMs: 0, failures: 0, failedMs: 0, error: "" };

/** The keys that have failed as often as a dead item, without a success in between. */
export interface FailingKeys {
  readonly count: number;
  /** The start of the most recent error, or "". */
  readonly error: string;
}

const failingKey = (queue: number, { failedMs }: History, id: number): string =>
  [itemKey(queue, failedMs), eightBytes(id)].join("");

export class Replacements {
  /** By the id of the key's current item. */
  readonly #histories = new Map<number, History>();
  /** The histories of the failing keys whose items are not dead, by the time of the failure. */
  readonly #failing = new KeyMap<History>();

  /** `next` must not be stored yet, unless it is the successor of the claimed item `prev`. */
  carry(prev: QueueItem, next: QueueItem, maxAttempts: number, nowMs: number): void {
    const before = this.#histories.get(prev.id) ?? NO_HISTORY;
    const sinceMs = this.waitingSinceMs(prev) ?? nowMs - before.waitedMs;
    const waitedMs = prev.token > 0 ? this.waitedMs(next) : nowMs - sinceMs;
    const failures = before.failures + prev.attempt - next.attempt;
    if (waitedMs === 0 && failures === 0) return;

    const failedMs = prev.attempt === 0 ? before.failedMs : prev.sinceMs;
    const history = { waitedMs, failures, failedMs, error: shortened(prev.error) || before.error };
    this.#histories.set(next.id, history);
    if (failures + next.attempt >= maxAttempts && failures > 0)
      this.#failing.set(failingKey(next.queue, history, next.id), history);
  }

  /** `prev` and `item` have the same meaning as in `transition`. */
  put(prev: QueueItem | null, item: QueueItem | null): void {
    const history = prev === null ? undefined : this.#historyOf(prev);
    if (prev === null || history === undefined) return;

    if (item !== null && item.token > 0) history.waitedMs = 0;
    if (item === null || item.dead) this.#failing.delete(failingKey(prev.queue, history, prev.id));
    // A requeued item starts afresh.
    if (item === null || prev.dead) this.#histories.delete(prev.id);
  }

  #historyOf({ id }: QueueItem): History | undefined {
    return this.#histories.size === 0 ? undefined : this.#histories.get(id);
  }

  /** The wait of the key's earlier items. */
  waitedMs(item: QueueItem): number {
    return this.#historyOf(item)?.waitedMs ?? 0;
  }

  /** Like the function of the same name, but includes the wait of the key's earlier items. */
  waitingSinceMs(item: QueueItem | null): number | null {
    const ownMs = waitingSinceMs(item);
    return ownMs === null ? null : Math.max(0, ownMs - this.waitedMs(item as QueueItem));
  }

  /** Returns null unless a failing key of the queue has failed after `afterMs`. */
  failingKeys(queue: number, afterMs: number): FailingKeys | null {
    const [from, to] = [itemKey(queue, Math.max(0, afterMs)), itemKey(queue + 1, 0)];
    let found: FailingKeys | null = null;
    this.#failing.scanBackward(from, to, (_key, { error }) => {
      found = { count: this.#failing.count(from, to), error };
      return false;
    });
    return found;
  }
}
