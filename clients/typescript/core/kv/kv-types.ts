/** Public types of the key-value store. `types.ts` says what holds for all. */
import type { WireParamsOf, WireResultOf } from "holdfast-protocol";
import type { Grant } from "../lock/lock-types.js";
import type { Key, Value } from "../protocol/text.js";
import type { ClaimRef } from "../queue/queue-types.js";
import type { CallOptions, Session } from "../types.js";

/**
 * Conditions of a write: if one is not met, it fails with `CONDITION_FAILED`, `NOT_HELD` or
 * `NOT_CLAIMED`.
 */
export interface Guard {
  /** The key's `modRevision`, or that it is absent, or that it exists. */
  readonly ifRevision?: number | "absent" | "exists";
  /**
   * Only while this grant is held, or this item of a work queue claimed: checked by the cluster, at
   * the write itself.
   */
  readonly heldBy?: Grant | ClaimRef;
}

export interface PutOptions extends Guard, CallOptions {
  /** The key is deleted when this session's lease ends. Without it the key stays forever. */
  readonly session?: Session;
  /**
   * Instead of `session`: the key is deleted after this time, 1,000 … 86,400,000. A later put of
   * the key replaces this setting.
   */
  readonly ttlMs?: number;
}

export interface Kv {
  /**
   * The key's record, or null. `serializable` reads the connected node's state, which may be
   * behind.
   */
  get(
    key: Key,
    options?: CallOptions & { readonly consistency?: "linearizable" | "serializable" },
  ): Promise<Entry | null>;
  put(
    key: Key,
    value: Value,
    options?: PutOptions,
  ): Promise<{ readonly revision: number; readonly created: boolean }>;
  /** Whether the key existed. */
  delete(key: Key, options?: Guard & CallOptions): Promise<boolean>;
  /** Creates `<prefix>/<20 digits>`; the numbers grow in the order of the writes. */
  append(
    prefix: Key,
    value: Value,
    options?: CallOptions & Pick<Guard, "heldBy"> & { readonly session?: Session },
  ): Promise<{ readonly key: string; readonly revision: number }>;
  /**
   * All keys with a prefix, in order, as of one moment. Pages by itself, up to 20,000 entries
   * ahead. Throws `HISTORY_GONE` if a longer list takes so long that the cluster no longer knows
   * that moment: collect the entries first, then work on them.
   */
  list(options: ListOptions): EntryList;
  /**
   * Every change from `from` on (absent: from this call), each once, in order, through lost
   * connections. To read what is there and then follow it: `from: list.revision + 1`.
   */
  watch(options: WatchOptions): AsyncIterable<Change>;
  /** All keys with a prefix as a map that follows the cluster: for configuration, say. */
  live(options: LiveMapOptions): Promise<LiveMap>;
  /** Compares, then executes one of two branches, all at one revision. */
  txn(txn: Txn, options?: CallOptions): Promise<TxnResult>;
}

export interface EntryList extends AsyncIterable<Entry> {
  /** The revision of the entries; 0 until the first of them, or the end, was read. */
  readonly revision: number;
}

export interface ListOptions extends CallOptions {
  readonly prefix: Key;
  /** Omit the values, which are "" then. */
  readonly keysOnly?: boolean;
  readonly order?: "ascend" | "descend";
}

export interface WatchOptions {
  /** One key. Exactly one of `key` and `prefix` is given. */
  readonly key?: Key;
  /** All keys that begin with it. */
  readonly prefix?: Key;
  /**
   * The first revision to report, inclusive; 0: from now on. `HISTORY_GONE` if it is no longer in
   * the history.
   */
  readonly from?: number;
  readonly signal?: AbortSignal;
}

/** A key with its value and revisions. A spread copy lacks the two `Uint8Array`s. */
export interface Entry {
  /** As text; bytes that are not UTF-8 become U+FFFD. */
  readonly key: string;
  /** The exact bytes. */
  readonly keyBytes: Uint8Array;
  /** As text; bytes that are not UTF-8 become U+FFFD. */
  readonly value: string;
  /** The exact bytes. */
  readonly bytes: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  /** How often it was written since it was created. */
  readonly version: number;
  readonly lease?: string;
}

