/**
 * The bound: no permitted input stops a node, causes an election, or costs a holder with the
 * default TTL its lock. A node that exits leaves no reading, so `run.ts` reports that failure.
 */
import { DEFAULT_LOG_LIMITS } from "#src/log/options.js";
import { PATIENCE_MS } from "./holder.js";
import type { Reading } from "./node.js";

const { raft, tickMs } = DEFAULT_LOG_LIMITS;
/** A follower may campaign after an iteration this long, if a heartbeat was due when it began. */
const MAX_SILENCE_MS = (raft.electionTicksMin - raft.heartbeatTicks) * tickMs;

/** Returns how a reading violates the bound, or null if it does not. */
export function violationOf({ longestMs, keepAliveMs }: Reading): string | null {
  if (keepAliveMs >= PATIENCE_MS) return "a holder with the default TTL loses its lock";
  if (longestMs >= MAX_SILENCE_MS) return "no heartbeat for an election timeout";
  return null;
}
