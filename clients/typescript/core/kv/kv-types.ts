/** Public types of the key-value store. See `types.ts` for general conventions. */
import type { WireParamsOf, WireResultOf } from "holdfast-protocol";
import type { Grant } from "../lock/lock-types.js";
import type { Key, Value } from "../protocol/text.js";
import type { ClaimRef } from "../queue/queue-types.js";
import type { CallOptions, Session } from "../types.js";

/**
 * Conditions for a write. If a condition is not met, the write fails with `CONDITION_FAILED`,
 * `NOT_HELD` or `NOT_CLAIMED`.
 */
export interface Guard {
  /**
   * Writes only if the key has this `modRevision`. With `"absent"`, the key must not exist. With
   * `"exists"`, the key must exist.
   */
  readonly ifRevision?: number | "absent" | "exists";
  /**
   * Writes only if this lock is still held, or this queue item is still claimed. The cluster checks
   * the condition atomically with the write.
   */
  readonly heldBy?: Grant | ClaimRef;
}

export interface PutOptions extends Guard, CallOptions {
  /** Deletes the key when this session is closed or its lease expires. */
  readonly session?: Session;
  /**
   * Deletes the key after this many milliseconds, from 1,000 to 86,400,000. Cannot be combined with
   * `session`. A later put of the key replaces this setting.
   */
  readonly ttlMs?: number;
  /**
   * Keeps the key's current session or TTL, which a put otherwise removes. Fails with `NO_SUCH_KEY`
   * if the key does not exist. Cannot be combined with `session` or `ttlMs`.
   */
  readonly keepLease?: boolean;
}

export interface GetOptions extends CallOptions {
  /** A `serializable` read uses the connected node's local state, which may be stale. */
  readonly consistency?: "linearizable" | "serializable";
  /**
   * Reads the key as it was at this revision. Fails with `HISTORY_GONE` if the revision is no
   * longer in the history.
   */
  readonly revision?: number;
}

export interface Kv {
  /** Returns the key's entry, or null if the key does not exist. */
  get(key: Key, options?: GetOptions): Promise<Entry | null>;
  put(
    key: Key,
    value: Value,
    options?: PutOptions,
  ): Promise<{ readonly revision: number; readonly created: boolean }>;
  /** Deletes the key. Resolves with true if the key existed. */
  delete(key: Key, options?: Guard & CallOptions): Promise<boolean>;
  /** Creates the key `<prefix>/<20 digits>`. The number increases with each write. */
  append(
    prefix: Key,
    value: Value,
    options?: Omit<PutOptions, "ifRevision" | "keepLease">,
  ): Promise<{ readonly key: string; readonly revision: number }>;
  /**
   * Lists all keys with a prefix, in order, at a single revision. Pages are fetched automatically,
   * up to 20,000 entries ahead of the consumer. If the list has more entries than that and is
   * consumed slowly, its revision may be compacted out of the history. The iteration then throws
   * `HISTORY_GONE`. To avoid this error, collect the entries before processing them.
   */
  list(options: ListOptions): EntryList;
  /**
   * Yields every change exactly once and in order, even across reconnects. Starts at revision
   * `from`, or by default with this call, so that it reports the client's later writes. To list
   * keys and then follow their changes, pass `from: list.revision + 1`.
   */
  watch(options: WatchOptions): AsyncIterable<Change>;
  /**
   * Returns an automatically updated map of all keys with a prefix. Use it for configuration, for
   * example.
   */
  live(options: LiveMapOptions): Promise<LiveMap>;
  /** Evaluates the comparisons and then executes one of two branches, all at a single revision. */
  txn(txn: Txn, options?: CallOptions): Promise<TxnResult>;
}

export interface EntryList extends AsyncIterable<Entry> {
  /** The revision at which the keys are listed, or 0 until the first page has arrived. */
  readonly revision: number;
}

export interface ListOptions extends CallOptions {
  readonly prefix: Key;
  /** Omits the values. Each entry then has the value "". */
  readonly keysOnly?: boolean;
  readonly order?: "ascend" | "descend";
}

export interface WatchOptions {
  /** Watches a single key. Pass either `key` or `prefix`. */
  readonly key?: Key;
  /** Watches all keys with this prefix. */
  readonly prefix?: Key;
  /**
   * The first revision to report, inclusive, or 0 to start now. The watch fails with `HISTORY_GONE`
   * if the revision is no longer in the history.
   */
  readonly from?: number;
  readonly signal?: AbortSignal;
}

/**
 * A key with its value and revisions. `keyBytes` and `bytes` are getters, so `{ ...entry }` does
 * not copy them.
 */
