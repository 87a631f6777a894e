/** Handles the followers' replies on the leader, and tracks each follower's log and liveness. */
import { logIndex } from "../../base/ids.js";
import type { Core } from "../core.js";
import { lastStoredNotPast } from "../log/stored-log.js";
import type { AppendReply, HeartbeatReply } from "../message/message.js";
import { reachedByQuorum } from "../quorum/quorum.js";
import { settleRounds } from "../reads/read-requests.js";
import { nudge, sendableAfter } from "./send.js";
import { sendTimeoutNow } from "./transfer.js";

export function onAppendReply(core: Core, message: AppendReply): void {
  if (!core.isLeader) return;
  const progress = core.tracker.find(message.from);
  if (progress === undefined || message.index > core.log.lastIndex) return;
  progress.heard();
  if (message.rejected) {
    // The logs cannot match beyond `hintIndex`. Up to that index, the follower's entries have terms
    // of at most `hintTerm`, so also skip the leader's entries that have a higher term.
    const agreeing = core.log.lastNotPast(message.hintIndex, message.hintTerm);
    const isInMemory = agreeing > core.log.baseIndex;
    progress.refused(
      message.index,
      isInMemory ? agreeing : lastStoredNotPast(core.stored, agreeing, message.hintTerm),
    );
    return;
  }
  const hasSnapshot = progress.state === "snapshot" && message.index >= progress.snapshotIndex;
  if (hasSnapshot && message.index >= sendableAfter(core, progress)) progress.becomeProbe();
  if (progress.accepted(message.index)) advanceCommit(core);
  if (core.transferee === progress.id) sendTimeoutNow(core);
}

/**
 * Commits the entries that are durable on a quorum, provided that the last of them is from the
 * leader's own term. An entry from an earlier term can still be overwritten even if a majority has
 * stored it (thesis section 3.6.2).
 */
export function advanceCommit(core: Core): void {
  const reached = reachedByQuorum(core.membership.voters, core.tracker.matchOf);
  if (reached <= core.log.committed || reached > core.log.lastIndex) return;
  if (core.log.termAt(reached) !== core.term) return;
  core.log.commitTo(logIndex(reached));
}

export function onHeartbeatReply(core: Core, message: HeartbeatReply): void {
  if (!core.isLeader) return;
  const progress = core.tracker.find(message.from);
  if (progress === undefined) return;
  progress.heard();
  if (message.round > progress.answeredRound && message.round <= core.rounds.newest) {
    progress.answeredRound = message.round;
    settleRounds(core);
  }
  nudge(core, progress);
}
