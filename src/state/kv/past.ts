/**
 * The difference between a range at a past revision and the live keys. The changed keys are not
 * sorted, because a read returns only one page of them, and a full sort would block the node.
 */
import type { ReadonlyState } from "../replicated-state.js";
import { KeyMap } from "./key-map.js";
import type { KvRecord } from "./record.js";
import { type Bounds, type Layer, within } from "./scan.js";

export interface Past {
  /** The old record of each key that has changed, or null if the key did not exist. */
  readonly changed: ReadonlyMap<string, KvRecord | null>;
  /** How many more keys the range had than it has now. */
  readonly growth: number;
}

/**
 * Visits every change after `revision`. Stops early if more than `limit` keys have changed, because
 * such a read is rejected anyway.
 */
export function pastOf(
  state: ReadonlyState,
  revision: number,
  bounds: Bounds,
  limit: number,
): Past {
  const changed = new Map<string, KvRecord | null>();
  let growth = 0;
  const walk = state.history.walkFrom(revision + 1);
  for (let change = walk.next(); change !== undefined; change = walk.next()) {
    const { key, prev, record } = change;
    if (!within(bounds, key)) continue;
    growth += (prev === null ? 0 : 1) - (record === null ? 0 : 1);
    if (changed.has(key)) continue;
    changed.set(key, prev);
    if (changed.size > limit) break;
  }
  return { changed, growth };
}

export function layerOf({ changed }: Past): Layer {
  const layer: Layer = new KeyMap();
  for (const [key, record] of changed) layer.set(key, record);
  return layer;
}
