/**
 * A lock that is held both in Redis and in Holdfast. If either part is lost, the whole lock is
 * lost, because this process cannot know which part other processes rely on. The remaining part
 * stays held until the lock is released. Processes that rely on that part therefore keep waiting
 * while the holder stops its work.
 */
import { asError, ExecutionError } from "./errors.js";
import type { Hold, Wanted } from "./hold.js";
import { Loss } from "./loss.js";
import { attemptsOf, type RedisLock, type RedisRedlock, saysGone } from "./redis.js";
import type { Attempts, RedlockAbortSignal, Settings } from "./types.js";

export class BothHold<L extends RedisLock> implements Hold {
  readonly #redis: RedisRedlock<L>;
  readonly #ours: Hold;
  readonly #wanted: Wanted;
  readonly #what: string;
  readonly #loss = new Loss();
  #lock: L;
  /**
   * The lock's expiry in Redis, as a `Date.now()` value. The value is copied because redlock's lock
   * object reports an expiry of 0 once `extend` has replaced the object.
   */
  #untilMs: number;
  /**
   * The chain of extensions. They run one at a time, each on the lock object that the previous
   * extension returned.
   */
  #extended: Promise<void> = Promise.resolve();
  #isKept = true;
  #givenBack = false;
  #expiry: NodeJS.Timeout | undefined;
  #extension: NodeJS.Timeout | undefined;

  constructor(redis: RedisRedlock<L>, ours: Hold, lock: L, wanted: Wanted) {
    this.#redis = redis;
    this.#ours = ours;
    this.#lock = lock;
    this.#untilMs = lock.expiration;
    this.#wanted = wanted;
    this.#what = wanted.resources.join(", ");
    const { signal } = ours;
    const lost = (): void => void this.#lost("the Holdfast lock was lost", signal.reason);
    if (signal.aborted) lost();
    else signal.addEventListener("abort", lost, { once: true });
    this.#plan();
  }

  get value(): string {
    return this.#lock.value;
  }

  get token(): number {
    return this.#ours.token;
  }

  get expiration(): number {
    if (this.#givenBack || this.#over() !== null) return 0;
    return Math.min(this.#untilMs, this.#ours.expiration);
  }

  get signal(): RedlockAbortSignal {
    this.#over();
    return this.#loss.signal;
  }

  abort(reason: Error): void {
    this.#loss.abort(reason);
  }

  lapseAfter(durationMs: number): void {
    this.#isKept = false;
    clearTimeout(this.#extension);
    this.#ours.lapseAfter(durationMs);
  }

  async prolong(durationMs: number, settings: Settings): Promise<Attempts> {
    const over = this.#over();
    if (over !== null)
      throw new ExecutionError(
        `${this.#what}: cannot extend a lock that is no longer held`,
        [],
        over,
      );
    const inRedisMs = this.#isKept ? this.#wanted.durationMs : durationMs;
    try {
      await this.#extend(inRedisMs, settings);
    } catch (error) {
      const why = asError(error);
      const message = `${this.#what}: not extended in Redis: ${why.message}`;
      throw new ExecutionError(message, attemptsOf(error), error);
    }
    return [...this.#lock.attempts, ...(await this.#ours.prolong(durationMs, settings))];
  }

  async giveBack(settings: Settings): Promise<Attempts> {
    const over = this.#over();
    this.#givenBack = true;
    clearTimeout(this.#expiry);
    clearTimeout(this.#extension);
    // For a lock that is known to be lost, one attempt is enough.
    const once = { ...settings, retryCount: over === null ? settings.retryCount : 0 };
    const parts = [
      await settled(this.#redis.release(this.#lock, once).then(({ attempts }) => attempts)),
      await settled(this.#ours.giveBack(settings)),
    ];
    const attempts = parts.flatMap(part => part.attempts);
    const failure = over ?? parts.find(part => part.error !== null)?.error ?? null;
    if (failure === null) return attempts;
    const message = `${this.#what}: the lock was lost or could not be released: ${failure.message}`;
    throw new ExecutionError(message, attempts, failure);
  }

  /** Checks the clocks, and returns why the lock is no longer held, or null if it is held. */
  #over(): ExecutionError | null {
    // Reading `expiration` fires the signal if the lease is no longer valid.
    void this.#ours.expiration;
    if (Date.now() >= this.#untilMs) this.#lost("the Redis lock expired", undefined);
    return this.#loss.error;
  }

  #lost(how: string, cause: unknown): void {
    if (this.#givenBack) return;
    this.#loss.declare(`${this.#what}: ${how}`, cause);
  }

  /**
   * Sets one timer for the lock's expiry in Redis, and another timer to extend the lock well before
   * that expiry.
   */
  #plan(): void {
    clearTimeout(this.#expiry);
    clearTimeout(this.#extension);
    if (this.#givenBack) return;
    const leftMs = this.#untilMs - Date.now();
    this.#expireIn(leftMs);
    if (!this.#isKept) return;
    const { durationMs, settings } = this.#wanted;
    const leastMs = Math.max(settings.automaticExtensionThreshold, durationMs / 2);
    this.#extendIn(Math.max(leftMs - leastMs, 0));
  }

  #expireIn(delayMs: number): void {
    this.#expiry = setTimeout(() => {
      // A timer may fire too early, and the wall clock may be changed.
      if (this.#over() === null) this.#expireIn(this.#untilMs - Date.now());
    }, delayMs);
    // The timer must not keep the process alive. If the process exits, the lock expires.
    this.#expiry.unref();
  }

  #extendIn(delayMs: number): void {
    this.#extension = setTimeout(() => void this.#keep(), delayMs);
    this.#extension.unref();
  }

  async #keep(): Promise<void> {
    const { durationMs, settings } = this.#wanted;
    try {
      await this.#extend(durationMs, { ...settings, retryCount: 0 });
    } catch (error) {
      if (this.#givenBack) return;
      if (await saysGone(error)) this.#lost("the Redis lock no longer exists", error);
      // Retry until the lock has expired in Redis.
      else if (this.#untilMs > Date.now()) this.#extendIn(settings.retryDelay);
    }
  }

  #extend(durationMs: number, settings: Settings): Promise<void> {
    const next = this.#extended.then(async () => {
      this.#lock = await this.#redis.extend(this.#lock, durationMs, settings);
      this.#untilMs = this.#lock.expiration;
      this.#plan();
    });
    this.#extended = next.catch(() => {});
    return next;
  }
}

interface Settled {
  readonly attempts: Attempts;
  readonly error: Error | null;
}

async function settled(part: Promise<Attempts>): Promise<Settled> {
  try {
    return { attempts: await part, error: null };
  } catch (error) {
    return { attempts: attemptsOf(error), error: asError(error) };
  }
}