export interface Entry {
  /** The key as a string. Invalid UTF-8 is replaced with U+FFFD. */
  readonly key: string;
  /** The key as raw bytes. */
  readonly keyBytes: Uint8Array;
  /** The value as a string. Invalid UTF-8 is replaced with U+FFFD. */
  readonly value: string;
  /** The value as raw bytes. */
  readonly bytes: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  /** The number of writes to the key since it was created. */
  readonly version: number;
  readonly lease?: string;
}

/** One change of one key. */
export interface Change extends Entry {
  readonly kind: "put" | "delete";
  /** The revision of the change. Several changes can share a revision. */
  readonly revision: number;
  /** Why the key was deleted: deleted, released, expired, revoked, broken. Absent for puts. */
  readonly cause?: string;
}

/**
 * A transaction; see `kv.txn` in docs/reference/operations.md. Keys and values are strings or
 * bytes.
 */
export type Txn = WireParamsOf<"kv.txn">;

export type TxnResult = WireResultOf<"kv.txn">;

/** The type of the value that a condition returns when it is satisfied. */
export type Truthy<T> = Exclude<T, undefined | null | false | 0 | "">;

export interface LiveMapOptions extends CallOptions {
  /** The prefix of the keys that the map contains. */
  readonly prefix: string;
  /** Closes the map when aborted. */
  readonly signal?: AbortSignal;
}

/**
 * A map of all keys with a prefix, indexed by the part of the key after the prefix. The map always
 * reflects a single revision, so the writes of a transaction become visible together. While the
 * cluster is unreachable, the map keeps its last contents.
 */
export interface LiveMap extends Iterable<readonly [string, Entry]> {
  readonly prefix: string;
  /** The revision that the map currently reflects. */
  readonly revision: number;
  readonly size: number;
  /** Returns the value as a string. */
  get(name: string): string | undefined;
  entry(name: string): Entry | undefined;
  /**
   * Calls `listener` after each update, with the names that changed. Returns a function that
   * removes the listener.
   */
  onChange(listener: (names: readonly string[]) => void): () => void;
  /**
   * Evaluates `condition` now and after each update, and resolves with its first truthy result.
   * Rejects if the map stops updating or `signal` is aborted.
   */
  until<T>(
    condition: (map: LiveMap) => T,
    options?: Pick<CallOptions, "signal">,
  ): Promise<Truthy<T>>;
  /** Fires when the map stops updating, because it was closed or its watch failed permanently. */
  readonly signal: AbortSignal;
  close(): void;
}

/** An instance of a service. */
export interface Member<T> {
  readonly id: string;
  readonly value: T;
  /** Instances that registered later have a higher `createRevision`. */
  readonly createRevision: number;
}

/** The live instances of a service, kept up to date. */
export interface Members<T> {
  /**
   * The instances, oldest registration first. All clients see the same order. Each change produces
   * a new array.
   */
  readonly list: readonly Member<T>[];
  onChange(listener: (list: readonly Member<T>[]) => void): () => void;
  /** See {@link LiveMap.until}. */
  until<R>(
    condition: (list: readonly Member<T>[]) => R,
    options?: Pick<CallOptions, "signal">,
  ): Promise<Truthy<R>>;
  /** Fires when the list stops updating. */
  readonly signal: AbortSignal;
  close(): void;
}

export interface RegisterOptions extends CallOptions {
  /** The id of the instance, which must not contain a slash. Default: a random id. */
  readonly id?: string;
  /** How long the instance stays listed after its process dies. Default: the client's `ttlMs`. */
  readonly ttlMs?: number;
}

/** A service instance that stays registered for as long as its process is alive. */
export interface Registration<T> extends AsyncDisposable {
  readonly id: string;
  /**
   * Fires when `end` is called, or with a `LockLostError` when another process registers with the
   * same id. A replaced instance registers again once the other process has left, and then has a
   * new signal. Call `end` to prevent that.
   */
  readonly signal: AbortSignal;
  /** Replaces the value that other clients see. Rejects while another process has the id. */
  update(value: T, options?: CallOptions): Promise<void>;
  /** Unregisters the instance immediately. Never rejects. */
  end(): Promise<void>;
}

/** The instances of one service. Values are JSON. */
export interface Registry<T = unknown> {
  readonly name: string;
  /**
   * Registers an instance with a value, such as its address. The client registers the instance
   * again automatically if the instance's lease expires during an outage or its key is deleted. If
   * another process is registered with the same `id`, this registration replaces the other
   * process's registration until this registration ends.
   */
  register(value: T, options?: RegisterOptions): Promise<Registration<T>>;
  members(options?: CallOptions): Promise<Members<T>>;
}
