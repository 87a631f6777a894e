/** Handles the leader's entries and completely received snapshots on a follower. */
import { type LogIndex, logIndex, type NodeId } from "../../base/ids.js";
import type { Core } from "../core.js";
import type { Append, AppendReply, Snapshot } from "../message/message.js";

export function onAppend(core: Core, message: Append): void {
  const { log } = core;
  const { previousIndex, entries } = message;
  const last = logIndex(previousIndex + entries.length);
  if (last <= log.committed) {
    // The append contains nothing new. Its previous entry may no longer be in memory, but committed
    // entries always match.
    acknowledge(core, log.committed);
    return;
  }
  if (previousIndex > log.committed && log.termAt(previousIndex) !== message.previousTerm) {
    refuse(core, message);
    return;
  }
  for (const entry of entries) {
    if (entry.index <= log.committed) continue;
    const present = log.termAt(entry.index);
    if (present === entry.term) continue;
    if (present !== null) core.cutLog(entry.index);
    core.append(entry);
  }
  if (message.commit > log.committed) log.commitTo(logIndex(Math.min(message.commit, last)));
  acknowledge(core, last);
}

/** Sends one acknowledgement per event-loop iteration, for the last entry, once it is durable. */
function acknowledge(core: Core, index: LogIndex): void {
  if (core.acknowledge === null || index > core.acknowledge) core.acknowledge = index;
}

/** Reports how far the logs may match, so that the leader skips a whole term at a time. */
function refuse(core: Core, message: Append): void {
  const hintIndex = core.log.lastNotPast(message.previousIndex, message.previousTerm);
  core.outbox.push({
    type: "append-reply",
    from: core.id,
    to: message.from,
    term: core.term,
    index: message.previousIndex,
    rejected: true,
    hintIndex,
    hintTerm: core.log.termAt(hintIndex) ?? core.log.baseTerm,
  });
}

/**
 * Handles a snapshot that is already durable on this node. Its content was committed, so it is
 * accepted regardless of the term in which it was sent. Its sender need not be the leader.
 */
export function onSnapshot(core: Core, message: Snapshot): void {
  const { metadata } = message;
  const { index, term } = metadata;
  if (index > core.log.committed) {
    if (core.log.termAt(index) === term) {
      core.log.commitTo(index);
    } else {
      // A leader that lacks committed entries was deposed and does not know it yet. The pending
      // writes of a candidate refer to the log that is being replaced, so it must not win this
      // term.
      if (core.role !== "follower") core.becomeFollower(core.term, null);
      core.log.restore(index, term);
      core.membership.restore(index, metadata.configuration);
      core.membershipChanged();
      core.cutFrom = null;
      core.installed = metadata;
    }
  }
  // This node may not have had a leader since it started, and the sender may still be the leader.
  const to = core.leader ?? message.from;
  if (to !== core.id) core.deferred.push(accepts(core, to, core.log.committed));
}

/** Acknowledges the leader's log up to `index`; to be sent when that is durable. */
export function accepts(core: Core, to: NodeId, index: LogIndex): AppendReply {
  return {
    type: "append-reply",
    from: core.id,
    to,
    term: core.term,
    index,
    rejected: false,
    hintIndex: index,
    hintTerm: core.log.lastTerm,
  };
}
