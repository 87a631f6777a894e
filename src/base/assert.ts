/**
 * Assertions that stay enabled in production. A failed assertion always indicates a bug, never a
 * user's mistake. The error is not caught, so the process exits before the bug can do harm.
 */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/** Throws {@link AssertionError} unless `condition` holds. `message` says what must hold. */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/** Marks a branch that the types prove impossible; throws if it is reached anyway. */
export function unreachable(value: never, where: string): never {
  throw new AssertionError(`${where}: unreachable value ${String(value)}`);
}
