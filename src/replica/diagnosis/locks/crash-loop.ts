/** Reports an election or a permanent lock whose holders keep failing. */
import { formatDuration } from "holdfast-protocol";
import { expectationOf, type LockFacts, type ReadonlyState } from "../../../state/index.js";
import { BRIEF_TERM_MS, type FailedTerms } from "../../features/activity/failure-series.js";
import { command, type Finding, type Moment, stated } from "../findings/finding.js";
import { ownerText, shownNote } from "../findings/words.js";

/** A deployment and its rollback are two rounds. */
const FEWEST_ROUNDS = 3;
const FEWEST_TERMS = 5;
/** Holders that fail for a shorter time have probably met a restart of their database. */
const FAILING_MS = 60_000;
/** A holder has recovered when it has outlasted the longest failed term by this factor. */
const OUTLASTED = 1.5;

const PERMANENT = {
  summary: "The lock is expected to be held permanently, but its holders keep failing.",
  advice:
    "Check the holders' logs for errors and crashes, and fix the cause. A holder that is stopped should close its client first. If such short holds are normal, let the holders report their progress with notes that do not repeat, or mute this finding.",
};
const ELECTION = {
  summary: "The election's leaders keep failing.",
  advice:
    "Check the leaders' logs, and fix the cause of the error. If such errors are normal, let the leaders report their progress with notes that do not repeat, or mute this finding.",
};

export function crashLoop(state: ReadonlyState, moment: Moment, facts: LockFacts): Finding | null {
  const { name } = facts;
  const isPermanent = expectationOf(state, "lock", name)?.permanent === true;
  const declared = isPermanent ? moment.failures?.failedTerms(name) : undefined;
  // The declared series begins with the declaration, which must not interrupt an open problem.
  const terms = [declared, moment.failures?.failedElection(name, moment.nowMs)].find(
    one => one !== undefined && isLoop(moment, facts, one),
  );
  if (terms === undefined) return null;
  const { count, firstEndMs, lastEndMs, longestMs, error } = terms;
  const { summary, advice } = isPermanent ? PERMANENT : ELECTION;
  const last = state.lockQueues.get(name)?.recent()[0];
  const how = last?.reason === "expired" ? ", whose lease expired" : "";
  const who = last && ` The last holder was ${ownerText(moment.bytes, last.owner, last.lease)}`;
  // A busy cluster may already have forgotten the last holder.
  const why = error
    ? ` ${last ? "Its" : "The last"} error: "${shownNote(moment.bytes, error)}".`
    : "";
  const sinceMs = Math.max(0, moment.nowMs - firstEndMs);
  return {
    // The kind must not depend on a candidate or a declaration, or the problem would flap.
    kind: "lock",
    name,
    code: "no-holder",
    severity: "warning",
    ...stated(
      summary,
      `In ${formatDuration(lastEndMs - firstEndMs)}, ${count} terms in a row have ended, each within ${formatDuration(Math.ceil(longestMs / 1_000) * 1_000)}.${who === undefined ? "" : `${who}${how}.`}${why}`,
    ),
    sinceMs,
    waitingCount: facts.waiterCount,
    advice,
    ...command(moment, "who", name),
  };
}

function isLoop({ failures, nowMs }: Moment, facts: LockFacts, terms: FailedTerms): boolean {
  const { count, rounds, firstEndMs, lastEndMs, longestMs } = terms;
  if (count < FEWEST_TERMS || rounds < FEWEST_ROUNDS) return false;
  if (lastEndMs - firstEndMs < FAILING_MS) return false;
  if (facts.holder === undefined) return true;
  const { grantedMs, extra } = facts.holder.request;
  if (failures?.isProgress(facts.name, extra.progress, extra.progressMs - grantedMs)) return false;
  return nowMs - grantedMs < Math.max(BRIEF_TERM_MS, OUTLASTED * longestMs);
}
