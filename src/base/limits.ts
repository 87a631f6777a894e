/**
 * Limits that several modules share, each with its unit in its name. A module's own limits are in
 * its own table (`STATE_LIMITS`, `REPLICA_LIMITS`, `API_LIMITS`, `PEER_LIMITS`), and the limits
 * that affect clients are in `LIMITS` of holdfast-protocol. The code that enforces a limit defines
 * the error.
 */
const MIB = 1024 * 1024;

export const SHARED_LIMITS = {
  maxMembers: 31,
  maxEntryBytes: 4 * MIB,
  /** The size of one request from a node to another node. */
  maxAskBytes: 8 * MIB,
  /**
   * The unsent data on a client connection. Above this limit reads are rejected, and at twice the
   * limit the connection is closed.
   */
  maxConnectionBacklogBytes: 64 * MIB,
} as const;
