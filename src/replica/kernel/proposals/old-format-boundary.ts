/**
 * Before its upgrade is finalized, a cluster cannot check the boundary of a namespace when it
 * applies a command. The proposing node then accepts only what its own state shows to be inside.
 */
import {
  checkBoundary,
  isSafeUnchecked,
  type ReadonlyState,
  type Target,
} from "../../../state/index.js";
import type { Failure } from "../../coordinator/index.js";
import { failureOf } from "../results/refusals.js";

export const BEHIND: Failure = {
  code: "UNAVAILABLE",
  message:
    "this node has not applied the key, token or lease that the request names; nothing was done, so it is safe to retry",
};

/** Returns null if the command may be proposed, or "undecided" if only the log could tell. */
export function boundaryFailure(
  state: ReadonlyState,
  prefix: string,
  targets: readonly Target[],
): Failure | "undecided" | null {
  const refused = checkBoundary(state, prefix, targets);
  if (refused !== null) return failureOf(refused, state.clusterTimeMs);
  const verdicts = targets.map(target => isSafeUnchecked(state, prefix, target));
  if (verdicts.includes(false)) return "undecided";
  return verdicts.includes("later") ? BEHIND : null;
}
