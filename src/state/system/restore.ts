/**
 * `system.restore`: the state is a copy, and the cluster that it is of may have done more since.
 * What that has given out must not be given out again:
 *
 *     a backup at revision 100; the old cluster grants a lock with token 107, and is lost
 *     restored as it is, the new one would grant 101 next: a resource that has seen 107 refuses it,
 *     and would take the old holder's writes until the new tokens have passed 107
 *
 * So revisions, tokens and sequences jump further than any cluster comes. There is no history
 * before the jump: a client that watched from a revision of the old cluster must read again.
 */
import type { CommandOf } from "../command/command.js";
import type { CommandResult } from "../command/result.js";
import { invalid } from "../kv/check.js";
import type { ReplicatedState } from "../replicated-state.js";
import { longestHoldMs } from "./quiet-time.js";

/**
 * At a million writes a second a cluster takes 12 days for it, and one has to be restored 4,096
 * times before there is no room left.
 */
export const REVISIONS_SKIPPED = 2 ** 40;
const GREATEST_REVISION = 2 ** 52;

export function applyRestore(
  state: ReplicatedState,
  command: CommandOf<"system.restore">,
): CommandResult {
  const { clusterTimeMs, endedRequests, history, quietTime, workQueues } = state;
  const greatest = Math.max(state.revision, workQueues.counter);
  if (greatest + REVISIONS_SKIPPED > GREATEST_REVISION) return invalid("revision");
  state.revision += REVISIONS_SKIPPED;
  state.compactRevision = state.revision;
  history.restartAt(state.revision + 1);
  // There may have been a grant of each token between: of none can be said that it never was.
  endedRequests.forgottenToken = state.revision;
  workQueues.counter += REVISIONS_SKIPPED;
  if (!command.keepsSequences) skipNumbers(state);
  const untilMs = Math.min(clusterTimeMs + command.quietMs, Number.MAX_SAFE_INTEGER);
  quietTime.untilMs =
    command.coversLeases === true
      ? Math.max(untilMs, quietTime.untilMs, clusterTimeMs + longestHoldMs(state))
      : untilMs;
  quietTime.settledTo = "";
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
