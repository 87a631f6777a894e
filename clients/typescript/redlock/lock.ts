/**
 * The lock object that users see. The state is in the `Hold`; this object only tracks whether
 * `extend` has replaced it.
 */
import type { Hold } from "./hold.js";
import type { Locker } from "./locker.js";
import type { Attempts, ExecutionResult, RedlockAbortSignal } from "./types.js";

export class Lock {
  readonly redlock: Locker;
  readonly resources: readonly string[];
  /** The attempts that acquired or extended the lock. */
  readonly attempts: Attempts;
  readonly #hold: Hold;
  #isReplaced = false;

  constructor(redlock: Locker, resources: readonly string[], hold: Hold, attempts: Attempts) {
    this.redlock = redlock;
    this.resources = resources;
    this.attempts = attempts;
    this.#hold = hold;
  }

  /** A value that identifies the grant and is unique to this lock. */
  get value(): string {
    return this.#hold.value;
  }

  /**
   * The fencing token, which is greater than the token of every earlier holder. redlock has no
   * equivalent.
   */
  get token(): number {
    return this.#hold.token;
  }

  /**
   * The `Date.now()` value until which the lock is currently guaranteed. This is the end of the
   * lock's duration or the end of the period covered by the last lease renewal, whichever is
   * earlier. The value is 0 once the lock is released, expired or lost, and after `extend` has
   * replaced this object.
   */
  get expiration(): number {
    return this.#isReplaced ? 0 : this.#hold.expiration;
  }

  /** Fires with an `ExecutionError` when the lock is lost or expires. redlock has no equivalent. */
  get signal(): RedlockAbortSignal {
    return this.#hold.signal;
  }

  /** See `Locker.release`. */
  release(): Promise<ExecutionResult> {
    return this.redlock.release(this);
  }

  /** See `Locker.extend`. */
  extend(duration: number): Promise<Lock> {
    return this.redlock.extend(this, duration);
  }

  /**
   * Returns the lock's `Hold`. The static methods are for use by `Locker` only.
   *
   * @internal
   */
  static holdOf(lock: Lock): Hold {
    return lock.#hold;
  }

  /** @internal */
  static isReplaced(lock: Lock): boolean {
    return lock.#isReplaced;
  }

  /** @internal */
  static replace(lock: Lock): void {
    lock.#isReplaced = true;
  }
}