/** One change of one key. */
export interface Change extends Entry {
  readonly kind: "put" | "delete";
  /** The revision of the change; several changes may have the same. */
  readonly revision: number;
  /** Why the key was deleted: deleted, released, expired, revoked, broken. Absent for puts. */
  readonly cause?: string;
}

/** As in docs/reference/protocol.md, `kv.txn`; keys and values are text or bytes. */
export type Txn = WireParamsOf<"kv.txn">;

export type TxnResult = WireResultOf<"kv.txn">;

/** What a condition gives that holds. */
export type Truthy<T> = Exclude<T, undefined | null | false | 0 | "">;

export interface LiveMapOptions extends CallOptions {
  /** All keys that begin with it. */
  readonly prefix: string;
  /** Ends the map, as `close` does. */
  readonly signal?: AbortSignal;
}

/**
 * All keys with a prefix, by what follows the prefix. It is as the cluster was at one revision, and
 * moves on by whole revisions: what a transaction writes appears together. While the cluster cannot
 * be reached it stays as it is.
 */
export interface LiveMap extends Iterable<readonly [string, Entry]> {
  readonly prefix: string;
  /** The revision that it shows. */
  readonly revision: number;
  readonly size: number;
  /** The value as text. */
  get(name: string): string | undefined;
  entry(name: string): Entry | undefined;
  /** Called after each step, with the names that changed. Returns what removes the callback. */
  onChange(listener: (names: readonly string[]) => void): () => void;
  /**
   * Resolves with the first result of `condition` that is truthy: it is called now, and after each
   * step. Rejects when the map ends, or with the reason of `signal`.
   */
  until<T>(
    condition: (map: LiveMap) => T,
    options?: Pick<CallOptions, "signal">,
  ): Promise<Truthy<T>>;
  /** Fires when the map is no longer updated: it was closed, or the cluster refuses changes. */
  readonly signal: AbortSignal;
  close(): void;
}

/** An instance of a service. */
export interface Member<T> {
  readonly id: string;
  readonly value: T;
  /** Later ones have greater numbers. */
  readonly createRevision: number;
}

/** The live instances of a service, kept up to date. */
export interface Members<T> {
  /** The longest registered first, alike for all who look. Another list after each change. */
  readonly list: readonly Member<T>[];
  onChange(listener: (list: readonly Member<T>[]) => void): () => void;
  /** As {@link LiveMap.until}. */
  until<R>(
    condition: (list: readonly Member<T>[]) => R,
    options?: Pick<CallOptions, "signal">,
  ): Promise<Truthy<R>>;
  /** Fires when the list changes no more. */
  readonly signal: AbortSignal;
  close(): void;
}

export interface RegisterOptions extends CallOptions {
  /** Names the instance, without a slash; default: a random one. */
  readonly id?: string;
  /** When the process dies, others see that after so long; default: the client's `ttlMs`. */
  readonly ttlMs?: number;
}

/** An instance that is registered while its process lives. */
export interface Registration<T> extends AsyncDisposable {
  readonly id: string;
  /**
   * Fires when it is registered no more and does not come back: another process has registered with
   * its id (a `LockLostError`), or it was ended.
   */
  readonly signal: AbortSignal;
  /** Changes what others see. */
  update(value: T, options?: CallOptions): Promise<void>;
  /** Others see at once that it is gone. Never rejects. */
  end(): Promise<void>;
}

/** The instances of one service. Values are JSON. */
export interface Registry<T = unknown> {
  readonly name: string;
  /**
   * Registers an instance: its address, say. If the cluster was out of reach for so long that the
   * instance was taken for dead, or if its key was deleted, it is registered again by itself. With
   * an `id` that another process has, this one replaces it.
   */
  register(value: T, options?: RegisterOptions): Promise<Registration<T>>;
  members(options?: CallOptions): Promise<Members<T>>;
}
