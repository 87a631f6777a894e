/** Collects reads and confirmations of leadership, attaches them to rounds, and answers them. */
import type { NodeId } from "../../base/ids.js";
import type { Core } from "../core.js";
import type { Read, ReadReply } from "../message/message.js";
import { reachedByQuorum } from "../quorum/quorum.js";
import { broadcastHeartbeat, sendHeartbeat } from "../replication/heartbeat.js";

/** True if requests are waiting, and no unanswered round or batch holds them back. */
export function hasReadsToSend(core: Core): boolean {
  if (!core.isLeader) return core.forwarding.hasNext;
  return !core.rounds.hasOpen && core.rounds.mayBegin(core.hasCommittedInTerm);
}

/** True if requests are waiting behind an unanswered round or batch, and another one may begin. */
export function mayOverlap(core: Core): boolean {
  if (!core.isLeader) return core.forwarding.mayOverlap;
  return core.rounds.hasOpen && core.rounds.mayBegin(core.hasCommittedInTerm);
}

/** Begins a round on the leader, or forwards a batch on a follower, with all waiting requests. */
export function sendReads(core: Core): void {
  if (core.isLeader) {
    core.rounds.begin(core.hasCommittedInTerm, core.log.committed);
    broadcastHeartbeat(core);
    settleRounds(core);
  } else if (core.leader !== null) {
    requestReadIndex(core, core.leader, core.forwarding.begin());
  }
}

export function requestReadIndex(core: Core, leader: NodeId, batch: number): void {
  core.outbox.push({ type: "read", from: core.id, to: leader, term: core.term, batch });
}

export function settleRounds(core: Core): void {
  const { rounds, tracker } = core;
  if (!rounds.hasOpen) return;
  const own = tracker.find(core.id);
  if (own !== undefined) own.answeredRound = rounds.newest;
  const reached = reachedByQuorum(core.membership.voters, tracker.roundOf);
  for (const { index, requests } of rounds.settle(reached)) {
    for (const { kind, context, from } of requests) {
      if (kind === "forwarded") {
        core.replyRead(from, context, index);
      } else {
        const list = kind === "read" ? core.reads : core.confirmations;
        list.push({ context, confirmed: true, term: core.term, index });
      }
    }
  }
}

/**
 * Handles a follower's request for a read index. The request's term must equal this node's term.
 * The request then proves that the follower was in this term after its reads arrived. The request
 * may be arbitrarily old, so it must never count towards a round, which confirms other reads.
 * docs/internals/raft.md has the argument, under "Reads on a follower".
 */
export function onRead(core: Core, { from, batch }: Read): void {
  if (!core.isLeader) {
    core.replyRead(from, batch, null);
  } else if (core.hasCommittedInTerm && core.holdsFor(id => id === core.id || id === from)) {
    // The follower must learn that the read index is committed. A commit notice would wait behind
    // the entries in flight, whereas a heartbeat overtakes them.
    const progress = core.tracker.find(from);
    if (progress !== undefined && progress.match < core.log.lastIndex)
      sendHeartbeat(core, progress);
    core.replyRead(from, batch, core.log.committed);
  } else {
    core.rounds.add({ kind: "forwarded", context: batch, from });
  }
}

export function onReadReply(core: Core, message: ReadReply): void {
  if (core.isLeader || message.from !== core.leader) return;
  const { confirmed, index } = message;
  for (const context of core.forwarding.answered(message.batch)) {
    if (confirmed) core.reads.push({ context, confirmed, term: core.term, index });
    else core.failRead(context);
  }
}
