/**
 * Completes a membership change on the leader. The leader leaves a joint configuration once it is
 * committed, and steps down if it is no longer a voter. Called whenever a Ready is taken.
 */
import type { Core } from "../core.js";
import { encodeConfiguration } from "../message/configuration.js";
import { ENTRY_KIND } from "../message/entry.js";
import { settleRounds } from "../reads/read-requests.js";
import { bestSuccessor } from "../replication/transfer.js";
import { left } from "./change.js";

/** True if the current joint configuration is committed, so the leader may append the final one. */
export function mayLeaveJoint({ membership, log, transferee }: Core): boolean {
  return membership.isJoint && membership.currentIndex <= log.committed && transferee === null;
}

export function leaveJoint(core: Core): void {
  if (!mayLeaveJoint(core)) return;
  core.appendOwn(ENTRY_KIND.configuration, encodeConfiguration(left(core.membership.current)));
  // A read round may be waiting for a node that no longer votes, so count the replies again.
  settleRounds(core);
}

/**
 * A leader that is no longer a voter leads until that change is committed (thesis section 4.2.2).
 */
export function mustStepDown({ isVoter, membership, log, hasCommittedInTerm }: Core): boolean {
  // A leader that won without being a voter holds entries that others lack. These are committed
  // first. See test/raft/testdata/30-the-newest-log-is-a-learners.txt.
  return !isVoter && membership.currentIndex <= log.committed && hasCommittedInTerm;
}

/**
 * Call this after sending the commit index, so that the successor knows, or will know, that the
 * change is committed.
 */
export function stepDown(core: Core): void {
  if (!mustStepDown(core)) return;
  // While writes are in flight, no node has acknowledged every entry, so do not wait for that. All
  // earlier messages reach the successor before this one.
  const to = bestSuccessor(core);
  if (to !== null) core.outbox.push({ type: "timeout-now", from: core.id, to, term: core.term });
  core.becomeFollower(core.term, null);
}
