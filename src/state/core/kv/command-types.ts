/** The types of puts, range reads and transactions, whose codecs are written by hand. */
import type { GrantRef, GuardRef, KeySpan, PrivateLease } from "../../kernel/command/command.js";
import type { QueueStep } from "./queue-step-codec.js";

/**
 * The conditions of a write. Every condition that is given must hold. If `heldBy` does not hold,
 * the command fails with `NOT_HELD` or `NOT_CLAIMED`. If any other condition does not hold, the
 * command fails with `CONDITION_FAILED`.
 */
export interface Conditions {
  readonly prevExist?: boolean;
  /** The key's expected mod revision. A value of 0 means that the key must not exist. */
  readonly prevRevision?: number;
  readonly prevValue?: string;
  readonly heldBy?: GuardRef;
}

export interface PutCommand extends Conditions, Keeping {
  readonly kind: "kv.put";
  readonly key: string;
  readonly value: string;
  /**
   * The lease to attach the key to. Since format 3, the lease can be private, which gives the key
   * its own TTL. A private lease ends when the key is deleted or attached to another lease.
   */
  readonly lease?: string | PrivateLease;
  /** Return the previous record. */
  readonly prev?: boolean;
}

/**
 * Selects the parts of an existing key that a put leaves unchanged (since format 3). If the key
 * does not exist, the put fails with `NO_SUCH_KEY`.
 */
export interface Keeping {
  /** Keeps the value. The put's `value` must be "". */
  readonly keepValue?: boolean;
  /** Keeps the lease. The put's `lease` must be absent. */
  readonly keepLease?: boolean;
}

export type CompareOperator = "=" | "!=" | "<" | ">";

/**
 * A comparison over a range must hold for every key in the range. As in etcd, an empty range is
 * compared like one absent key, whose version and revisions are 0 and whose lease is "". A
 * comparison of an absent key's `value` is false for every operator.
 */
export type Compare =
  | {
      readonly target: "version" | "createRevision" | "modRevision";
      readonly span: KeySpan;
      readonly op: CompareOperator;
      readonly to: number;
    }
  | {
      readonly target: "value" | "lease";
      readonly span: KeySpan;
      readonly op: CompareOperator;
      /** Leases are compared as numbers, and "" means no lease. */
      readonly to: string;
    }
  | { readonly target: "heldBy"; readonly grant: GrantRef; readonly op: "=" | "!=" };

export type SortBy = "key" | "value" | "version" | "createRevision" | "modRevision";

/** A range read, alone or within a transaction. */
export interface RangeQuery {
  readonly span: KeySpan;
  /** The maximum number of records. The default is the state's own limit. */
  readonly limit?: number;
  /** Starts after this key, in the requested order. Requires `sortBy: "key"`. */
  readonly after?: string;
  readonly descending?: boolean;
  readonly sortBy?: SortBy;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  /** Reads the keyspace as of this revision. Transactions support this since format 3. */
  readonly revision?: number;
  /**
   * Fails with `RESULT_TOO_LARGE` instead of truncating the response before `limit` or the end of
   * the range. Transactions support this option and `countAll` since format 3.
   */
  readonly whole?: boolean;
  /**
   * If true, `count` includes all keys of the range, even keys that the revision filters exclude.
   */
  readonly countAll?: boolean;
}

/**
 * The action that a client of etcd's v2 API performed. The action is stored in the history so that
 * it can be reported to watchers. `refresh` means that only the TTL was renewed.
 */
export type PutCause = "set" | "create" | "update" | "compareAndSwap" | "refresh";

export interface PutStep extends Keeping {
  readonly op: "put";
  readonly key: string;
  readonly value: string;
  /** The same as in `kv.put`. Private leases are supported since format 3. */
  readonly lease?: string | PrivateLease;
  readonly prev?: boolean;
  /** When the key's lease ends, deletes every key with this key as its prefix. Since format 3. */
  readonly isDirectory?: boolean;
  /** Since format 3. */
  readonly cause?: PutCause;
}

export type TxnStep =
  | PutStep
  | {
      readonly op: "append";
      readonly prefix: string;
      readonly value: string;
      /** With a private lease (since format 3), the key is not a lock request. */
      readonly lease?: string | PrivateLease;
      /** Appends this sequence's next number to the key, as 16 digits. Since format 3. */
      readonly sequence?: string;
    }
  | {
      readonly op: "delete";
      readonly span: KeySpan;
      readonly prev?: boolean;
      /**
       * Also deletes the lock requests in a range. Before format 13, every step did so, and this
       * field did not exist. Keeping locks needs no field, so a node that has not yet applied the
       * first entry of format 13 cannot end a lock by mistake.
       */
      readonly endsLocks?: boolean;
    }
  | { readonly op: "range"; readonly query: RangeQuery }
  | { readonly op: "txn"; readonly txn: Txn }
  /** Since format 3. */
  | QueueStep;

/**
 * A transaction. All comparisons, including nested comparisons, see the state as it was before the
 * transaction. Each step sees the effects of earlier steps.
 */
export interface Txn {
  readonly compare: readonly Compare[];
  readonly success: readonly TxnStep[];
  readonly failure: readonly TxnStep[];
}

export interface TxnCommand extends Txn {
  readonly kind: "kv.txn";
  /** See `features/queues/doubted-time.ts`. The value may differ between retries. */
  readonly doubtedMs?: number;
  /** The whole command is rejected unless this grant is held or this item is claimed. */
  readonly heldBy?: GuardRef;
}
