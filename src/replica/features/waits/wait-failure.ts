/** Checks whether this node can accept a call that needs a lease and may have to wait. */

import type { Failure } from "../../coordinator/index.js";
import type { PendingCall } from "../../kernel/calls/call.js";
import { overloaded } from "../../kernel/results/failure.js";

/** `waiting` is the number of calls that are already waiting on this node. */
export function waitFailure(
  { core, connection }: Pick<PendingCall<"lock.acquire">, "core" | "connection">,
  { waitMs = 0, lease }: { readonly waitMs?: number; readonly lease?: string },
  what: string,
  waiting: number,
): Failure | null {
  const { maxPlaces } = core.limits;
  if (waitMs !== 0 && waiting >= maxPlaces) return overloaded(what, maxPlaces);
  return connection.leaseLimitFailure(lease);
}
