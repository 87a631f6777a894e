/** The follow-up work that runs after a command or a deadline has changed the state. */
import { endOwnLeasesLeft } from "./kv/remove.js";
import { settleQueues } from "./lock/admit.js";
import type { ReplicatedState } from "./replicated-state.js";

/** Grants locks that have become free, and keeps the history within its limits. */
export function settle(state: ReplicatedState, revisionBefore: number): void {
  const { format, ownLeasesLeft, touched } = state.applying;
  // Granting removes waiters that have lost their permission, which can leave more private leases
  // unused. Repeat until no changed queue and no unused lease is left. The two lists are not stored
  // in snapshots, so a node that started from a snapshot would miss any work that was left for the
  // next entry.
  do {
    if (ownLeasesLeft.length > 0) endOwnLeasesLeft(state);
    if (touched.length > 0) settleQueues(state);
  } while (ownLeasesLeft.length > 0 && format >= 5);
  if (state.revision === revisionBefore) return;
  const { historyRevisions, historyBytes } = state.limits;
  state.history.slide(state.revision, historyRevisions, historyBytes);
}
