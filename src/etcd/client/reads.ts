/** Reads all keys, leases and recent changes of an etcd cluster, in the node's representation. */
import { RpcError, STATUS } from "../grpc/status.js";
import { ENUMS, type Message } from "../v3/messages.js";
import { byteString, bytesOf, hexOf, int64, numberOf } from "../v3/values.js";
import type { EtcdClient, Method, ResponseOf } from "./client.js";

export type EtcdCalls = Pick<EtcdClient, "call" | "watch">;

export interface EtcdKey {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** The lease ID in hex, or "" if the key has no lease. */
  readonly lease: string;
}

const ALL_KEYS = { key: bytesOf("\0"), range_end: bytesOf("\0") } as const;

/** Returns the current revision, and the number of keys at that revision. */
export async function readPosition(etcd: EtcdCalls): Promise<{ revision: number; keys: number }> {
  const { header, count } = await etcd.call("KV/Range", { ...ALL_KEYS, count_only: true });
  return { revision: header === null ? 0 : numberOf(header.revision), keys: numberOf(count) };
}

/**
 * etcd limits a page by its number of keys and not by its size. Small pages are slow, because etcd
 * counts all remaining keys for each page. Large pages can take a lot of etcd's memory. The page
 * size therefore starts small and follows the size of the values.
 */
const FIRST_PAGE_KEYS = 16;
const MAX_PAGE_KEYS = 4_096;
const MAX_PAGE_GROWTH = 4;
const WANTED_PAGE_BYTES = 8 * 1024 * 1024;
/** A larger response is cancelled before it is received, and requested again with fewer keys. */
const MAX_PAGE_BYTES = 4 * WANTED_PAGE_BYTES;

/** Yields all keys as of `revision`, in key order. See {@link isCompacted} for a likely error. */
export async function* readPages(etcd: EtcdCalls, revision: number): AsyncGenerator<EtcdKey[]> {
  let key = ALL_KEYS.key;
  let limit = FIRST_PAGE_KEYS;
  for (;;) {
    let page: Message<"RangeResponse">;
    try {
      const request = { ...ALL_KEYS, key, limit, revision };
      page = await etcd.call("KV/Range", request, limit === 1 ? undefined : MAX_PAGE_BYTES);
    } catch (error) {
      if (!isTooLarge(error) || limit === 1) throw error;
      limit = Math.min(FIRST_PAGE_KEYS, Math.floor(limit / 2));
      continue;
    }
    const keys = page.kvs.map(keyOf);
    yield keys;
    const last = keys.at(-1);
    if (!page.more || last === undefined) return;
    key = bytesOf(`${last.key}\0`);
    const bytes = keys.reduce((sum, one) => sum + one.key.length + one.value.length, 0);
    const fitting = Math.ceil((keys.length * WANTED_PAGE_BYTES) / bytes);
    limit = Math.min(fitting, limit * MAX_PAGE_GROWTH, MAX_PAGE_KEYS);
  }
}

function keyOf(found: Message<"KeyValue">): EtcdKey {
  const lease = hexOf(found.lease);
  return {
    key: byteString(found.key),
    value: byteString(found.value),
    createRevision: numberOf(found.create_revision),
    modRevision: numberOf(found.mod_revision),
    version: numberOf(found.version),
    lease: lease === "0" ? "" : lease,
  };
}

const isTooLarge = (error: unknown): boolean =>
  error instanceof RpcError && error.code === STATUS.resourceExhausted;

/** Whether etcd has discarded the revision that was being read. */
export const isCompacted = (error: unknown): boolean =>
  error instanceof RpcError && error.message.includes("has been compacted");

/** Makes a call without parameters. Returns null if the user may not make it, or etcd lacks it. */
export async function readIfAllowed<M extends Method>(
  etcd: EtcdCalls,
  method: M,
): Promise<ResponseOf<M> | null> {
  try {
    return await etcd.call(method, {});
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    if (error.code === STATUS.unimplemented || /permission denied/.test(error.message)) return null;
    throw error;
  }
}

