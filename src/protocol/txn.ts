/**
 * The types of a transaction. They are written by hand because they are recursive. See
 * schemas/txn.ts.
 */
import type { ParamsOf, ResultOf } from "./operations.js";
import type { Guard } from "./shapes.js";

interface Span {
  /** A single key, or the start of a range. Cannot be combined with `prefix`. */
  readonly key?: string;
  /** The range ends before this key. */
  readonly rangeEnd?: string;
  /** Selects all keys from `key` onwards. An alternative to `rangeEnd`. */
  readonly toEnd?: boolean;
  readonly prefix?: string;
}
type Comparison = "=" | "!=" | "<" | ">";

/**
 * For a range, the comparison must hold for every key. An empty range is treated as one absent key:
 * its numbers are 0, it has no lease, and a `value` comparison is always false.
 */
export type Compare =
  | (Span & {
      readonly target: "version" | "createRevision" | "modRevision";
      readonly op: Comparison;
      /** An absent key compares as 0. */
      readonly to: number;
    })
  | (Span & {
      readonly target: "value";
      readonly op: Comparison;
      /** Values compare as bytes, so "10" is less than "9". */
      readonly value: string;
    })
  | (Span & {
      readonly target: "lease";
      readonly op: Comparison;
      /** "0" means no lease. */
      readonly lease: string;
    });

/** The action of an etcd v2 client. `refresh` renews the TTL without changing the value. */
export type PutCause = "set" | "create" | "update" | "compareAndSwap" | "refresh";

/** One step of a transaction. Exactly one of the fields is set. */
export type TxnOperation =
  | {
      readonly put: {
        readonly key: string;
        /** Required unless `keepValue` is set. */
        readonly value?: string;
        readonly lease?: string;
        /** Deletes the key after this time. An alternative to `lease`. */
        readonly ttlMs?: number;
        /** When this key's lease ends, all keys that have this key as a prefix are deleted too. */
        readonly directory?: boolean;
        /** The cause that watchers receive with the put. */
        readonly cause?: PutCause;
        /** The key must exist, and keeps its value. */
        readonly keepValue?: boolean;
        /** The key must exist, and keeps its lease. */
        readonly keepLease?: boolean;
        readonly prev?: boolean;
      };
    }
  | {
      readonly append: {
        readonly prefix: string;
        readonly value: string;
        readonly lease?: string;
        /**
         * Deletes the key after this time. An alternative to `lease`. The key is not a lock
         * request.
         */
        readonly ttlMs?: number;
        /**
         * Uses the next number of this sequence (16 digits) as the key's suffix, instead of the
         * revision.
         */
        readonly sequence?: string;
      };
    }
  | {
      readonly delete: Span & {
        /** With a prefix or a range, also deletes the keys of locks, whose holders lose them. */
        readonly locks?: boolean;
        readonly prev?: boolean;
      };
    }
  | { readonly range: Omit<ParamsOf<"kv.range">, "consistency" | "markLocks"> }
  | { readonly txn: TxnBranches }
  | { readonly push: ParamsOf<"queue.push"> }
  | { readonly ack: Pick<ParamsOf<"queue.ack">, "name" | "token"> }
  | { readonly draw: ParamsOf<"sequence.next"> };

export interface TxnBranches {
  /** All comparisons must be true. An empty list counts as true. */
  readonly compare?: readonly Compare[];
  readonly success?: readonly TxnOperation[];
  readonly failure?: readonly TxnOperation[];
}

export interface TxnParams extends TxnBranches {
  /** The transaction is executed only if this lock is still held, or this item is still claimed. */
  readonly heldBy?: Guard;
  /** Only for transactions that write nothing. */
  readonly consistency?: "linearizable" | "serializable";
}

export type TxnStepResult =
  | { readonly put: ResultOf<"kv.put"> }
  | { readonly append: Omit<ResultOf<"kv.append">, "lease"> & { readonly number?: number } }
  | { readonly delete: ResultOf<"kv.delete"> }
  | { readonly range: ResultOf<"kv.range"> }
  | { readonly txn: TxnResult }
  | { readonly push: ResultOf<"queue.push"> }
  | { readonly ack: ResultOf<"queue.ack"> }
  | { readonly draw: ResultOf<"sequence.next"> };

export interface TxnResult {
  readonly succeeded: boolean;
  readonly revision: number;
  /** One result for each step of the executed branch, in order. */
  readonly results: readonly TxnStepResult[];
}
