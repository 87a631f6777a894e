/**
 * Applies `system.restore`. The restored state is a copy, and the original cluster may have
 * continued to run after the copy was taken. No revision, token or sequence number that the
 * original cluster issued may be issued again.
 *
 * For example, a backup is taken at revision 100. The old cluster then grants a lock with token 107
 * and is lost. If the backup were restored unchanged, the next token would be 101. A resource that
 * has seen token 107 would reject token 101, and would accept the old holder's writes until the new
 * tokens passed 107.
 *
 * A restore therefore makes revisions, tokens and sequences jump (`jump.ts`), and begins a quiet
 * time (`quiet-time.ts`). Since format 8 it also marks the leases (`lease/restored.ts`) and the
 * sequences (`sequences/restored.ts`) of the copy. Since format 13 it drops the cluster's ID
 * (`cluster-id.ts`).
 */

import { invalid } from "../../core/kv/check.js";
import { sequenceNumberOf } from "../../core/kv/sequence.js";
import type { Lease } from "../../core/lease/lease.js";
import { restoreJobs } from "../../features/jobs/restore.js";
import { leaveAllSets } from "../../features/partitions/leave.js";
import { markSequencesRestored } from "../../features/queues/sequences/restored.js";
import type { CommandOf } from "../../kernel/command/command.js";
import type { CommandResult } from "../../kernel/command/result.js";
import { SINCE } from "../../kernel/formats.js";
import type { ReplicatedState } from "../replicated-state.js";
import { CLUSTER_ID } from "./cluster-id.js";
import { continueAt, LAST_JUMP_TARGET, moveSequences, REVISIONS_SKIPPED } from "./jump.js";
import { longestHoldMs } from "./quiet-time.js";

/** The limit of the constant jump. */
const MAX_REVISION = 2 ** 52;

export function applyRestore(
  state: ReplicatedState,
  command: CommandOf<"system.restore">,
): CommandResult {
  const { clusterTimeMs, quietTime, wallTimeMs, workQueues } = state;
  const { keepsSequences } = command;
  const usesClock = state.applying.format >= SINCE.restoreJumpsToClock;
  const greatest = Math.max(state.revision, workQueues.counter);
  if (greatest + REVISIONS_SKIPPED > (usesClock ? LAST_JUMP_TARGET : MAX_REVISION))
    return invalid("revision");
  if (usesClock) {
    continueAt(state, highestNamedRevision(state));
    state.pendingJump = { keepsSequences, copiedWallMs: wallTimeMs };
  } else {
    jumpByConstant(state, keepsSequences);
  }
  const untilMs = Math.min(clusterTimeMs + command.quietMs, Number.MAX_SAFE_INTEGER);
  quietTime.untilMs =
    command.coversLeases === true
      ? Math.max(untilMs, quietTime.untilMs, clusterTimeMs + longestHoldMs(state))
      : untilMs;
  quietTime.settledTo = "";
  restoreJobs(state);
  if (state.applying.format >= SINCE.recordedRestores) markRestored(state, command);
  if (state.entryFormat >= SINCE.randomClusterIds) state.clusterId = CLUSTER_ID.pending;
  return { kind: "configured" };
}

function markRestored(state: ReplicatedState, command: CommandOf<"system.restore">): void {
  const { applying, clusterTimeMs, revision, wallTimeMs } = state;
  const isForced = command.isForced === true;
  state.restore = {
    atMs: wallTimeMs,
    dataAtMs: (isForced ? applying.previousWallMs : 0) || wallTimeMs,
    clusterTimeMs,
    revision,
    isForced,
    keepsSequences: command.keepsSequences,
    // A hold that is in the copy continues, because some sequences may still be unset.
    holdsSequences: command.holdsSequences === true || state.restore?.holdsSequences === true,
  };
  if (command.keepsLeases !== true) markLeasesRestored(state);
  markSequencesRestored(state);
}

/**
 * Appends assume that no key is named after a future revision. An import (`import.ts`) may contain
 * keys that are named after any revision that the constant jump would skip.
 */
function highestNamedRevision({ kv, revision }: ReplicatedState): number {
  let highest = revision;
  kv.scan("", null, key => {
    const number = sequenceNumberOf(key);
    if (number > highest && number <= revision + REVISIONS_SKIPPED) highest = number;
    return true;
  });
  return highest;
}

function jumpByConstant(state: ReplicatedState, keepsSequences: boolean): void {
  continueAt(state, state.revision + REVISIONS_SKIPPED);
  state.workQueues.counter += REVISIONS_SKIPPED;
  if (keepsSequences) return;
  moveSequences(state, next =>
    Number.isSafeInteger(next + REVISIONS_SKIPPED) ? next + REVISIONS_SKIPPED : next,
  );
}

function markLeasesRestored(state: ReplicatedState): void {
  const all: Lease[] = [];
  state.leases.scan("", null, (_id, lease) => all.push(lease) > 0);
  for (const lease of all) {
    state.leases.set(lease.id, lease.with({ isRestored: true }));
    leaveAllSets(state, lease.id);
  }
}
