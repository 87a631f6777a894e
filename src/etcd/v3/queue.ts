/**
 * Joins the queue of a lock or an election in the same way as etcd's Go client: a
 * transaction creates the key `<name>/<lease in hex>`. The node treats such a key as a lock
 * request, and reports when the request is granted.
 *
 * All calls with one name and lease share that key. A client that times out retries on any node,
 * and the commands of its calls can reach the log in any order. These rules keep an abandoned call
 * from ending a grant that another call has returned:
 *
 * - Only the call that created the key deletes it, and only if the key was never written again.
 * - Every other call writes the key again before it returns the grant.
 * - Any call may cancel the request while it is still waiting. The other calls then start over.
 */
import type { ResultOf } from "holdfast-protocol";
import { isLeaseId } from "../../base/ids.js";
import type { RpcCall } from "../grpc/method.js";
import { RpcError, STATUS } from "../grpc/status.js";
import { ABANDONED, type Backend } from "./backend.js";
import { ERRORS, errorOf } from "./errors.js";
import type { Int64 } from "./messages.js";
import { requestLock } from "./quiet-time.js";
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

const sessionExpired = (): RpcError => new RpcError(STATUS.unknown, "mutex: session is expired");

/** Resolves when the lock request is granted. */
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
  let tried = 0;
  while (!call.isOver) {
    const { revision: now, results } = await requestLock(backend, call, {
      compare: [{ key, target: "createRevision", op: "=", to: 0 }],
      success: [{ put: { key, value, lease } }],
      failure: [{ range: { key, limit: 1 } }],
    });
    const found = recordIn(results);
    const request = { key, lease, revision: found?.createRevision ?? now };
    // A call that is already over must not prevent the creator from deleting the key.
    if (found !== undefined && call.isOver) break;
    // A key that outlives the end of its request is a plain key, and will never be granted.
    if (request.revision === tried) throw sessionExpired();
    tried = request.revision;
    if (found !== undefined && !(await touch(backend, call, request))) continue;
    if (!(await granted(backend, call, request, found === undefined))) continue;
    const isSame = found === undefined || found.value === value;
    return { ...request, now: isSame ? now : await write(backend, call, request, value) };
  }
  throw ABANDONED;
}

/** Returns the record that a transaction's only step has read. */
export const recordIn = ([step]: ResultOf<"kv.txn">["results"]) =>
  step !== undefined && "range" in step ? step.range.records[0] : undefined;

async function leaseFor(backend: Backend, call: RpcCall, id: Int64): Promise<string> {
  const hex = hexOf(id);
  if (hex === "0") return (await backend.ask(call, "lease.grant", { ttlMs: OWN_LEASE_MS })).lease;
  if (!isLeaseId(hex)) throw ERRORS.leaseNotFound();
  return hex;
}

type Request = Pick<Grant, "key" | "revision" | "lease">;

/** Writes the key without changing its value. Returns false if the request has ended. */
async function touch(backend: Backend, call: RpcCall, request: Request): Promise<boolean> {
  const { key, revision, lease } = request;
  const { succeeded } = await backend.ask(call, "kv.txn", {
    compare: [{ key, target: "createRevision", op: "=", to: revision }],
    success: [{ put: { key, lease, keepValue: true } }],
  });
  return succeeded;
}

/** Returns false if another call has cancelled the request. */
async function granted(
  backend: Backend,
  call: RpcCall,
  { key, revision }: Request,
  isCreator: boolean,
): Promise<boolean> {
  const connection = backend.context.coordinator.connect(null);
  let isSettled = false;
  const wait = backend.outcomeOn(call, connection, "lock.wait", { key, waitMs: -1 });
  // Register this callback only after the wait has started. If the caller has already disconnected,
  // the callback runs immediately and closes the connection. Closing the connection before the wait
  // has started would leave the lock request in the queue.
  call.whenOver(() => {
    // An abandoned wait cancels a waiting request, but never releases a lock.
    const cancel = (): void => connection.close(true);
    if (isSettled || !isCreator) cancel();
    else backend.cleanUp(call, { key, prevRevision: revision }, cancel);
  });
  const outcome = await wait;
  if (outcome.ok) {
    isSettled = true;
    // Another token means that the key was deleted and created again before the wait began.
    return outcome.result.token === revision;
  }
  const error = errorOf(outcome.failure);
  if (error.code !== STATUS.failedPrecondition) throw error;
  isSettled = true;
  if (outcome.failure.code === "CANCELLED") return false;
  throw sessionExpired();
}

/** Returns the revision of the write. */
export async function write(
  backend: Backend,
  call: RpcCall,
  { key, revision: created, lease }: Request,
  value: string,
): Promise<number> {
  const { succeeded, revision } = await backend.ask(call, "kv.txn", {
    compare: [{ key, target: "createRevision", op: "=", to: created }],
    success: [{ put: { key, value, ...(lease === "0" ? {} : { lease }) } }],
  });
  if (!succeeded) throw new RpcError(STATUS.unknown, "election: not leader");
  return revision;
}
