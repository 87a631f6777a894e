/**
 * Heartbeats show that the leader is alive. They also carry the commit index and the read round.
 */
import type { Core } from "../core.js";
import type { Commit, Heartbeat } from "../message/message.js";
import type { Progress } from "../progress/progress.js";

export function broadcastHeartbeat(core: Core): void {
  for (const progress of core.tracker.list) {
    if (progress.id !== core.id) sendHeartbeat(core, progress);
  }
}

export function sendHeartbeat(core: Core, progress: Progress): void {
  const { committed } = core.log;
  core.outbox.push({
    type: "heartbeat",
    from: core.id,
    to: progress.id,
    term: core.term,
    commit: committed,
    commitTerm: core.log.termAt(committed) ?? core.log.baseTerm,
    round: core.rounds.newest,
    held: progress.match,
  });
  // A heartbeat can overtake entries (src/peer/link.ts), and a follower ignores a commit index
  // whose entry it lacks. Record the commit index as sent only if the follower has acknowledged
  // that entry. Otherwise the commit index is sent again after the entries.
  if (progress.state === "replicate" && committed <= progress.match) {
    progress.sentCommit = committed;
  }
}

/** Handles a heartbeat on a follower. */
export function onHeartbeat(core: Core, message: Heartbeat): void {
  commitAsLeader(core, message);
  core.outbox.push({
    type: "heartbeat-reply",
    from: core.id,
    to: message.from,
    term: core.term,
    round: message.round,
  });
}

/**
 * Advances a follower's commit index to the leader's, provided that the follower's entry at that
 * index has the term `commitTerm`. An equal term proves that the two logs match up to that entry.
 */
export function commitAsLeader(core: Core, message: Heartbeat | Commit): void {
  const { commit, commitTerm } = message;
  if (commit > core.log.committed && core.log.termAt(commit) === commitTerm) {
    core.log.commitTo(commit);
  }
}
