/** The tags and flag bits of key-value commands in the log. A number is never reused. */

export const KEEP_FLAG = { value: 1, lease: 2 } as const;

/**
 * The tags of transaction steps. `keepingPut` and the tags after it were added in format 3.
 * `richPut` is a put whose flags select further fields. `leasedAppend` is an append with a private
 * lease, whose id is encoded after the whole transaction. `numberedAppend` is a sequence name
 * followed by an append. `deleteWithLocks` was added in format 13.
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
  deleteWithLocks: 13,
} as const;

/** The flags of `richPut`. The values 1 and 2 have the same meaning as in `KEEP_FLAG`. */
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

/** The flags of puts and deletes. A bit that is unknown in the entry's format is rejected. */
export const WRITE_FLAG = {
  lease: 1,
  prevExistTrue: 2,
  prevExistFalse: 4,
  prevRevision: 8,
  prevValue: 16,
  heldBy: 32,
  prev: 64,
  /** Since format 3, for puts only. The put creates a private lease. */
  privateLease: 128,
  /** Since format 3, for deletes only. */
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
  /** This flag and the following flags were added in format 3. */
  revision: 512,
  whole: 1024,
  countAll: 2048,
} as const;
