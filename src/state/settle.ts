/** The work that follows each command, and each deadline, that changed the state. */
import { endOwnLeasesLeft } from "./kv/remove.js";
import { settleQueues } from "./lock/admit.js";
import type { ReplicatedState } from "./replicated-state.js";

/** Grants locks that have become free, and keeps the history within its limits. */
export function settle(state: ReplicatedState, revisionBefore: number): void {
  const { format, ownLeasesLeft, touched } = state.applying;
  // Granting removes waiters that have lost their permission, which can leave more private leases
  // unused. Neither list is in a snapshot, so both must be empty when the entry is finished.
  do {
    if (ownLeasesLeft.length > 0) endOwnLeasesLeft(state);
    if (touched.length > 0) settleQueues(state);
  } while (ownLeasesLeft.length > 0 && format >= 5);
  if (state.revision === revisionBefore) return;
  const { historyRevisions, historyBytes } = state.limits;
  state.history.slide(state.revision, historyRevisions, historyBytes);
}