const MAX_CONCURRENT_CALLS = 64;

/**
 * Calls `found` with the granted TTL of each lease that exists now. etcd keeps no history of
 * leases, so they cannot be read at a revision. `used` contains the leases that keys refer to.
 */
export async function readLeases(
  etcd: EtcdCalls,
  used: Iterable<string>,
  found: (id: string, ttlMs: number) => void,
): Promise<void> {
  const listed = (await readIfAllowed(etcd, "Lease/LeaseLeases"))?.leases ?? [];
  const ids = new Set([...used, ...listed.map(({ ID }) => hexOf(ID))]).values();
  const readRemaining = async (): Promise<void> => {
    for (const id of ids) {
      const { grantedTTL } = await etcd.call("Lease/LeaseTimeToLive", { ID: int64(id) });
      if (numberOf(grantedTTL) > 0) found(id, numberOf(grantedTTL) * 1000);
    }
  };
  await Promise.all(Array.from({ length: MAX_CONCURRENT_CALLS }, readRemaining));
}

export interface Changes {
  /** etcd's current revision. */
  readonly revision: number;
  /** The keys that were written or deleted, in key order. */
  readonly keys: readonly string[];
  /** False if more keys may have changed, because there are too many or the history is gone. */
  readonly isComplete: boolean;
  /** The first keys, in key order, that were deleted because their lease expired or was revoked. */
  readonly endedKeys: readonly string[];
}

const MAX_CHANGED_KEYS = 1_000;
const DELETE = ENUMS.EventType.indexOf("DELETE");

/**
 * Lists the keys that have changed after revision `since`. The deletion of a key whose lease has
 * ended is listed separately, because leases keep expiring after all clients have stopped, and etcd
 * does not say whether a lease expired or was revoked.
 */
export async function readChanges(etcd: EtcdCalls, since: number): Promise<Changes> {
  const { revision } = await readPosition(etcd);
  const keys = new Set<string>();
  const leasesOfDeleted = new Map<string, string>();
  let isComplete = revision <= since;
  // Start one revision early, because some versions of etcd omit a deletion at exactly the revision
  // of the last compaction instead of reporting that the history is gone.
  const watch = { ...ALL_KEYS, start_revision: since, prev_kv: true, fragment: true };
  if (!isComplete)
    await etcd.watch(watch, ({ events, canceled, fragment }) => {
      for (const { type, kv, prev_kv } of events) {
        if (kv === null || numberOf(kv.mod_revision) <= since) continue;
        // Every revision changes at least one key, so an event of the last revision must arrive.
        isComplete = !fragment && numberOf(kv.mod_revision) >= revision;
        if (type === DELETE && prev_kv !== null && hexOf(prev_kv.lease) !== "0") {
          leasesOfDeleted.set(byteString(kv.key), hexOf(prev_kv.lease));
          continue;
        }
        if (keys.add(byteString(kv.key)).size < MAX_CHANGED_KEYS) continue;
        isComplete = false;
        return true;
      }
      return isComplete || canceled;
    });
  // If the lease of a deleted key still exists, the key did not expire: a client deleted it.
  const existing = new Set<string>();
  if (leasesOfDeleted.size > 0)
    await readLeases(etcd, leasesOfDeleted.values(), id => existing.add(id));
  const ended: string[] = [];
  for (const [key, lease] of leasesOfDeleted) {
    if (keys.has(key)) continue;
    if (!existing.has(lease)) ended.push(key);
    else if (keys.size < MAX_CHANGED_KEYS) keys.add(key);
    else isComplete = false;
  }
  const endedKeys = ended.sort().slice(0, MAX_CHANGED_KEYS);
  return { revision, keys: [...keys].sort(), isComplete, endedKeys };
}
