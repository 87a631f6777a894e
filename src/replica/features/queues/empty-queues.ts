/** Finds the queues that are in use, although the state drops a queue whenever it is empty. */
import type { ReadonlyState } from "../../../state/index.js";

/**
 * Returns the sorted names of the queues that have `workers` or are `active`, but that the state
 * does not contain.
 */
export function emptyQueues(
  { workQueues }: ReadonlyState,
  workers: ReadonlyMap<string, unknown> | null | undefined,
  active: readonly string[],
): string[] {
  const names = new Set([...(workers?.keys() ?? []), ...active]);
  return [...names].filter(name => workQueues.get(name) === undefined).sort();
}
