/** Tells the state about a doubted jump of the clock, so that no run or item is late. */
import type { ReplicaCore } from "../core.js";

/** Returns the fields to add to a claim on a run, or to a command that can push items. */
export function clockDoubt({ wall }: ReplicaCore): { doubtedMs?: number } {
  const doubtedMs = wall.doubtedMs();
  return doubtedMs === 0 ? {} : { doubtedMs };
}
