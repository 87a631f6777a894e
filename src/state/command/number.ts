/**
 * The numbers of the log entry format. A number is never reused. Additions (a command, a flag,
 * another effect of a known command) belong to a later format. So every node treats an entry of an
 * older format alike, whatever version it runs.
 */

/** The newest entry format that this program reads. */
export const ENTRY_FORMAT = 5;

/**
 * The format that every member can read: that of the oldest release that may run beside this one.
 * A leader writes it until all members have reported that they read a newer one: a node that finds
 * a newer format than its own must stop.
 */
export const BASE_ENTRY_FORMAT = 4;

/**
 * The format of a new state, until an entry is applied. It is that of the first release, whose
 * logs and snapshots can still be opened.
 */
export const FIRST_ENTRY_FORMAT = 2;

/**
 * Since format 3: a put that leaves something unchanged. What it keeps is written before the other
 * fields of a put.
 */
export const KEEPING_PUT = 6;

/**
 * Since format 3: `work`, the command's work as its node estimates it, and `caller`, on whose
 * behalf it comes. They stand in this order, and another tag follows each.
 */
export const REQUEST_TAG = { none: 0, client: 1, idempotent: 2, work: 3, caller: 4 } as const;
export const SPAN_TAG = { key: 0, bounded: 1, unbounded: 2 } as const;
/** `claim` since format 3: that on an item of a work queue. */
export const GRANT_TAG = { none: 0, key: 1, token: 2, lease: 3, queue: 4, claim: 5 } as const;
