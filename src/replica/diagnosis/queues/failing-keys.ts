/**
 * Reports the keys whose items would be dead if pushes did not keep replacing them. Once such a key
 * has had a dead item, it keeps the code of that item's finding. The key alternates between a dead
 * and a waiting item, and a change of the code would close the problem at every push.
 */
import { plural } from "holdfast-protocol";
import { failingKeysOf, type ObservedState, type WorkQueueView } from "../../../state/index.js";
import { command, type Finding, type Moment, stated } from "../findings/finding.js";
import { shownError } from "../findings/words.js";
import { RECENT_DEATH_MS } from "./times.js";

const CODES = { alive: "backlog-old", blocking: "dead-item-blocks", others: "dead-items" } as const;

/** Reports the failing keys of one `kind`, as part of the finding `dead` if there is one. */
export function failingKeys(
  state: ObservedState,
  moment: Moment,
  { name, counts }: WorkQueueView,
  { kind, dead = null }: { readonly kind: keyof typeof CODES; readonly dead?: Finding | null },
): Finding | null {
  const keys = failingKeysOf(state, name, kind, moment.nowMs - RECENT_DEATH_MS);
  if (keys === null) return dead;

  const { count, id, error } = keys;
  const summary = `The items of ${plural(count, "dedupe key")} keep failing.`;
  const last =
    error === "" ? "" : ` The last error of such a key was "${shownError(moment.bytes, error)}".`;
  const details = `Each key has used up its attempts since its last success, but new pushes keep its item from staying dead. The key of item ${id} failed last.${last}`;
  if (dead !== null)
    return {
      ...dead,
      severity: "warning",
      cause: `${dead.cause} ${summary} ${details}`,
      details: `${dead.details} ${summary} ${details}`,
      affectedCount: (dead.affectedCount ?? 0) + count,
    };

  return {
    kind: "queue",
    name,
    code: CODES[kind],
    severity: "warning",
    ...stated(summary, details),
    waitingCount: counts.ready + counts.blocked,
    affectedCount: count,
    itemId: id,
    advice:
      "Check the errors and the workers' logs, and fix the cause. The newest values are retried automatically.",
    ...command(moment, "queue", "items", name, "--show-keys"),
  };
}
