/**
 * Implements `queue.work`. The worker never claims more items than it can process concurrently. It
 * uses its own session, so that closing the session releases all remaining claims.
 */

import { onAbort } from "../base/callbacks.js";
import { HoldfastError, LockLostError } from "../errors.js";
import type { Platform } from "../platform.js";
import type { SessionImpl } from "../session/session.js";
import { isWorthAnotherTry } from "../session/temporary-errors.js";
import { type Ending, endingOf, INTERRUPTION } from "../session/work-ending.js";
import type { QueueClaims } from "./queue-claims.js";
import type { ClaimedItem } from "./queue-item.js";
import type { Item, WorkOptions } from "./queue-types.js";

const MAX_ITEMS = 100;
/** The maximum delay of a timer. */
const LONGEST_MS = 2_147_483_647;
/** The pause after a failed claim. */
const PAUSE_MS = 1_000;
/** While a rate limit holds items back, other workers may empty the queue, or the limit may change. */
const MAX_LIMITED_MS = 5_000;
const DRAIN_MS = 30_000;
const WARN_EVERY_MS = 10_000;
/** How long handlers have to stop after their signals have fired. */
const STOP_WITHIN_MS = 5_000;
const RETURNED = { outcome: "return" } as const;
/** The attempt counts, because a handler that stalls its own process would be repeated forever. */
const UNPROVEN = {
  outcome: "retry",
  delayMs: 0,
  error: "the worker's lease was not renewed in time",
} as const;

/** A session, and the number of its unsettled items. */
interface Hold {
  readonly session: SessionImpl;
  items: number;
}

export class QueueWorker<T> {
  readonly #platform: Platform;
  readonly #claims: QueueClaims<T>;
  readonly #newSession: () => SessionImpl;
  #hold: Hold;
  readonly #fn: (item: Item<T>) => unknown;
  readonly #options: WorkOptions<T>;
  readonly #running = new Set<ClaimedItem<T>>();
  /**
   * The number of acknowledgements in flight. These acknowledgements do not count towards the
   * concurrency limit.
   */
  #settling = 0;
  /** How often `#running` or `#settling` has decreased. */
  #changes = 0;
  #nextWarningMs = Number.NEGATIVE_INFINITY;
  /** The number of failures since the last warning. */
  #unreported = 0;
  /** Called whenever `#changes` is incremented. */
  #onChange: () => void = () => {};

  constructor(
    platform: Platform,
    claims: QueueClaims<T>,
    newSession: () => SessionImpl,
    fn: (item: Item<T>) => unknown,
    options: WorkOptions<T>,
  ) {
    this.#platform = platform;
    this.#claims = claims;
    this.#newSession = newSession;
    this.#hold = { session: newSession(), items: 0 };
    this.#fn = fn;
    this.#options = options;
  }

  async run(): Promise<void> {
    let drainMs = this.#options.drainMs ?? DRAIN_MS;
    const wasClosed = this.#hold.session.isClosed;
    try {
      await this.#claimAndRun();
    } catch (error) {
      if (!this.#hold.session.isClosed) throw error;
      // The claims are lost, so the running handlers can no longer acknowledge their items.
      drainMs = 0;
      if (wasClosed) throw error;
    } finally {
      await this.#drain(drainMs);
      await this.#hold.session.close();
    }
  }

  /**
   * Switches to a new session. This is necessary when the old session may hold items that the
   * worker does not know about. The old session is closed once its known items are settled, which
   * makes the unknown items claimable again.
   */
  #replaceSession(): void {
    const hold = this.#hold;
    this.#hold = { session: this.#newSession(), items: 0 };
    if (hold.items === 0) void hold.session.close();
  }

