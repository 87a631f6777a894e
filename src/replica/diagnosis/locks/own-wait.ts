/**
 * Finds a holder that is also waiting for the lock that it holds. A nested shared request is
 * granted until a writer arrives between the two requests. The writer then waits for the outer
 * grant, and the inner request waits for the writer.
 *
 * Independent tasks that share a lease look the same, so such a wait is never a finding of its own.
 */
import { formatDuration } from "holdfast-protocol";
import {
  type ActiveRequest,
  type LockFacts,
  lockRequests,
  type ReadonlyState,
} from "../../../state/index.js";
import type { Moment } from "../findings/finding.js";
import { ownerText } from "../findings/words.js";

/** The search covers only this many of a lock's first holders and waiters. */
const MAX_HOLDERS = 64;
const MAX_WAITERS = 256;

export const clientOf = ({ lease, request }: ActiveRequest): string => `${lease} ${request.actor}`;

/** Describes the first such wait. Returns "" if there is none. */
export function ownWaitText(
  state: ReadonlyState,
  { bytes, nowMs }: Moment,
  { name, holder, holderCount, waiterCount }: LockFacts,
): string {
  // Any other holder of a semaphore can free a permit.
  if (holder === undefined || waiterCount === 0 || holder.request.mode === "permit") return "";
  const holders = lockRequests(state, name, 0, Math.min(holderCount, MAX_HOLDERS));
  const holding = new Set(holders.map(clientOf));
  const waiters = lockRequests(state, name, holderCount, MAX_WAITERS);
  const at = waiters.findIndex(one => holding.has(clientOf(one)));
  const own = waiters[at];
  if (own === undefined) return "";
  const who = ({ request, lease }: ActiveRequest): string => ownerText(bytes, request.owner, lease);
  const writer = waiters.slice(0, at).find(({ request }) => request.mode === "exclusive");
  const behind =
    writer === undefined || holder.request.mode !== "shared"
      ? ""
      : `, behind the writer ${who(writer)}, which waits for that holder`;
  const waited = formatDuration(Math.max(0, nowMs - own.request.enteredMs));
  return `The holder ${who(own)} has itself been waiting for this lock for ${waited}${behind}. If its requests are nested, this is a deadlock, because locks are not reentrant.`;
}
