/**
 * Acquires the Redis part of a combined lock, and declares the types of the npm package `redlock`
 * that this module uses.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { asError, ExecutionError } from "./errors.js";
import type { Attempts, ExecutionResult, ExecutionStats, Settings } from "./types.js";

/** The subset of redlock's `Lock` that is used here. */
export interface RedisLock {
  readonly value: string;
  readonly attempts: Attempts;
  readonly expiration: number;
}

/** The subset of the `Redlock` class of redlock 5 that is used here. */
export interface RedisRedlock<L extends RedisLock = RedisLock> {
  acquire(resources: string[], duration: number, settings?: Partial<Settings>): Promise<L>;
  extend(lock: L, duration: number, settings?: Partial<Settings>): Promise<L>;
  release(lock: L, settings?: Partial<Settings>): Promise<ExecutionResult>;
  on(event: "error", listener: (error: Error) => void): unknown;
  quit(): Promise<void>;
}

export interface RedisWanted {
  readonly names: readonly string[];
  readonly durationMs: number;
  /** `retryCount` is the number of attempts that are left. */
  readonly settings: Settings;
  /** When this signal fires, the attempts stop and the call rejects with the signal's reason. */
  readonly signal: AbortSignal;
}

/**
 * Acquires the lock by calling redlock once per attempt. redlock's own retries are not used,
 * because its `acquire` measures the duration from the first attempt. A lock acquired after many
 * retries would already have expired.
 */
export async function acquireInRedis<L extends RedisLock>(
  redis: RedisRedlock<L>,
  { names, durationMs, settings, signal }: RedisWanted,
): Promise<L> {
  const { retryCount, retryDelay, retryJitter } = settings;
  const once = { ...settings, retryCount: 0 };
  for (let tries = 0; ; tries += 1) {
    signal.throwIfAborted();
    const failure = await tryOnce(redis, [...names], durationMs, once);
    if (!(failure instanceof Error)) return failure;
    if (retryCount !== -1 && tries >= retryCount) throw failure;
    const delayMs = retryDelay + Math.floor((Math.random() * 2 - 1) * retryJitter);
    await sleep(Math.max(delayMs, 0), undefined, { signal }).catch(() => {});
  }
}

async function tryOnce<L extends RedisLock>(
  redis: RedisRedlock<L>,
  names: string[],
  durationMs: number,
  once: Settings,
): Promise<L | Error> {
  try {
    const lock = await redis.acquire(names, durationMs, once);
    if (lock.expiration > Date.now()) return lock;
    await redis.release(lock, once).catch(() => {});
    return new ExecutionError("the lock expired before Redis responded", lock.attempts);
  } catch (error) {
    return asError(error);
  }
}

/** Returns the attempts in a redlock error, or [] for any other error. */
export function attemptsOf(error: unknown): Attempts {
  const { attempts } = error as { readonly attempts?: unknown };
  return Array.isArray(attempts) ? (attempts as Attempts) : [];
}

/** Returns true if Redis reported that the lock is gone, as opposed to failing to respond. */
export async function saysGone(error: unknown): Promise<boolean> {
  const last = await attemptsOf(error).at(-1);
  if (last === undefined) return false;
  return countGone(last) >= last.quorumSize;
}

const countGone = ({ votesAgainst }: ExecutionStats): number =>
  // Compare names, because the class may come from another copy of the package.
  [...votesAgainst.values()].filter(({ name }) => name === "ResourceLockedError").length;
