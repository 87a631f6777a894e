/**
 * Closes leases and everything attached to them when a session or client is closed. All locks are
 * released before any pending call is rejected. The order matters because an unhandled rejection
 * terminates the process, whose locks would then stay held until their leases expire.
 */
import type { ClientContext } from "../context.js";
import type { HoldfastError } from "../errors.js";
import type { Platform } from "../platform.js";
import type { Lease } from "./lease.js";

/** The maximum time that `close()` waits for the locks and leases to be released. */
export const CLOSE_WITHIN_MS = 2000;

/**
 * Revokes the leases, and rejects the requests that wait on them with `closed`. Resolves when the
 * cluster has revoked the leases, or after {@link CLOSE_WITHIN_MS}. After a timeout, the revocation
 * continues in the background. Never rejects.
 */
export async function closeLeases(
  context: ClientContext,
  leases: readonly Lease[],
  cause: string,
  closed: HoldfastError,
): Promise<void> {
  const own = leases.filter(lease => lease.closing === null && !lease.hasEnded);
  const closing = closeOwn(context, own, cause, closed);
  for (const lease of own) lease.closing = closing;
  await Promise.all([closing, ...leases.map(lease => lease.closing)]);
}

async function closeOwn(
  context: ClientContext,
  leases: readonly Lease[],
  cause: string,
  closed: HoldfastError,
): Promise<void> {
  const { platform, requests, keepAlive } = context;
  const rejections = leases.map(lease => requests.endWaits(lease.id, closed));
  // A cancelled claim may still have taken items. Return those items to the queue first. Otherwise
  // the revocation would count a failed attempt for each item, although no worker received it.
  const claiming = leases.filter(lease => lease.claims.size > 0).map(claimsEnded);
  // Held-back acknowledgements must be sent before the revocation. Otherwise other workers would
  // get items that are already done.
  const acknowledging = leases.flatMap(lease => requests.heldBackSettled(lease.id) ?? []);
  let withinMs = CLOSE_WITHIN_MS;
  if (claiming.length + acknowledging.length > 0) {
    withinMs /= 2;
    await within(platform, withinMs, Promise.all([...claiming, ...acknowledging]));
  }
  const revoked = leases.map(lease => keepAlive.revokeAtCluster(lease, withinMs));
  // Send the requests before firing the holders' signals, whose listeners may terminate the
  // process.
  requests.flush();
  for (const lease of leases) keepAlive.end(lease, "revoked", cause, closed);
  await Promise.all(revoked);
  for (const reject of rejections) context.rejectLast(reject);
}

const claimsEnded = (lease: Lease): Promise<void> =>
  new Promise(resolve => {
    lease.onClaimsEnded = resolve;
  });

/** Waits up to `ms` for `promise` to resolve. */
export function within(platform: Platform, ms: number, promise: Promise<unknown>): Promise<void> {
  return new Promise(resolve => {
    const cancel = platform.after(ms, resolve);
    void promise.then(() => {
      cancel();
      resolve();
    });
  });
}
