/**
 * Implements redlock's API on top of a {@link Taker}, for both `Redlock` and `both`. The locker
 * decides when a lock expires or is released, and which error is thrown. The taker acquires the
 * locks and keeps them alive.
 */
import { EventEmitter } from "node:events";
import { FunctionFailed } from "../core/index.js";
import { ExecutionError } from "./errors.js";
import type { Hold, Taker } from "./hold.js";
import { Lock } from "./lock.js";
import {
  checkDuration,
  checkThreshold,
  DEFAULTS,
  driftMsOf,
  settingsFrom,
  thresholdMsOf,
} from "./settings.js";
import type { ExecutionResult, Routine, Settings } from "./types.js";

export abstract class Locker extends EventEmitter {
  readonly settings: Settings;
  /** @internal */
  abstract readonly taker: Taker;

  /** Throws `INVALID_PARAMETER` for invalid settings. */
  constructor(settings?: Partial<Settings>) {
    super();
    this.settings = settingsFrom(DEFAULTS, settings);
    // Without a listener, an "error" event would crash the process.
    this.on("error", () => {});
  }

  /**
   * Acquires all `resources` atomically, waiting in FIFO order. Unless it is extended, the lock
   * expires `duration` ms after it is granted, measured by this process's clock. If the process
   * dies, the lock is released at most `duration` ms after the last keep-alive.
   *
   * Rejects with an `ExecutionError` if the lock is not granted in time (the `cause` is then a
   * `ResourceLockedError`) or the cluster is unavailable. If `outcome` is "unknown", the lock may
   * have been granted and will expire within `duration`. Rejects with `INVALID_PARAMETER` for
   * invalid arguments, such as a duration below 1,000.
   *
   * @param resources One or more names. Duplicates are ignored.
   * @param duration The TTL of the lease, an integer from 1,000 to 86,400,000 ms.
   * @param settings Overrides the instance's settings for this call.
   */
  async acquire(
    resources: readonly string[],
    duration: number,
    settings?: Partial<Settings>,
  ): Promise<Lock> {
    checkDuration(duration);
    const now = settingsFrom(this.settings, settings);
    const marginMs = driftMsOf(duration, now);
    const wanted = { resources, durationMs: duration, settings: now, marginMs };
    const { hold, attempts } = await this.taker.take(wanted);
    hold.lapseAfter(duration);
    return new Lock(this, resources, hold, attempts);
  }

  /**
   * Releases the lock. `lock` may be an object that `extend` has replaced. Rejects with an
   * `ExecutionError` if the lock was already lost, expired or released, or if no node responds. If
   * no node responds, `outcome` shows whether the lock may still be held, and the client keeps
   * retrying until the lease expires.
   */
  async release(lock: Lock, settings?: Partial<Settings>): Promise<ExecutionResult> {
    const now = settingsFrom(this.settings, settings);
    return { attempts: await Lock.holdOf(lock).giveBack(now) };
  }

  /**
   * Confirms with the cluster that the lock is held, and moves its expiry to `duration` ms from
   * now. The new expiry may be earlier than the old expiry. Returns a new object that replaces
   * `lock`. The lease keeps its original TTL. Rejects with an `ExecutionError` if the lock is no
   * longer held or if no node responds. If no node responds, the expiry is unchanged.
   */
  async extend(lock: Lock, duration: number, settings?: Partial<Settings>): Promise<Lock> {
    checkDuration(duration);
    const now = settingsFrom(this.settings, settings);
    const what = lock.resources.join(", ");
    if (Lock.isReplaced(lock))
      throw new ExecutionError(
        `${what}: this lock object is outdated; use the object that extend() returned`,
        [],
      );
    const hold = Lock.holdOf(lock);
    const attempts = await hold.prolong(duration, now);
    Lock.replace(lock);
    return new Lock(this, lock.resources, hold, attempts);
  }

  /**
   * Acquires the lock, runs `routine`, and releases the lock. The lock is renewed while the routine
   * runs. If the lock is lost, the signal fires with an `ExecutionError` as both its `error` and
   * its `reason`. If renewal fails, the signal fires before any other client can acquire the lock.
   * The lead time is `automaticExtensionThreshold` or a fifth of the duration, whichever is less.
   *
   * If the routine throws, the signal fires with a `FunctionFailed` before the release, and the
   * exception is rethrown whether or not the release succeeds. Otherwise the call returns the
   * routine's result, or rejects with the `ExecutionError` if the lock was lost. A failed release
   * is reported by the "error" event. If the lock cannot be acquired, the call fails with the same
   * errors as `acquire`.
   */
  using<T>(resources: readonly string[], duration: number, routine: Routine<T>): Promise<T>;
  using<T>(
    resources: readonly string[],
    duration: number,
    settings: Partial<Settings>,
    routine: Routine<T>,
  ): Promise<T>;
  async using<T>(
    resources: readonly string[],
    duration: number,
    ...rest: [Routine<T>] | [Partial<Settings>, Routine<T>]
  ): Promise<T> {
    const [settings, routine] = rest.length === 1 ? [undefined, rest[0]] : rest;
    if (typeof routine !== "function") throw new TypeError("using: routine must be a function");
    checkDuration(duration);
    const now = settingsFrom(this.settings, settings);
    checkThreshold(duration, now);
    const marginMs = thresholdMsOf(duration, now);
    const wanted = { resources, durationMs: duration, settings: now, marginMs };
    const { hold, attempts } = await this.taker.take(wanted);
    return this.#run(routine, new Lock(this, resources, hold, attempts), hold, now);
  }

  async #run<T>(routine: Routine<T>, lock: Lock, hold: Hold, settings: Settings): Promise<T> {
    // The "error" event has already reported a failed release.
    const giveBack = (): Promise<unknown> => hold.giveBack(settings).catch(() => {});
    const { signal } = hold;
    let result: T;
    try {
      result = await routine(signal, { lock });
    } catch (error) {
      // The routine's other tasks must stop before the next holder starts.
      hold.abort(new FunctionFailed(lock.resources.join(", "), error));
      await giveBack();
      throw error;
    }
    // Check for a loss when the work finishes, not after the release.
    const lost = hold.signal.error;
    await giveBack();
    if (lost !== undefined) throw lost;
    return result;
  }

  /** Closes the given clients, as redlock does. Held locks are released. */
  async quit(): Promise<void> {
    await this.taker.close();
  }
}
