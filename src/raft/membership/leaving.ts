/**
 * Completes a membership change on the leader. Once a joint configuration is committed, the leader
 * appends the final configuration. Once the final configuration is committed, the leader steps down
 * if it is no longer a voter. This code runs whenever a Ready is taken.
 */
import type { Core } from "../core.js";
import { encodeConfiguration } from "../message/configuration.js";
import { ENTRY_KIND } from "../message/entry.js";
import { settleRounds } from "../reads/read-requests.js";
import { bestSuccessor } from "../replication/transfer.js";
import { left } from "./change.js";

/**
 * True if the joint configuration is committed, so the leader may append the final configuration.
 */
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
 * True if the leader must step down because it is no longer a voter. It keeps leading until the
 * change that removed its vote is committed (thesis section 4.2.2).
 */
export function mustStepDown({ isVoter, membership, log, hasCommittedInTerm }: Core): boolean {
  // A leader that was elected without being a voter holds entries that other nodes lack. It must
  // commit those entries before it steps down. See
  // test/raft/testdata/30-the-newest-log-is-a-learners.txt.
  return !isVoter && membership.currentIndex <= log.committed && hasCommittedInTerm;
}

/**
 * Transfers the leadership and steps down. Call this after sending the commit index, so that the
 * successor learns that the change is committed.
 */
export function stepDown(core: Core): void {
  if (!mustStepDown(core)) return;
  // Do not wait for the successor to acknowledge every entry, because the successor may never catch
  // up completely while writes keep arriving. The request to campaign arrives after the last
  // entries that were sent (src/peer/link.ts).
  const to = bestSuccessor(core);
  if (to !== null) core.outbox.push({ type: "timeout-now", from: core.id, to, term: core.term });
  core.becomeFollower(core.term, null);
}
