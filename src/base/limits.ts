/**
 * Limits that several modules share. Each name includes the unit. A module keeps its private limits
 * in its own table (`STATE_LIMITS`, `REPLICA_LIMITS`, `API_LIMITS`, `PEER_LIMITS`). Limits that
 * affect clients are in `LIMITS` of holdfast-protocol. The code that enforces a limit also defines
 * the error for exceeding that limit.
 */
const MIB = 1024 * 1024;

export const SHARED_LIMITS = {
  maxMembers: 31,
  maxEntryBytes: 4 * MIB,
  /** The maximum size of a request from one node to another. */
  maxAskBytes: 8 * MIB,
  /** While a snapshot is written, the log may grow by this much more than the snapshot. */
  snapshotLeadBytes: 128 * MIB,
  /**
   * The maximum amount of unsent data on a client connection. Above this limit, the client's read
   * requests are rejected. At twice the limit, the connection is closed.
   */
  maxConnectionBacklogBytes: 64 * MIB,
} as const;