  get #isStopped(): boolean {
    return this.#options.signal?.aborted === true;
  }

  async #claimAndRun(): Promise<void> {
    const { concurrency = 1, signal, untilEmpty = false } = this.#options;
    const waitMs = untilEmpty ? 0 : Number.POSITIVE_INFINITY;
    const options = signal === undefined ? {} : { signal };
    while (!this.#isStopped) {
      const free = Math.min(concurrency - this.#running.size, MAX_ITEMS);
      if (free === 0) {
        await this.#changed(Number.POSITIVE_INFINITY);
        continue;
      }
      try {
        const hold = this.#hold;
        const changes = this.#changes;
        const claimed = await this.#claims.claim(hold.session, free, waitMs, options);
        const { items, limitedForMs } = claimed;
        for (const item of items) void this.#runOne(item, hold);
        // If an item finished while the claim request was in flight, the next item of its group may
        // have become claimable, so claim again.
        if (items.length > 0 || !untilEmpty || changes !== this.#changes) continue;
        if (limitedForMs > 0) await this.#changed(Math.min(limitedForMs, MAX_LIMITED_MS));
        else if (this.#running.size + this.#settling === 0) return;
        else await this.#changed(Number.POSITIVE_INFINITY);
      } catch (error) {
        if (this.#isStopped) return;
        if (!isWorthAnotherTry(error)) throw error;
        if (error.outcome === "unknown") this.#replaceSession();
        await this.#changed(PAUSE_MS);
      }
    }
  }

  async #runOne(item: ClaimedItem<T>, hold: Hold): Promise<void> {
    this.#running.add(item);
    hold.items++;
    let hasStarted = false;
    const ending = await endingOf(
      () => {
        // Do not start the handler if the claim's response arrived so late that another worker may
        // already have the item.
        if (item.remainingMs === 0) throw item.signal.reason;
        hasStarted = true;
        return this.#fn(item);
      },
      () => ({ isSettled: item.isSettled, stop: item.told.aborted ? INTERRUPTION : null }),
    );
    this.#running.delete(item);
    this.#settling++;
    this.#notify();
    if (ending.failure !== null) this.#report(ending.failure.error, item);
    try {
      await this.#settle(item, ending, hasStarted);
    } catch (error) {
      this.#report(error, item);
      // The item may still be claimed, and would stay claimed for as long as the session lives.
      // Replacing the session frees the item.
      const isOver = error instanceof HoldfastError && error.code === "NOT_CLAIMED";
      if (!isOver && hold === this.#hold) this.#replaceSession();
    }
    this.#settling--;
    hold.items--;
    if (hold.items === 0 && hold !== this.#hold) void hold.session.close();
    this.#notify();
  }

  #notify(): void {
    this.#changes++;
    this.#onChange();
  }

  /**
   * Acknowledges the item or reports its failure. There is no timeout, because the item stays
   * claimed by this worker until the cluster responds.
   */
  async #settle(
    item: ClaimedItem<T>,
    { kind, failure }: Ending,
    hasStarted: boolean,
  ): Promise<void> {
    const timeoutMs = Number.POSITIVE_INFINITY;
    if (item.isSettled || (item.isLost && failure !== null)) return;
    if (kind === "done") return item.ack({ timeoutMs });
    if (kind === "failed") {
      const error = failure?.error;
      return item.nack({
        error: error instanceof Error ? error.message : String(error),
        timeoutMs,
      });
    }
    const cause: unknown = item.told.reason;
    const isUnproven = cause instanceof LockLostError && cause.reason === "unproven";
    await item.nack({ ...(hasStarted && isUnproven ? UNPROVEN : RETURNED), timeoutMs });
    // The user would otherwise not learn why an item is repeated although its handler returned.
    if (failure === null) this.#report(cause, item);
  }

  #report(error: unknown, item: ClaimedItem<T>): void {
    const { onError } = this.#options;
    if (onError === undefined) {
      this.#warn(error, item);
      return;
    }
    try {
      onError(error, item);
    } catch {
      // An exception in a callback must not stop the processing of other items.
    }
  }

  /** Prints a warning, because without `onError` the user would not learn why items are retried. */
  #warn(error: unknown, { queue, id, attempt }: ClaimedItem<T>): void {
    // Handlers are expected to throw when they are aborted.
    if (this.#isStopped || this.#hold.session.isClosed) return;
    const nowMs = this.#platform.monotonicMs();
    if (nowMs < this.#nextWarningMs) {
      this.#unreported += 1;
      return;
    }
    const more =
      this.#unreported === 0 ? "" : `, as did ${this.#unreported} more since the last warning`;
    this.#unreported = 0;
    this.#nextWarningMs = nowMs + WARN_EVERY_MS;
    const message = `item ${id} of queue ${queue} failed (attempt ${attempt})${more}; pass onError to work() to handle failures`;
    const detail = error instanceof Error ? (error.stack ?? String(error)) : String(error);
    this.#platform.warn?.(message, detail);
  }

  async #drain(drainMs: number): Promise<void> {
    const { signal } = this.#options;
    await this.#idle(drainMs);
    for (const item of this.#running)
      item.stop(signal?.reason ?? new Error("the worker is stopping"));
    await this.#idle(STOP_WITHIN_MS);
    const left = [...this.#running].filter(({ isSettled }) => !isSettled);
    await Promise.all(left.map(item => item.nack(RETURNED).catch(() => {})));
  }

  /** Waits up to `withinMs` until no handler is running and all items are settled. */
  async #idle(withinMs: number): Promise<void> {
    const endMs = this.#platform.monotonicMs() + withinMs;
    while (this.#running.size + this.#settling > 0) {
      const leftMs = endMs - this.#platform.monotonicMs();
      if (leftMs <= 0) return;
      await this.#changed(leftMs);
    }
  }

  /** Waits up to `withinMs` until a handler or an acknowledgement finishes, or the signal fires. */
  #changed(withinMs: number): Promise<void> {
    return new Promise(resolve => {
      const { signal } = this.#options;
      const isBounded = withinMs < Number.POSITIVE_INFINITY;
      const cancel = isBounded
        ? this.#platform.after(Math.min(Math.ceil(withinMs), LONGEST_MS), () => end())
        : null;
      const isListening = signal !== undefined && !signal.aborted;
      const stopListening = isListening ? onAbort(signal, () => end()) : null;
      const end = (): void => {
        cancel?.();
        stopListening?.();
        this.#onChange = () => {};
        resolve();
      };
      this.#onChange = end;
    });
  }
}
