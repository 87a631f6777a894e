/**
 * The order and the pace in which a client dials its endpoints. When a node fails, all of its
 * clients reconnect at once. They must spread over the other nodes, and they must not multiply the
 * load by dialling again while the nodes work through the handshakes.
 */
import type { Platform } from "../platform.js";

/**
 * The maximum time between dialling a node and receiving its welcome message. Nodes up to version
 * 0.3.0 delay the welcome by up to 1 s in order to report the status of leases.
 */
const WELCOME_WITHIN_MS = 3000;
/**
 * The timeout for the welcome message when the client uses TLS or a password. This timeout is
 * longer because the handshakes and logins of all clients queue up after a node restarts.
 */
const SLOW_WELCOME_WITHIN_MS = 10_000;
/** A host that is down may never respond, so the next endpoint is dialled in parallel. */
const MIN_NEXT_AFTER_MS = 300;
const MAX_NEXT_AFTER_MS = 3000;
const NEXT_AFTER_WITHOUT_LEASE_MS = 1000;
const MAX_NEXT_AFTER_REACHED_MS = 5000;

/**
 * Returns the indexes of all endpoints in the order in which to dial them after the endpoint `left`
 * has failed. The order starts at a random other endpoint and ends with `left`.
 */
export function orderAfter(platform: Platform, count: number, left: number): number[] {
  const others = count - 1;
  const first = others > 1 ? platform.below(others) : 0;
  const order = Array.from({ length: others }, (_, n) => left + 1 + ((first + n) % others));
  return [...order.map(at => at % count), left];
}

/**
 * Returns how long to wait for an endpoint before the next endpoint is dialled in parallel.
 * `leaseLeftMs` is the remaining time of the most urgent lease, or Infinity without a valid lease.
 */
export function nextAfterMs(isReconnect: boolean, leaseLeftMs: number): number {
  if (!isReconnect) return MIN_NEXT_AFTER_MS;
  if (leaseLeftMs === Number.POSITIVE_INFINITY) return NEXT_AFTER_WITHOUT_LEASE_MS;
  return Math.min(Math.max(leaseLeftMs / 4, MIN_NEXT_AFTER_MS), MAX_NEXT_AFTER_MS);
}

/**
 * Returns how long a reconnecting client waits for an endpoint whose host has accepted the TCP
 * connection. That node is more likely to be busy with other handshakes than to be frozen, and the
 * next node is just as busy. The client keeps half of the lease's time for another endpoint.
 */
export const nextAfterReachedMs = (leaseLeftMs: number): number =>
  leaseLeftMs === Number.POSITIVE_INFINITY
    ? 0
    : Math.min(leaseLeftMs / 2, MAX_NEXT_AFTER_REACHED_MS);

/**
 * Returns the timeout for the welcome message. An abandoned handshake loses its place in the node's
 * queue, so a client waits longer if its leases can afford it.
 */
export function welcomeWithinMs(isSlow: boolean, leaseLeftMs: number, endpoints: number): number {
  if (isSlow) return SLOW_WELCOME_WITHIN_MS;
  if (leaseLeftMs === Number.POSITIVE_INFINITY) return WELCOME_WITHIN_MS;
  // A single endpoint may be a load balancer, where only a new attempt can reach another node.
  const affordableMs = Math.floor(leaseLeftMs * (endpoints > 1 ? 0.75 : 0.5));
  return Math.min(Math.max(affordableMs, WELCOME_WITHIN_MS), SLOW_WELCOME_WITHIN_MS);
}
