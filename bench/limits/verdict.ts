/**
 * The bound: no permitted input stops a node, causes an election, or costs a holder with the
 * default TTL its lock. A node that exits leaves no reading, so `run.ts` reports that failure.
 */
import { DEFAULT_LOG_LIMITS } from "#src/log/options.js";
import { PATIENCE_MS } from "./holder.js";
import type { Reading } from "./node.js";

/** A follower may campaign once its leader has been silent for this long. */
const ELECTION_TIMEOUT_MS = DEFAULT_LOG_LIMITS.raft.electionTicksMin * DEFAULT_LOG_LIMITS.tickMs;

/** Returns how a reading violates the bound, or null if it does not. */
export function violationOf({ longestMs, keepAliveMs }: Reading): string | null {
  if (keepAliveMs >= PATIENCE_MS) return "a holder with the default TTL loses its lock";
  if (longestMs >= ELECTION_TIMEOUT_MS) return "no heartbeat for an election timeout";
  return null;
}
