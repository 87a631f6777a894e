/** Public types of partitions. See `types.ts` for general conventions. */
import type { Held } from "../lock/lock-types.js";
import type { Key } from "../protocol/text.js";
import type { CallOptions } from "../types.js";

export interface PartitionsOptions {
  /** The number of partitions, from 1 to 8,192. All workers must pass the same number. */
  readonly count: number;
  /**
   * How long the set's workers must stay the same before the cluster takes partitions from a live
   * worker. Default: the set's current value, which starts at 5,000.
   */
  readonly settleMs?: number;
}

/** A handle for a set of partitions, which the cluster divides evenly among the set's workers. */
export interface Partitions {
  readonly name: string;
  readonly count: number;
  /**
   * Joins the set, and calls `fn` for each partition that this worker owns. `fn` should run until
   * `partition.signal` fires. If `fn` returns or throws earlier, the worker keeps the partition and
   * calls `fn` again after a pause that grows from 1 s to 30 s.
   *
   * Continues through outages of any length, and resolves once the `signal` option has stopped the
   * worker or the client is closed. Rejects after a permanent error such as `COUNT_MISMATCH`, and
   * with `StuckError` if `fn` does not stop.
   */
  work(fn: (partition: Partition) => unknown, options?: PartitionWorkOptions): Promise<void>;
  /** Returns the index of the partition that `key` belongs to, without sending a request. */
  partitionOf(key: Key): number;
  /** Returns the workers and their partitions. Rejects with `NO_SUCH_SET` before the first join. */
  inspect(options?: CallOptions): Promise<PartitionsInfo>;
}

export interface PartitionWorkOptions {
  /** Stops the worker, which hands over all of its partitions. */
  readonly signal?: AbortSignal;
  /**
   * How long a function may continue during a hand-over before it is reported as stuck. The
   * partition stays locked until the function returns or the client is closed. May be Infinity.
   * Default: 30,000.
   */
  readonly graceMs?: number;
  /** How long a crashed worker keeps its partitions. Default: the client's `ttlMs`. */
  readonly ttlMs?: number;
  /** Receives the errors of the function, which are logged by default, and `StuckError`. */
  onError?(error: unknown, partition: Partition): void;
}

/** An owned partition, which is the held lock `<set>/<index>`. The worker releases the lock. */
export interface Partition extends Held {
  /** From 0 to `count - 1`. */
  readonly index: number;
  readonly count: number;
  /**
   * Fires when the function must stop. The reason is a `HandOverAsked` if the partition is still
   * held, so that the function can save its progress, and a `LockLostError` if it is lost. The
   * signal also fires with a `FunctionFailed` when the function throws, and the next call then has
   * a new signal.
   */
  readonly signal: AbortSignal;
  /** Fires with a `LockLostError` if the lock is lost, even during a hand-over. */
  readonly lossSignal: AbortSignal;
}

export interface PartitionsInfo {
  readonly name: string;
  readonly count: number;
  readonly settleMs: number;
  readonly workers: readonly PartitionWorkerInfo[];
  /** The partitions that no client holds. */
  readonly unowned: readonly number[];
  readonly revision: number;
}

export interface PartitionWorkerInfo {
  readonly lease: string;
  readonly owner?: string;
  /** False for a holder that is not a member of the set, such as a worker that is stopping. */
  readonly joined: boolean;
  /** The worker's share, which differs from `held` while partitions are moving. */
  readonly assigned: readonly number[];
  readonly held: readonly number[];
}
