/** The types of puts, range reads and transactions, whose codecs are written by hand. */
import type { GrantRef, GuardRef, KeySpan, PrivateLease } from "../command/command.js";
import type { QueueStep } from "../work-queue/step-codec.js";

/**
 * All that are present must hold, else `CONDITION_FAILED` (for `heldBy`: `NOT_HELD` or
 * `NOT_CLAIMED`).
 */
export interface Conditions {
  readonly prevExist?: boolean;
  /** The key's mod revision; 0: the key must not exist. */
  readonly prevRevision?: number;
  readonly prevValue?: string;
  readonly heldBy?: GuardRef;
}

export interface PutCommand extends Conditions, Keeping {
  readonly kind: "kv.put";
  readonly key: string;
  readonly value: string;
  /**
   * The lease to attach the key to. Since format 3 also a private lease, which gives the key a TTL
   * of its own. It ends with the key, or when a later put attaches the key to another lease.
   */
  readonly lease?: string | PrivateLease;
  /** Return the previous record. */
  readonly prev?: boolean;
}

/** What a put leaves unchanged, since format 3. The key must exist then, else `NO_SUCH_KEY`. */
export interface Keeping {
  /** `value` is "" and ignored. */
  readonly keepValue?: boolean;
  /** `lease` is absent. */
  readonly keepLease?: boolean;
}

export type CompareOperator = "=" | "!=" | "<" | ">";

/**
 * Over a range, the comparison must hold for every key in it; an empty range compares as one
 * absent key (as in etcd), which has version and revisions 0 and no lease (""). Its `value` never
 * holds, whatever the operator.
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
      /** For `lease`: "" is none; leases compare as numbers. */
      readonly to: string;
    }
  | { readonly target: "heldBy"; readonly grant: GrantRef; readonly op: "=" | "!=" };

export type SortBy = "key" | "value" | "version" | "createRevision" | "modRevision";

/** A range read, alone or within a transaction. */
export interface RangeQuery {
  readonly span: KeySpan;
  /** The maximum number of records; absent: the state's own limit. */
  readonly limit?: number;
  /** Begin after this key, in the requested order; with `sortBy: "key"` only. */
  readonly after?: string;
  readonly descending?: boolean;
  readonly sortBy?: SortBy;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  /** The keyspace as it was at this revision; within a transaction since format 3. */
  readonly revision?: number;
  /**
   * Refuse with `RESULT_TOO_LARGE` if the response would end before the range and before `limit`.
   * This and the next within a transaction since format 3.
   */
  readonly whole?: boolean;
  /** `count` covers all keys of the range and ignores the bounds on revisions. */
  readonly countAll?: boolean;
}

/**
 * The action of a client of etcd's v2 API. It is stored in the history, for other clients that
 * wait. `refresh`: only the time to live was renewed.
 */
export type PutCause = "set" | "create" | "update" | "compareAndSwap" | "refresh";

export interface PutStep extends Keeping {
  readonly op: "put";
  readonly key: string;
  readonly value: string;
  /** As of `kv.put`; a private one since format 3. */
  readonly lease?: string | PrivateLease;
  readonly prev?: boolean;
  /** Since format 3: when the key's lease ends, all keys that begin with this one go with it. */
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
      /** With a private one (since format 3) the key is no lock request. */
      readonly lease?: string | PrivateLease;
      /** Since format 3: the key ends in the next number of this sequence, in 16 digits. */
      readonly sequence?: string;
    }
  | { readonly op: "delete"; readonly span: KeySpan; readonly prev?: boolean }
  | { readonly op: "range"; readonly query: RangeQuery }
  | { readonly op: "txn"; readonly txn: Txn }
  /** Since format 3. */
  | QueueStep;

/**
 * All comparisons, nested ones too, look at the state before the transaction; steps see earlier
 * steps.
 */
export interface Txn {
  readonly compare: readonly Compare[];
  readonly success: readonly TxnStep[];
  readonly failure: readonly TxnStep[];
}

export interface TxnCommand extends Txn {
  readonly kind: "kv.txn";
  /** The whole command is refused unless this grant is held, or this item claimed. */
  readonly heldBy?: GuardRef;
}
