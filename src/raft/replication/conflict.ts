/**
 * Detects that a follower and its leader have committed different entries. Raft rules this out,
 * unless a member's disk has lost entries that the member had acknowledged.
 *
 *     n1 and n2 commit entries 5 to 9 in term 1, while n3 is down.
 *     n1 and n2 crash, and n2's disk loses these entries.
 *     n2 and n3 commit another entry 5 in term 2, and then n1 returns.
 */
import type { LogIndex, NodeId, Term } from "../../base/ids.js";
import type { Core } from "../core.js";
import type { Append, Commit, Heartbeat } from "../message/message.js";

/** The leader has committed an entry that cannot be in this node's committed log. */
export interface Conflict {
  readonly leader: NodeId;
  readonly index: LogIndex;
  readonly term: Term;
}

/**
 * Returns true if the leader's message contradicts this node's committed log, and must be ignored.
 * Records a conflict only if the leader has committed its entry too. An uncommitted entry proves
 * nothing, because it may come from a deposed leader.
 */
export function contradicts(core: Core, message: Append | Commit | Heartbeat): boolean {
  const entry = contradictingEntry(core, message);
  if (entry === null) return false;
  const { index, term } = entry;
  // After `--force-new-cluster`, the leader of the abandoned cluster may still be running.
  const isRemoved = core.membership.current.removed.includes(message.from);
  if (index <= message.commit && !isRemoved)
    core.conflict ??= { leader: message.from, index, term };
  return true;
}

type Position = Pick<Conflict, "index" | "term">;

function contradictingEntry(core: Core, message: Append | Commit | Heartbeat): Position | null {
  if (message.type !== "append") {
    const { commit: index, commitTerm: term } = message;
    return differs(core, index, term) ? { index, term } : null;
  }
  const { entries, previousIndex: index, previousTerm: term } = message;
  // In an empty append, `previousTerm` is a guess if that entry has left the leader's memory.
  if (entries.length === 0 || index > core.log.committed) return null;
  if (differs(core, index, term)) return { index, term };
  return entries.find(entry => differs(core, entry.index, entry.term)) ?? null;
}

function differs({ log }: Core, index: LogIndex, term: Term): boolean {
  if (index > log.committed) return false;
  // Terms never decrease, so the oldest term in memory bounds the terms of all earlier entries.
  return index < log.baseIndex ? term > log.baseTerm : log.termAt(index) !== term;
}
