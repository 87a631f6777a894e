/**
 * Coroutines let callback-based operations be written as sequential code. Promises cannot be used
 * for that, because the simulator's event loop has no microtasks. A generator yields an operation
 * to start, and is resumed with the result or with a thrown StorageError. Use coroutines only for
 * recovery and background work, never on the hot path.
 */
import { assert } from "../base/assert.js";
import type { DiskDone, DiskError, DiskResult } from "../base/disk.js";
import type { StorageFailure } from "./contract.js";
import { diskFailure, StorageError } from "./failure.js";

type Resume = (error: DiskError | null, value: unknown) => void;
export type Start = (resume: Resume) => void;
export type Coroutine<T> = Generator<Start, T, unknown>;

/** Waits for an operation and returns its result. */
export function* value<T>(start: (done: DiskResult<T>) => void): Coroutine<T> {
  // The value of a `yield` is untyped, so this cast restores the result type.
  return (yield start as Start) as T;
}

/** Waits for an operation that has no result. */
export function* done(start: (done: DiskDone) => void): Coroutine<void> {
  yield start as Start;
}

/**
 * Runs `coroutine` to completion and calls `finished` once. Assertion errors propagate to the
 * caller.
 */
export function run<T>(
  coroutine: Coroutine<T>,
  finished: (failure: StorageFailure | null, value: T | null) => void,
): void {
  let completed: { error: DiskError | null; value: unknown } | null = null;
  let stepping = false;
  const resume: Resume = (error, result) => {
    assert(completed === null, "a step completes once");
    completed = { error, value: result };
    if (!stepping) advance();
  };
  // Use a loop instead of recursion, so that operations that complete synchronously do not grow the
  // stack.
  const advance = (): void => {
    stepping = true;
    while (completed !== null) {
      const { error, value: sent }: { error: DiskError | null; value: unknown } = completed;
      completed = null;
      const next = proceed(coroutine, error, sent);
      if ("failure" in next) {
        finished(next.failure, null);
        return;
      }
      if (next.done === true) {
        finished(null, next.value);
        return;
      }
      next.value(resume);
    }
    stepping = false;
  };
  completed = { error: null, value: undefined };
  advance();
}

function proceed<T>(
  coroutine: Coroutine<T>,
  error: DiskError | null,
  sent: unknown,
): IteratorResult<Start, T> | { failure: StorageFailure } {
  try {
    return error === null
      ? coroutine.next(sent)
      : coroutine.throw(new StorageError(diskFailure(error)));
  } catch (thrown) {
    if (thrown instanceof StorageError) return { failure: thrown.failure };
    throw thrown;
  }
}
