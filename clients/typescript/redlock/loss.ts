/**
 * The abort signal of a lock. The signal fires once, with the same error as both its `reason`
 * and its `error`.
 */
import { ExecutionError } from "./errors.js";
import type { RedlockAbortSignal } from "./types.js";

export class Loss {
  readonly #controller = new AbortController();
  #error: ExecutionError | null = null;

  get signal(): RedlockAbortSignal {
    return this.#controller.signal;
  }

  get error(): ExecutionError | null {
    return this.#error;
  }

  /** Fires the signal. Only the first call has an effect. */
  declare(message: string, cause?: unknown): ExecutionError {
    if (this.#error !== null) return this.#error;
    const error = new ExecutionError(message, [], cause);
    this.#error = error;
    this.abort(error);
    return error;
  }

  /** Fires the signal without declaring the lock lost. */
  abort(reason: Error): void {
    // Set `error` before the listeners run.
    this.signal.error ??= reason;
    this.#controller.abort(reason);
  }
}
