/** Public types of the `intercept` option. */
import type { Holder } from "../lock/lock-types.js";

/** A lock request, a request that pushes items, or a worker's attempt at an item or a run. */
export interface Operation {
  readonly kind: "acquire" | "push" | "process" | "run";
  /** The name of the lock, queue or job. If a request has several names, this is the first. */
  readonly name: string;
  /**
   * For `process`, a copy of the item's labels. For `acquire` and `push`, an empty object to which
   * the hook may add labels before it calls `next`. Labels that cannot be stored are omitted.
   */
  readonly labels: Record<string, string>;
  /** The item's id for `process`, or the scheduled time in milliseconds since 1970 for `run`. */
  readonly id?: number;
  /** The attempt number for `process` and `run`, starting at 1. */
  readonly attempt?: number;
  /** For `push`, the number of items in the request. */
  readonly itemCount?: number;
  /** For `acquire`, the holders that the request was last known to wait for. Set during `next`. */
  holders?: readonly Holder[];
}

/**
 * Observes an operation. Call `next` before the first `await`. It starts the operation in the
 * current ambient context, and rejects if the operation fails. The operation runs exactly once and
 * keeps its outcome, whatever the hook returns or throws.
 */
export type Interceptor = (operation: Operation, next: () => Promise<void>) => unknown;
