/** Nodes and events of etcd's v2 API, with the fields in etcd's order. */
import { textOf } from "../v3/values.js";

export interface V2Node {
  readonly key?: string;
  readonly value?: string;
  readonly dir?: true;
  readonly expiration?: string;
  readonly ttl?: number;
  readonly nodes?: readonly V2Node[];
  readonly modifiedIndex?: number;
  readonly createdIndex?: number;
}

export type V2Action =
  | "get"
  | "set"
  | "create"
  | "update"
  | "compareAndSwap"
  | "delete"
  | "compareAndDelete"
  | "expire";

export interface V2Event {
  readonly action: V2Action;
  readonly node?: V2Node;
  readonly prevNode?: V2Node;
}

/** A record, from a read or a watch. */
export interface ShownRecord {
  readonly key: string;
  readonly value?: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly lease?: string;
}

/**
 * The expiry fields of a v2 node. Empty if the v2 node has no TTL, or if no leader could report the
 * TTL.
 */
export type Expiration = Pick<V2Node, "expiration" | "ttl">;

/** Computes the expiry fields. As in etcd, `ttl` is omitted if it is 0. */
export function expirationIn(remainingMs: number, nowMs: number): Expiration {
  const ttl = Math.ceil(remainingMs / 1000);
  const expiration = new Date(nowMs + remainingMs).toISOString();
  return ttl > 0 ? { expiration, ttl } : { expiration };
}

export const fileNode = (record: ShownRecord, expiration: Expiration = {}): V2Node => ({
  key: textOf(record.key),
  value: textOf(record.value ?? ""),
  ...expiration,
  modifiedIndex: record.modRevision,
  createdIndex: record.createRevision,
});

/**
 * `record` is the directory's own record if it has one, and otherwise the record of the first key
 * below the directory.
 */
export const directoryNode = (
  path: string,
  record: ShownRecord,
  expiration: Expiration = {},
  nodes: readonly V2Node[] = [],
): V2Node => ({
  key: textOf(path),
  dir: true,
  ...expiration,
  ...(nodes.length === 0 ? {} : { nodes }),
  modifiedIndex: record.modRevision,
  createdIndex: record.createRevision,
});

/** Creates the `node` field of a deletion event. */
export const goneNode = (
  path: string,
  isDirectory: boolean,
  modifiedIndex: number,
  createdIndex: number,
): V2Node => ({
  key: textOf(path),
  ...(isDirectory ? { dir: true } : {}),
  modifiedIndex,
  createdIndex,
});
