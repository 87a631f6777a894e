/** Reports a lock that is declared to be held permanently, and whose holders keep failing. */
import { formatDuration } from "holdfast-protocol";
import { expectationOf, type LockFacts, type ReadonlyState } from "../../../state/index.js";
import { BRIEF_TERM_MS } from "../../features/activity/failure-series.js";
import { command, type Finding, type Moment, stated } from "../findings/finding.js";
import { ownerText, shownNote } from "../findings/words.js";

/** A deployment and its rollback are two rounds. */
const FEWEST_ROUNDS = 3;
const FEWEST_TERMS = 5;
/** Holders that fail for a shorter time have probably met a restart of their database. */
const FAILING_MS = 60_000;
/** A holder has recovered when it has outlasted the longest failed term by this factor. */
const OUTLASTED = 1.5;

export function crashLoop(state: ReadonlyState, moment: Moment, facts: LockFacts): Finding | null {
  const { name, holder } = facts;
  const terms = moment.failures?.failedTerms(name);
  if (terms === undefined || expectationOf(state, "lock", name)?.permanent !== true) return null;
  const { count, rounds, firstEndMs, lastEndMs, longestMs, error } = terms;
  if (count < FEWEST_TERMS || rounds < FEWEST_ROUNDS) return null;
  if (lastEndMs - firstEndMs < FAILING_MS) return null;
  if (holder !== undefined) {
    const { grantedMs, extra } = holder.request;
    if (moment.failures?.isProgress(name, extra.progress, extra.progressMs - grantedMs))
      return null;
    if (moment.nowMs - grantedMs >= Math.max(BRIEF_TERM_MS, OUTLASTED * longestMs)) return null;
  }
  const last = state.lockQueues.get(name)?.recent()[0];
  const how = last?.reason === "expired" ? ", whose lease expired" : "";
  const who = last && ` The last holder was ${ownerText(moment.bytes, last.owner, last.lease)}`;
  const why = error ? ` Its error: "${shownNote(moment.bytes, error)}".` : "";
  const sinceMs = Math.max(0, moment.nowMs - firstEndMs);
  return {
    // The kind must not depend on whether a candidate is present, or the problem would flap.
    kind: "lock",
    name,
    code: "no-holder",
    severity: "warning",
    ...stated(
      "The lock is expected to be held permanently, but its holders keep failing.",
      `In ${formatDuration(sinceMs)}, ${count} terms in a row have ended, each within ${formatDuration(Math.ceil(longestMs / 1_000) * 1_000)}.${who === undefined ? "" : `${who}${how}.${why}`}`,
    ),
    sinceMs,
    waitingCount: facts.waiterCount,
    advice:
      "Check the holders' logs for errors and crashes, and fix the cause. A holder that is stopped should close its client first. If such short holds are normal, let the holders report their progress with notes that do not repeat, or mute this finding.",
    ...command(moment, "who", name),
  };
}
