/** Builds the response to a hello, which describes the node, its limits and the client's leases. */

import { LIMITS, PROTOCOL_VERSION, type WelcomeMessage } from "holdfast-protocol";
import { formatNodeId } from "../../base/ids.js";
import type { Clock } from "../../base/ports.js";
import type {
  CallMemory,
  Connection,
  Coordinator,
  LeaseStatus,
} from "../../replica/coordinator/index.js";
import type { Hello } from "./messages.js";

export type Welcome = WelcomeMessage["welcome"];

/**
 * How long the welcome waits for the status of the client's leases before it omits the status.
 *
 * Reading the status requires a linearizable read, which waits for pending writes. The client's
 * next keep-alive also reports expired leases and does not wait for writes, so the welcome must not
 * hold up that keep-alive.
 */
const LEASES_WITHIN_MS = 50;

interface WelcomeContext {
  readonly coordinator: Coordinator;
  readonly clock: Clock;
}

/**
 * Calls `done` exactly once. The call is synchronous if the hello lists no leases, or if `memory` is
 * null because the node has no room to keep the read of their status.
 */
export function greet(
  { coordinator, clock }: WelcomeContext,
  connection: Connection,
  hello: Hello,
  done: (welcome: Welcome) => void,
  memory?: CallMemory | null,
): void {
  const unknown = hello.leases.map(lease => ({ lease }));
  if (unknown.length === 0 || memory === null) {
    done(welcomeOf(coordinator, unknown));
    return;
  }
  let greeted = false;
  const greetWith = (leases: Welcome["leases"]): void => {
    if (greeted) return;
    greeted = true;
    stopWaiting();
    done(welcomeOf(coordinator, leases));
  };
  const stopWaiting = clock.after(LEASES_WITHIN_MS, () => greetWith(unknown));
  connection.leaseStatuses(
    hello.leases,
    standings => greetWith(standings?.map(forHolder) ?? unknown),
    memory,
  );
}

/**
 * Greets a client that sent a keep-alive directly behind its hello. The response to that keep-alive
 * reports the status of the leases, so the welcome omits the status and shares a frame with the
 * response. Returns a function that calls `done` early. The caller must call that function before
 * it sends any other message, and at most once.
 */
export function greetWithResponse(
  { coordinator, clock }: WelcomeContext,
  hello: Hello,
  done: (welcome: Welcome) => void,
): () => void {
  const greetNow = (): void => {
    stopWaiting();
    const leases = hello.leases.map(lease => ({ lease }));
    done(welcomeOf(coordinator, leases));
  };
  const stopWaiting = clock.after(LEASES_WITHIN_MS, greetNow);
  return greetNow;
}

function welcomeOf(coordinator: Coordinator, leases: Welcome["leases"]): Welcome {
  const { clusterId, nodeId, leader, leaderUrls, linkedUrls } = coordinator.status();
  return {
    v: PROTOCOL_VERSION,
    clusterId,
    nodeId: formatNodeId(nodeId),
    ...(leader === null ? {} : { leader: formatNodeId(leader) }),
    ...(leaderUrls === undefined ? {} : { leaderUrls }),
    ...(linkedUrls === undefined ? {} : { linkedUrls }),
    serving: coordinator.serving.isServing,
    paceMs: coordinator.serving.paceMs,
    features: coordinator.features,
    limits: LIMITS,
    leases,
  };
}

/** A holder must not rely on the time that the keys of an ended lease have left. */
const forHolder = (status: LeaseStatus): LeaseStatus =>
  status.ended === undefined ? status : { lease: status.lease, ended: status.ended };
