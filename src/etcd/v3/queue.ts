/**
 * Joins the queue of a lock or an election in the same way as etcd's Go client: a transaction
 * creates the key `<name>/<lease in hex>`. The node treats such a key as a lock request, and
 * reports when the request is granted.
 */
import { isLeaseId } from "../../base/ids.js";
import type { RpcCall } from "../grpc/method.js";
import { RpcError, STATUS } from "../grpc/status.js";
import type { Backend } from "./backend.js";
import { ERRORS } from "./errors.js";
import type { Int64 } from "./messages.js";
import { byteString, hexOf } from "./values.js";

/**
 * The TTL of the lease that is created if the caller supplies no lease. That lease is never
 * renewed.
 */
const OWN_LEASE_MS = 60_000;

/** A granted request. */
export interface Grant {
  readonly key: string;
  /** The key's create revision. */
  readonly revision: number;
  readonly lease: string;
  /** The revision of the last change or read. */
  readonly now: number;
}

/**
 * Replaces an error's status code with `unknown`, as etcd does. etcd runs the lock and election
 * services on an internal client that loses the status codes. The codes `unavailable` and
 * `unimplemented` are not replaced.
 */
export function withoutCode(error: unknown): unknown {
  const isOfCaller =
    error instanceof RpcError &&
    error.code !== STATUS.unavailable &&
    error.code !== STATUS.unimplemented;
  return isOfCaller ? new RpcError(STATUS.unknown, error.message) : error;
}

/**
 * Resolves when the lock request is granted. If the caller disconnects first, the request is
 * removed from the queue. If the lock was granted just as the caller disconnected, the lock is
 * released.
 */
export async function enter(
  backend: Backend,
  call: RpcCall,
  name: Uint8Array,
  id: Int64,
  value: string,
): Promise<Grant> {
  if (name.length === 0) throw new RpcError(STATUS.unknown, "holdfast: the lock name is missing");
  const lease = await leaseFor(backend, call, id);
  const key = `${byteString(name)}/${lease}`;
  const { succeeded, revision, results } = await backend.ask(call, "kv.txn", {
    compare: [{ key, target: "createRevision", op: "=", to: 0 }],
    success: [{ put: { key, value, lease } }],
    failure: [{ range: { key, limit: 1 } }],
  });
  const [found] = results;
  const records = found !== undefined && "range" in found ? found.range.records : [];
  const created = succeeded ? revision : (records[0]?.createRevision ?? 0);
  await granted(backend, call, key);
  const isSame = succeeded || records[0]?.value === value;
  const now = isSame
    ? revision
    : await write(backend, call, { key, revision: created, lease }, value);
  return { key, revision: created, lease, now };
}

async function leaseFor(backend: Backend, call: RpcCall, id: Int64): Promise<string> {
  const hex = hexOf(id);
  if (hex === "0") return (await backend.ask(call, "lease.grant", { ttlMs: OWN_LEASE_MS })).lease;
  if (!isLeaseId(hex)) throw ERRORS.leaseNotFound();
  return hex;
}

async function granted(backend: Backend, call: RpcCall, key: string): Promise<void> {
  const connection = backend.context.coordinator.connect(null);
  let isGranted = false;
  const wait = backend.askOn(call, connection, "lock.wait", { key, waitMs: -1 });
  // Register this callback only after the wait has started. If the caller has already disconnected,
  // the callback runs immediately and closes the connection. Closing the connection before the wait
  // has started would leave the lock request in the queue.
  call.whenOver(() => connection.close(!isGranted));
  try {
    await wait;
    isGranted = !call.isOver;
  } catch (error) {
    const isGone = error instanceof RpcError && error.code === STATUS.failedPrecondition;
    throw isGone ? new RpcError(STATUS.unknown, "mutex: session is expired") : error;
  }
}

type Leader = Pick<Grant, "key" | "revision" | "lease">;

/** Returns the revision of the write. */
export async function write(
  backend: Backend,
  call: RpcCall,
  { key, revision: created, lease }: Leader,
  value: string,
): Promise<number> {
  const { succeeded, revision } = await backend.ask(call, "kv.txn", {
    compare: [{ key, target: "createRevision", op: "=", to: created }],
    success: [{ put: { key, value, ...(lease === "0" ? {} : { lease }) } }],
  });
  if (!succeeded) throw new RpcError(STATUS.unknown, "election: not leader");
  return revision;
}
