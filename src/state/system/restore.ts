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
 * A restore therefore advances revisions, tokens and sequences further than the original cluster
 * could have advanced them. The history before this jump is dropped, so a client that was watching
 * the old cluster must read the keys again.
 */
import type { CommandOf } from "../command/command.js";
import type { CommandResult } from "../command/result.js";
import { restoreJobs } from "../job/due.js";
import { invalid } from "../kv/check.js";
import type { ReplicatedState } from "../replicated-state.js";
import { longestHoldMs } from "./quiet-time.js";

/**
 * The number of revisions that a restore skips. At a million writes per second, a cluster needs 12
 * days to advance this far. The jump leaves room for 4,096 restores.
 */
export const REVISIONS_SKIPPED = 2 ** 40;
const MAX_REVISION = 2 ** 52;

export function applyRestore(
  state: ReplicatedState,
  command: CommandOf<"system.restore">,
): CommandResult {
  const { clusterTimeMs, endedRequests, history, quietTime, workQueues } = state;
  const greatest = Math.max(state.revision, workQueues.counter);
  if (greatest + REVISIONS_SKIPPED > MAX_REVISION) return invalid("revision");
  state.revision += REVISIONS_SKIPPED;
  state.compactRevision = state.revision;
  history.restartAt(state.revision + 1);
  // The original cluster may have granted any of the skipped tokens, so these tokens must be
  // reported as `forgotten` and not as `never`.
  endedRequests.forgottenToken = state.revision;
  workQueues.counter += REVISIONS_SKIPPED;
  if (!command.keepsSequences) skipNumbers(state);
  const untilMs = Math.min(clusterTimeMs + command.quietMs, Number.MAX_SAFE_INTEGER);
  quietTime.untilMs =
    command.coversLeases === true
      ? Math.max(untilMs, quietTime.untilMs, clusterTimeMs + longestHoldMs(state))
      : untilMs;
  quietTime.settledTo = "";
  restoreJobs(state);
  return { kind: "configured" };
}

function skipNumbers({ workQueues }: ReplicatedState): void {
  const names: string[] = [];
  workQueues.sequences.scan("", null, name => names.push(name) > 0);
  for (const name of names) {
    const next = (workQueues.sequences.get(name)?.next ?? 1) + REVISIONS_SKIPPED;
    if (Number.isSafeInteger(next)) workQueues.setSequence({ name, next });
  }
}
