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
export const KEEP_FLAG = { value: 1, lease: 2 } as const;

/**
 * Since format 3: `work`, the command's work as its node estimates it, and `caller`, on whose
 * behalf it comes. They stand in this order, and another tag follows each.
 */
export const REQUEST_TAG = { none: 0, client: 1, idempotent: 2, work: 3, caller: 4 } as const;
export const LOCK_MODES = ["exclusive", "shared", "permit"] as const;
export const SPAN_TAG = { key: 0, bounded: 1, unbounded: 2 } as const;
/** `claim` since format 3: that on an item of a work queue. */
export const GRANT_TAG = { none: 0, key: 1, token: 2, lease: 3, queue: 4, claim: 5 } as const;
/**
 * All from `keepingPut` on since format 3. `richPut`: a put whose flags say what it has beside a
 * plain one. `leasedAppend`: an append with a lease of its own; the ids of such leases follow the
 * whole transaction. `numberedAppend`: its sequence, followed by the append.
 */
export const STEP_TAG = {
  put: 1,
  append: 2,
  delete: 3,
  range: 4,
  txn: 5,
  keepingPut: 6,
  richPut: 7,
  leasedAppend: 8,
  push: 9,
  ack: 10,
  draw: 11,
  numberedAppend: 12,
} as const;

/** Of `richPut`; the first two are those of `KEEP_FLAG`. */
export const RICH_FLAG = { privateLease: 4, directory: 8, cause: 16 } as const;
export const PUT_CAUSES = ["set", "create", "update", "compareAndSwap", "refresh"] as const;

export const COMPARE_TARGETS = [
  "version",
  "createRevision",
  "modRevision",
  "value",
  "lease",
  "heldBy",
] as const;
export const COMPARE_OPERATORS = ["=", "!=", "<", ">"] as const;
export const SORT_FIELDS = ["key", "value", "version", "createRevision", "modRevision"] as const;

/** Bits of the flags of put and delete. A bit that the format does not know is refused. */
export const WRITE_FLAG = {
  lease: 1,
  prevExistTrue: 2,
  prevExistFalse: 4,
  prevRevision: 8,
  prevValue: 16,
  heldBy: 32,
  prev: 64,
  /** Since format 3. Of a put: its lease is made with it. */
  privateLease: 128,
  /** Since format 3. Of a delete. */
  skipsLocks: 128,
} as const;

export const RANGE_FLAG = {
  limit: 1,
  after: 2,
  descending: 4,
  keysOnly: 8,
  countOnly: 16,
  minCreateRevision: 32,
  maxCreateRevision: 64,
  minModRevision: 128,
  maxModRevision: 256,
  /** This and what follows since format 3. */
  revision: 512,
  whole: 1024,
  countAll: 2048,
} as const;
