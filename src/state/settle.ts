/** The follow-up work that runs after a command or a deadline has changed the state. */
import { endOwnLeasesLeft } from "./kv/remove.js";
import { settleQueues } from "./lock/admit.js";
import type { ReplicatedState } from "./replicated-state.js";

/** Grants locks that have become free, and keeps the history within its limits. */
export function settle(state: ReplicatedState, revisionBefore: number): void {
  const { format, ownLeasesLeft, touched } = state.applying;
  // Granting removes waiters that have lost their permission, which can leave more private leases
  // unused. Snapshots contain neither the list of changed queues nor the list of unused leases, so
  // repeat until both lists are empty.
  do {
    if (ownLeasesLeft.length > 0) endOwnLeasesLeft(state);
    if (touched.length > 0) settleQueues(state);
  } while (ownLeasesLeft.length > 0 && format >= 5);
  if (state.revision === revisionBefore) return;
  const { historyRevisions, historyBytes } = state.limits;
  state.history.slide(state.revision, historyRevisions, historyBytes);
}
