/**
 * The order and the pace in which a client dials its endpoints. When a node fails, all of its
 * clients reconnect at once. They must spread over the other nodes, and they must not multiply the
 * load by dialling again while the nodes work through the handshakes.
 */
import type { Platform } from "../platform.js";
import type { Stage } from "./connection-attempt.js";
import type { Patience } from "./patience.js";

/**
 * The usual limit between dialling a node and receiving its welcome message. Nodes up to version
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
/** The minimum delays once a connection is open and its node must check leases or a password. */
const NEXT_BESIDE_LEASES_MS = 1200;
const NEXT_BESIDE_PASSWORD_MS = 3000;
/** The delay beside two accepted handshakes. It doubles with the third and the fourth. */
const NEXT_BESIDE_TWO_MS = 2500;
const FIRST_PAUSE_MS = 50;
const LONGEST_PAUSE_MS = 2000;
const MAX_RECONNECT_DELAY_MS = 1000;
const USUAL_TTL_MS = 15_000;

export interface Circumstances {
  readonly patience: Patience;
  /** False until the client has been connected. */
  readonly isReconnect: boolean;
  /** True while a suspect connection is still in use. */
  readonly isReplacing: boolean;
  readonly hasPassword: boolean;
  /**
   * True if another handshake may reach a node to which the client has no connection yet. That is
   * always so with a single endpoint, which may be a load balancer.
   */
  readonly hasUntriedNode: boolean;
  /** The remaining time of the most urgent lease, or Infinity without a valid lease. */
  readonly leaseLeftMs: number;
}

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
 * Returns how long a client of a crowded cluster waits before it reconnects. A node serves
 * handshakes in order of arrival, so this delay puts the most urgent leases first, and clients
 * without a lease last. A lease that is renewed on schedule has at least 45 % of its TTL left.
 */
export function reconnectDelayMs(leaseLeftMs: number, ttlMs: number): number {
  const spareMs = leaseLeftMs - 0.45 * Math.min(ttlMs, USUAL_TTL_MS);
  return Math.floor(Math.min(Math.max(spareMs / 10, 0), MAX_RECONNECT_DELAY_MS));
}

/**
 * Returns how long to wait for an attempt that has reached `stage` before the next endpoint is
 * dialled in parallel. `accepted` is the number of pending handshakes that hosts have accepted.
 */
export function nextAfterMs(now: Circumstances, stage: Stage, accepted: number): number {
  return Math.max(usualGapMs(now), handshakeGapMs(now, stage), besideManyMs(now, accepted));
}

function usualGapMs({ isReconnect, leaseLeftMs, patience }: Circumstances): number {
  if (!isReconnect) return MIN_NEXT_AFTER_MS;
  if (leaseLeftMs === Number.POSITIVE_INFINITY)
    return patience.stretch(NEXT_AFTER_WITHOUT_LEASE_MS);
  return Math.min(Math.max(leaseLeftMs / 4, MIN_NEXT_AFTER_MS), MAX_NEXT_AFTER_MS);
}

/**
 * A node whose host has accepted the connection is more likely to be busy with other handshakes
 * than to be frozen, and the next node is just as busy. The client keeps half of the lease's time
 * for another endpoint. A client that replaces a connection has already used up much of that time.
 */
function handshakeGapMs(now: Circumstances, stage: Stage): number {
  const { hasPassword, isReplacing, leaseLeftMs, patience } = now;
  if (stage === "dialled") return 0;
  const hasLease = leaseLeftMs < Number.POSITIVE_INFINITY;
  const isQueued = patience.isCrowded || (stage === "reached" && !isReplacing);
  const queueMs = hasLease && isQueued ? Math.min(leaseLeftMs / 2, MAX_NEXT_AFTER_REACHED_MS) : 0;
  if (stage === "reached") return queueMs;
  if (isReplacing) return Math.max(queueMs, hasPassword ? NEXT_BESIDE_LEASES_MS : 0);
  if (hasPassword) return Math.max(queueMs, NEXT_BESIDE_PASSWORD_MS);
  return Math.max(queueMs, hasLease ? NEXT_BESIDE_LEASES_MS : 0);
}

/**
 * If two nodes do not respond, the cluster is far more likely to be overloaded than frozen. A
 * client that is just starting still tries each endpoint once, so that a short command is not
 * delayed. Half of a lease's time remains for an untried node, which may be healthy.
 */
function besideManyMs(now: Circumstances, accepted: number): number {
  const { hasUntriedNode, isReconnect, leaseLeftMs, patience } = now;
  if (accepted < 2 || !(isReconnect || patience.hasFailed)) return 0;
  const patientMs = patience.pace(NEXT_BESIDE_TWO_MS * 2 ** Math.min(accepted - 2, 2));
  if (!hasUntriedNode) return patientMs;
  return Math.min(patientMs, Math.max(leaseLeftMs / 2, MIN_NEXT_AFTER_MS));
}

/** Returns the longest pause before the next round. The caller waits between half and all of it. */
export function roundPauseMs(now: Circumstances, failedRounds: number, accepted: number): number {
  const doublings = Math.min(failedRounds - 1, 10);
  const usualMs = Math.min(FIRST_PAUSE_MS * 2 ** doublings, LONGEST_PAUSE_MS);
  const affordableMs = Math.min(now.patience.pace(usualMs), now.leaseLeftMs / 4);
  return 2 * Math.ceil(Math.max(usualMs, affordableMs, besideManyMs(now, accepted)) / 2);
}

/**
 * Returns the time after which an attempt is overdue. An overdue attempt fails unless its host has
 * accepted the connection.
 */
export function welcomeWithinMs(isSlow: boolean, leaseLeftMs: number, endpoints: number): number {
  if (isSlow) return SLOW_WELCOME_WITHIN_MS;
  if (leaseLeftMs === Number.POSITIVE_INFINITY) return WELCOME_WITHIN_MS;
  // A single endpoint may be a load balancer, where only a new attempt can reach another node.
  const affordableMs = Math.floor(leaseLeftMs * (endpoints > 1 ? 0.75 : 0.5));
  return Math.min(Math.max(affordableMs, WELCOME_WITHIN_MS), SLOW_WELCOME_WITHIN_MS);
}
