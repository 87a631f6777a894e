/** The finding about keys whose items would be dead if pushes did not keep replacing them. */
import { plural } from "holdfast-protocol";
import { failingKeysOf, type ObservedState, type WorkQueueView } from "../../../state/index.js";
import { command, type Finding, type Moment, stated } from "../findings/finding.js";
import { shownError } from "../findings/words.js";
import { RECENT_DEATH_MS } from "./times.js";

export function failingKeys(
  state: ObservedState,
  moment: Moment,
  { name, counts }: WorkQueueView,
): Finding | null {
  const keys = failingKeysOf(state, name, moment.nowMs - RECENT_DEATH_MS);
  if (keys === null) return null;

  const { count, id, error } = keys;
  const last =
    error === "" ? "" : ` The last error of such a key was "${shownError(moment.bytes, error)}".`;
  return {
    kind: "queue",
    name,
    code: "backlog-old",
    severity: "warning",
    ...stated(
      `The items of ${plural(count, "dedupe key")} keep failing.`,
      `Each key has used up its attempts since its last success, but new pushes keep its item from staying dead. The key of item ${id} failed last.${last}`,
    ),
    waitingCount: counts.ready + counts.blocked,
    affectedCount: count,
    itemId: id,
    advice:
      "Check the errors and the workers' logs, and fix the cause. The newest values are retried automatically.",
    ...command(moment, "queue", "items", name, "--show-keys"),
  };
}
