/**
 * The versions and tags of the log entry format. A number is never reused. Any new command, new
 * flag or new effect of a command requires a new format. The rules of a released format thus never
 * change, and every node applies an entry in the same way, whichever program version the node runs.
 */

/**
 * The newest entry format that this program reads, which is the format of the newest rule in
 * `formats.ts`. The program's version has no influence on it.
 */
export const ENTRY_FORMAT = 13;

/**
 * The format before the newest. Every member must be able to read it, and a leader moves an older
 * log to it automatically. Only the newest format waits for an administrator's request.
 */
export const BASE_ENTRY_FORMAT = 12;

/**
 * The base format of the previous release. During an upgrade, a leader of that release may still
 * write it, but no leader writes an older format.
 */
export const PREVIOUS_BASE_FORMAT = 8;

/**
 * The format that a new state has until its first entry is applied. The value is the format of the
 * first release, whose logs and snapshots can still be opened.
 */
export const FIRST_ENTRY_FORMAT = 2;

/**
 * The command number of a put that keeps the key's value or lease (since format 3). Such a put
 * begins with flags that select what to keep, followed by the normal fields.
 */
export const KEEPING_PUT = 6;

/**
 * The tags that precede a command. Since format 3, the request identity may be preceded by `work`
 * (the node's estimate) and `caller`, in that order. Since format 13, `namespace` may follow them.
 */
export const REQUEST_TAG = {
  none: 0,
  client: 1,
  idempotent: 2,
  work: 3,
  caller: 4,
  namespace: 5,
} as const;
export const SPAN_TAG = { key: 0, bounded: 1, unbounded: 2 } as const;
/** `claim` refers to a claimed work queue item (since format 3). */
export const GRANT_TAG = { none: 0, key: 1, token: 2, lease: 3, queue: 4, claim: 5 } as const;
