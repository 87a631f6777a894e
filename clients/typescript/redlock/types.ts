/**
 * The types of the npm package `redlock` 5, adapted to Holdfast clients. Times are in milliseconds.
 * The classes are in `redlock.ts`, `lock.ts` and `errors.ts`.
 */
import type { Client } from "../core/index.js";
import type { Lock } from "./lock.js";

/**
 * The subset of a Holdfast client that is used. Every client from `holdfast-client` provides it.
 */
export type HoldfastClient = Pick<Client, "session" | "close">;

export interface Settings {
  /**
   * Sets the safety margin of a lock from `acquire`. The lock counts as lost `duration ×
   * driftFactor + 2` ms before its lease expires. This margin is in addition to the 1 % allowed for
   * clock drift. Must be at least 0 and less than 0.5. Default: 0.01.
   */
  readonly driftFactor: number;
  /**
   * The client waits up to `retryCount × (retryDelay + retryJitter)` for the lock. It does not
   * poll, so only the product matters. Use 0 to fail immediately. With -1, or a product above
   * 2,147,483,647 ms, the wait is unlimited. Default: 10.
   */
  readonly retryCount: number;
  /** See `retryCount`. Default 200. */
  readonly retryDelay: number;
  /** See `retryCount`. Default 100. */
  readonly retryJitter: number;
  /**
   * In `using`, the signal fires this long before the lease can expire. The effective value is
   * capped at a fifth of the duration. Must be at least 100 ms less than the duration. Default:
   * 500.
   */
  readonly automaticExtensionThreshold: number;
}

/** The votes of one attempt. A Holdfast cluster provides its own quorum and casts a single vote. */
export interface ExecutionStats {
  readonly membershipSize: number;
  readonly quorumSize: number;
  readonly votesFor: Set<unknown>;
  readonly votesAgainst: Map<unknown, Error>;
}

export type Attempts = readonly Promise<ExecutionStats>[];

export interface ExecutionResult {
  readonly attempts: Attempts;
}

/**
 * Aborted when the lock is lost, with the same `ExecutionError` as its `error` and `reason`. If the
 * routine of `using` throws, both are a `FunctionFailed`.
 */
export type RedlockAbortSignal = AbortSignal & { error?: Error };

export interface UsingContext {
  /** The lock that is held while the routine runs. Use it to read the fencing `token`. */
  readonly lock: Lock;
}

export type Routine<T> = (signal: RedlockAbortSignal, context: UsingContext) => T | Promise<T>;
