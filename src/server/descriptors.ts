/**
 * Derives the limit on client connections from the limit on file descriptors. Each connection uses
 * a descriptor. If clients used up all descriptors, the node could not open its next log file and
 * would stop.
 *
 * Node raises the soft limit to the hard limit at startup, so the value read here is final. The
 * value is read from /proc, so connections are limited in this way only on Linux.
 */
import { readFileSync } from "node:fs";
import { SHARED_LIMITS } from "../base/limits.js";
import { PEER_LIMITS } from "../peer/contract.js";

/** Descriptors for Node itself (about 25), the log, snapshots and listeners. */
const OWN = 64;
/**
 * Descriptors for one outgoing and one incoming connection per member, and for snapshot transfers.
 */
const PEERS = 2 * SHARED_LIMITS.maxMembers + 2;
/** The number of descriptors that are never available to clients. */
export const RESERVED = OWN + PEERS + PEER_LIMITS.maxUnknownConnections;

/** Descriptors for a socket thread's own event loop and its listening sockets. */
const PER_THREAD = 8;

/** The minimum number of connections, so that an operator can always connect. */
const LEAST = 16;

/** Extracts the soft limit on open files from /proc/<pid>/limits. Returns null if there is none. */
export function openFilesIn(limits: string): number | null {
  const soft = /^Max open files +(\d+) /m.exec(limits)?.[1];
  return soft === undefined ? null : Number(soft);
}

export function descriptorsAllowed(): number | null {
  try {
    return openFilesIn(readFileSync("/proc/self/limits", "latin1"));
  } catch {
    return null; // This system has no /proc.
  }
}

/**
 * Returns the maximum number of client connections, or null if all `wanted` connections fit.
 * `threads` is the number of socket threads.
 */
export function connectionsWithin(
  allowed: number | null,
  wanted: number,
  threads = 0,
): number | null {
  const reserved = RESERVED + threads * PER_THREAD;
  if (allowed === null || allowed - reserved >= wanted) return null;
  return Math.max(LEAST, allowed - reserved);
}
