/** Helpers for abort listeners and user-supplied callbacks. */

type Callback = () => void;

const listenersOf = new WeakMap<AbortSignal, SharedListener>();

/**
 * Shares one listener on an `AbortSignal` among any number of callbacks. Programs pass one signal
 * to many concurrent calls, and Node warns of a memory leak above ten listeners.
 */
class SharedListener {
  readonly #signal: AbortSignal;
  readonly #callbacks = new Set<Callback>();

  constructor(signal: AbortSignal) {
    this.#signal = signal;
    signal.addEventListener("abort", this.#fire);
  }

  add(callback: Callback): void {
    this.#callbacks.add(callback);
  }

  remove(callback: Callback): void {
    this.#callbacks.delete(callback);
    if (this.#callbacks.size === 0) this.#stop();
  }

  readonly #fire = (): void => {
    this.#stop();
    // If a callback removes a later callback, the removed callback is skipped.
    for (const callback of this.#callbacks) callback();
  };

  #stop(): void {
    this.#signal.removeEventListener("abort", this.#fire);
    if (listenersOf.get(this.#signal) === this) listenersOf.delete(this.#signal);
  }
}

/** Runs the callback once when `signal` fires. Returns a function that removes the callback. */
export function onAbort(signal: AbortSignal, callback: Callback): () => void {
  const shared = listenersOf.get(signal) ?? new SharedListener(signal);
  listenersOf.set(signal, shared);
  // Wrap the callback in a new function, because the listener's set would otherwise store a
  // callback only once even if it is added several times.
  const own = (): void => callback();
  shared.add(own);
  return () => shared.remove(own);
}

/**
 * Invokes a user-supplied callback. If the callback throws, the exception is rethrown separately as
 * an uncaught error, so that it cannot interrupt the client's own code.
 */
export function notify<T>(callback: (value: T) => void, value: T): void {
  try {
    callback(value);
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}

/**
 * Invokes a user's error callback, and calls `fallback` if the callback throws or rejects. A faulty
 * callback must neither stop a worker nor hide the failure that it was given.
 */
export function callOr(callback: () => unknown, fallback: (error: unknown) => void): void {
  new Promise(resolve => resolve(callback())).catch(fallback);
}
