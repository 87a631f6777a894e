/** Reads the backlog of each priority. */
import type { ObservedState } from "../../observed-state.js";
import { type ItemState, noItems } from "../item.js";
import type { Priority } from "../priorities.js";

export type PrioritiesView = Record<Priority, Record<ItemState, number>>;

/** Returns null unless priorities are turned on, or high or low items remain. */
export function viewPriorities(
  { observed, workQueues }: ObservedState,
  name: string,
): PrioritiesView | null {
  const queue = workQueues.get(name);
  if (queue === undefined) return null;
  const isOn = queue.settings.priorityLabel !== undefined;
  if (!isOn && queue.record.levels === undefined) return null;

  const { high = noItems(), low = noItems() } = observed.ofQueue(queue).levels ?? {};
  const states = Object.keys(queue.counts) as ItemState[];
  if (!isOn && states.every(state => high[state] + low[state] === 0)) return null;

  const normal = { ...queue.counts };
  for (const state of states) normal[state] -= high[state] + low[state];
  return { high: { ...high }, normal, low: { ...low } };
}
