/**
 * Combines two locks for the first step of a migration. The combined lock counts as held only while
 * it is held in both Redis and Holdfast. docs/guides/migrating-from-redlock.md explains which
 * programs may run together.
 *
 * The Holdfast lock is acquired first, because it is renewed automatically. If the Redis lock were
 * acquired first, it could expire while the client is waiting for the Holdfast lock. All clients
 * use the same order, so they cannot deadlock. The locks are released in reverse order, so that the
 * next holder of the Holdfast lock finds the Redis lock free.
 */
import { BothHold } from "./both-hold.js";
import { asError, ExecutionError, invalid } from "./errors.js";
import type { Taken, Taker, Wanted } from "./hold.js";
import { Locker } from "./locker.js";
import { acquireInRedis, attemptsOf, type RedisLock, type RedisRedlock } from "./redis.js";
import type { Redlock } from "./redlock.js";
import { namesOf, withoutSpent } from "./settings.js";

/**
 * Creates a locker that acquires each lock from both `redis` and `ours`, under the same names and
 * with the settings of `ours`. A lock's `token` comes from Holdfast and its `value` comes from
 * Redis. If either part is lost, the lock is lost. Acquiring both parts takes at most `retryCount ×
 * (retryDelay + retryJitter)`.
 *
 * The locker forwards the "error" events of `redis` and `ours`, and `quit` closes both of them.
 * Throws `INVALID_PARAMETER` if `redis` is from redlock 4.
 */
export function both<L extends RedisLock>(redis: RedisRedlock<L>, ours: Redlock): Locker {
  checkVersion(redis);
  return new Both(redis, ours);
}

/**
 * Rejects an instance of redlock 4. In that version, `acquire` takes a callback as the third
 * argument and locks have no `attempts`. Using such an instance would acquire Redis locks that are
 * never released.
 */
function checkVersion(redis: object): void {
  if (!("lockWithOptions" in redis)) return;
  const expected = "an instance of redlock 5, not redlock 4";
  throw invalid("redis", `${expected}; run npm install redlock@5.0.0-beta.2`);
}

class Both<L extends RedisLock> extends Locker {
  readonly taker: Taker;

  constructor(redis: RedisRedlock<L>, ours: Redlock) {
    super(ours.settings);
    this.taker = new BothTaker(redis, ours.taker);
    const tell = (error: Error): void => void this.emit("error", error);
    redis.on("error", tell);
    ours.on("error", tell);
  }
}

class BothTaker<L extends RedisLock> implements Taker {
  readonly #redis: RedisRedlock<L>;
  readonly #ours: Taker;

  constructor(redis: RedisRedlock<L>, ours: Taker) {
    this.#redis = redis;
    this.#ours = ours;
  }

  async take(wanted: Wanted): Promise<Taken> {
    const sinceMs = performance.now();
    const { hold, attempts } = await this.#ours.take(wanted);
    const settings = withoutSpent(wanted.settings, performance.now() - sinceMs);
    const names = namesOf(wanted.resources);
    const { durationMs } = wanted;
    const { signal } = hold;
    try {
      const redisWanted = { names, durationMs, settings, signal };
      const lock = await acquireInRedis(this.#redis, redisWanted);
      const taken = new BothHold(this.#redis, hold, lock, wanted);
      if (taken.signal.aborted) await taken.giveBack(settings);
      return { hold: taken, attempts: [...attempts, ...lock.attempts] };
    } catch (error) {
      await hold.giveBack(settings).catch(() => {});
      const message = `${names.join(", ")}: not acquired in Redis: ${asError(error).message}`;
      throw new ExecutionError(message, [...attempts, ...attemptsOf(error)], error);
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#redis.quit(), this.#ours.close()]);
  }
}
