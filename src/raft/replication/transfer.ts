/** Leadership transfer: brings the successor up to date, then asks it to campaign at once. */
import type { LogIndex, NodeId } from "../../base/ids.js";
import type { Core } from "../core.js";

/** A voter that could take over, and the last index that it has acknowledged. */
export interface Successor {
  readonly id: NodeId;
  readonly match: LogIndex;
}

/** The other voters that are reachable, longest log first. The lowest ID wins a tie. */
export function successors(core: Core): Successor[] {
  const { id: self, membership, options, tracker } = core;
  return tracker.list
    .filter(({ id }) => id !== self && membership.voters.incoming.includes(id))
    .filter(({ reachable, silentTicks }) => reachable && silentTicks < options.electionTicksMin)
    .map(({ id, match }) => ({ id, match }))
    .sort((a, b) => b.match - a.match);
}

export const bestSuccessor = (core: Core): NodeId | null => successors(core)[0]?.id ?? null;

export function startTransfer(core: Core, to: NodeId): void {
  core.transferee = to;
  core.transferElapsed = 0;
  core.transferSent = false;
  sendTimeoutNow(core);
}

/**
 * Asks the successor to campaign. The request is sent once, when the successor has the whole log.
 */
export function sendTimeoutNow(core: Core): void {
  const to = core.transferee;
  if (to === null || core.transferSent) return;
  if (core.tracker.matchOf(to) !== core.log.lastIndex) return;
  core.transferSent = true;
  core.outbox.push({ type: "timeout-now", from: core.id, to, term: core.term });
}
