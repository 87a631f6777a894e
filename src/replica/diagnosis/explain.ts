/**
 * Explains why the lock, election, queue or job with a given name is not making progress. The
 * explanation says what the name refers to, what state that object is in, what is wrong, and which
 * command to run next.
 */

import { formatDuration, jobOfLock, type ResultOf } from "holdfast-protocol";
import {
  lockFacts,
  type ReadonlyState,
  runToEnd,
  type StateMachine,
  scanLocks,
  viewWorkQueue,
} from "../../state/index.js";
import type { LastKeepAlive } from "../features/leases/lease-clock.js";
import { findRelatedKeys, withRemainingTtls } from "../features/locks/related-keys.js";
import { type Blocker, findBlockers } from "./blockers.js";
import {
  byUrgency,
  command,
  type Finding,
  type Moment,
  needsPerson,
  type Sees,
} from "./findings/finding.js";
import { presented } from "./findings/presentation.js";
import { shownText } from "./findings/words.js";
import { examineJob } from "./jobs/examine-job.js";
import { jobUse } from "./jobs/job-use.js";
import { keysText } from "./key-texts.js";
import { crashLoop } from "./locks/crash-loop.js";
import { deadlockFinding } from "./locks/deadlocks.js";
import { lockFinding, missingHolder, restoredHolder, silentHolder } from "./locks/lock-findings.js";
import { ownWaitText } from "./locks/own-wait.js";
import { similarNames } from "./names.js";
import { examineSet, isJudgedAsSet } from "./partitions/set-findings.js";
import { failingWorker } from "./queues/failing-worker.js";
import { isAboutBudget } from "./state/state-findings.js";
import { findingsOfQueue, type Survey } from "./survey.js";
import { lockUse, queueUse, setUse } from "./uses.js";

type Explained = ResultOf<"diagnosis.explain">;
export type Use = Explained["uses"][number];

export interface ExplainSources {
  readonly machine: StateMachine;
  readonly diagnosis: {
    moment(): Moment;
    clusterFindings(sees: Sees): Finding[];
    withMutes(findings: readonly Finding[]): readonly Finding[];
    withLoginAdvice(findings: readonly Finding[]): readonly Finding[];
  };
  quietForMs(): number;
}

export interface Question {
  readonly name: string;
  readonly diagnosed: Survey;
  /** The last keep-alives of the holder and of the related keys, by lease. */
  readonly lastKeepAlives: ReadonlyMap<string, LastKeepAlive>;
  readonly sees: Sees;
}

export function explain(core: ExplainSources, question: Question): Explained {
  const { name, diagnosed, lastKeepAlives, sees } = question;
  const { machine } = core;
  const moment = core.diagnosis.moment();
  const ofCluster = core.diagnosis.withMutes(core.diagnosis.clusterFindings(sees));
  const uses = usesOf(machine, moment, question);
  const found = ownFindings(machine, moment, question).sort(byUrgency);
  const own = core.diagnosis.withMutes(core.diagnosis.withLoginAdvice(found));
  const lost = ofCluster.find(({ code }) => code === "no-majority" || code === "commits-stalled");
  // A name that looks healthy may be rejecting its callers for lack of room.
  const exhausted = ofCluster.find(one => isAboutBudget(one) && one.severity === "critical");
  const quietForMs = core.quietForMs();
  const similar = uses.length === 0 ? similarNames(diagnosed, name, sees) : [];
  const [worst] = lost === undefined ? own : [lost];
  const blockers = findBlockers(machine.state, moment.nowMs, name, sees);
  const chain =
    blockers[0] !== undefined && (worst === undefined || worst.code === "wait-long")
      ? waitsItself(moment, blockers[0])
      : null;
  const relatedKeys = withRemainingTtls(findRelatedKeys(machine.state, name, sees), lastKeepAlives);
  const mayHaveKeys = relatedKeys !== undefined || !sees({ kind: "key", name });
  const said = [
    quietForMs === 0
      ? ""
      : `The cluster was restored from a backup and will not grant locks for another ${formatDuration(quietForMs)}.`,
    worst === undefined ? usesText(uses) : `${worst.cause} ${worst.advice}`,
    worst?.muted === undefined ? "" : mutedText(moment, worst.muted),
    // One problem of a job must not hide its failed or missed times, nor one tenant the others.
    ...own.filter(one => one !== worst && isAlwaysSaid(one)).map(one => one.summary ?? ""),
    // These findings do not say what is happening now, so also describe the last known state.
    lost !== undefined ||
    worst?.code === "tenant-missing" ||
    (worst?.severity === "notice" && worst.kind === "job")
      ? usesText(uses)
      : "",
    chain?.cause ?? "",
    // This finding already describes the holder's own wait.
    worst?.code === "wait-long" ? "" : nestedReaderText(machine.state, moment, name),
    relatedKeys === undefined ? "" : keysText(moment.bytes, name, relatedKeys, uses.length > 0),
    exhausted === undefined ? "" : `${exhausted.summary} Run holdfast why for the cause.`,
    uses.length === 0 ? unusedText(moment, similar, mayHaveKeys) : "",
  ];
  // An action in progress takes precedence over the lock that the holder is waiting for.
  const first = worst?.pending === undefined ? chain?.command : undefined;
  const next = first ?? worst?.command ?? nextCommand(moment, name, uses, similar);
  const findings = [...ofCluster, ...own].sort(byUrgency).map(one => presented(machine.state, one));
  return {
    name,
    answer: said.filter(part => part !== "").join(" "),
    ...(next === undefined ? {} : { command: next }),
    needsPerson: (lost === undefined ? own : [lost]).some(needsPerson),
    uses,
    findings,
    similar,
    ...(blockers.length === 0 ? {} : { blockers }),
    ...(relatedKeys === undefined ? {} : { relatedKeys }),
  };
}

const isAlwaysSaid = ({ code }: Finding): boolean =>
  code === "run-failed" || code === "run-missed" || code.startsWith("tenant-");

function mutedText({ bytes }: Moment, muted: NonNullable<Finding["muted"]>): string {
  const by = muted.by === undefined ? "" : ` by ${shownText(bytes, muted.by)}`;
  return `This finding is muted${by} for another ${formatDuration(muted.endsInMs)}: "${shownText(bytes, muted.why)}".`;
}

const usesText = (uses: readonly Use[]): string => uses.map(({ state }) => state).join(" ");

function usesOf(
  machine: StateMachine,
  moment: Moment,
  { name, diagnosed, lastKeepAlives, sees }: Question,
) {
  const workers = diagnosed.workers.get(name);
  const uses = [
    setUse(machine.state, name),
    lockUse(machine, moment, name, lastKeepAlives, sees),
    queueUse(machine.state, moment, viewWorkQueue(machine.state, name), workers),
    jobUse(machine.state, moment, name) ?? returnedRun(machine, name),
  ];
  return uses.filter(use => use !== null);
}

/**
 * Detects a job whose claims all ended without an outcome before log entry format 5. The only trace
 * of such a job is the locks that were created for its runs.
 */
function returnedRun(machine: StateMachine, name: string): Use | null {
  let isJob = false;
  scanLocks(machine.state, `${name}/`, 1, facts => {
    isJob = jobOfLock(facts.name) === name;
  });
  return isJob
    ? { kind: "job", state: "The last run stopped without an outcome and can be claimed again." }
    : null;
}

/**
 * Computes the findings from the current state. Findings about silent workers come from the survey
 * instead, because only the survey has that information.
 */
function ownFindings(
  machine: StateMachine,
  moment: Moment,
  { name, diagnosed, lastKeepAlives, sees }: Question,
): Finding[] {
  const { state } = machine;
  const facts = lockFacts(machine.state, name);
  const lastKeepAlive = lastKeepAlives.get(facts.holder?.lease ?? "");
  const isSilent = lastKeepAlive !== undefined && lastKeepAlive.silentMs >= lastKeepAlive.ttlMs / 2;
  const cycle = diagnosed.cycles.find(links =>
    links.some(({ holds }) => (holds.request.extra.claim?.job ?? holds.request.name) === name),
  );
  const ofCycle = cycle && deadlockFinding(state, moment, cycle, sees);
  const ofHolder = isJudgedAsSet(state, name) ? null : lockFinding(state, moment, facts);
  // A cycle that is only a notice must not hide a warning about the holder.
  const isOutranked = ofCycle?.severity === "notice" && ofHolder?.severity === "warning";
  const ofLock = isSilent
    ? (restoredHolder(state, moment, facts) ?? silentHolder(moment, facts, lastKeepAlive))
    : ((isOutranked ? ofHolder : ofCycle) ?? ofHolder);
  const ofPermanent = missingHolder(state, moment, facts) ?? crashLoop(state, moment, facts);
  // The survey's oldest claim may have ended since.
  const claims = diagnosed.claims.get(name);
  const isClaimed = state.workQueues.claimed(claims?.oldest.token ?? 0) !== undefined;
  const surveyed = diagnosed.findings.filter(
    ({ code, key, kind, ...one }) =>
      one.name === name &&
      kind !== "partitions" &&
      (code === "holder-silent" || (code === "progress-stuck" && kind === "job")) &&
      (key === undefined || (key !== ofLock?.key && state.kv.has(key))),
  );
  return [
    ...[ofLock, ofPermanent].filter(one => one !== null),
    ...surveyed,
    ...setFindings(state, moment, name, diagnosed),
    ...failingWorker(moment, viewWorkQueue(state, name)),
    ...runToEnd(
      findingsOfQueue(
        () => machine,
        moment,
        viewWorkQueue(state, name),
        isClaimed ? claims : undefined,
      ),
    ),
    ...examineJob(state, moment, name, diagnosed.observations.get(name), true).findings,
  ];
}

function setFindings(
  state: ReadonlyState,
  moment: Moment,
  name: string,
  { sets, silent }: Survey,
): Finding[] {
  const set = state.partitions.get(name);
  const before = sets.find(one => one.name === name);
  const finding = set && examineSet(state, moment, set, silent, before).finding;
  return finding ? [finding] : [];
}

/**
 * Describes a holder that is itself waiting for a second lock. The second lock is then the reason
 * why the holder is not making progress.
 */
function waitsItself(moment: Moment, { waitsFor }: Blocker): Pick<Finding, "cause" | "command"> {
  if (waitsFor === undefined)
    return {
      cause: "The holder is itself waiting for a lock that you do not have permission to see.",
    };
  const { name, waitingMs } = waitsFor;
  const cause = `The holder has itself been waiting for ${shownText(moment.bytes, name)} for ${formatDuration(waitingMs)}.`;
  return { cause, ...command(moment, "why", name) };
}

/** Tasks that share a lease often take turns at an exclusive lock, which is not worth a remark. */
function nestedReaderText(state: ReadonlyState, moment: Moment, name: string): string {
  const facts = lockFacts(state, name);
  return facts.holder?.request.mode === "shared" ? ownWaitText(state, moment, facts) : "";
}

function unusedText(
  { bytes }: Moment,
  similar: Explained["similar"],
  mayHaveKeys: boolean,
): string {
  const names = similar.map(({ kind, name }) => `${shownText(bytes, name)} (${kind})`).join(", ");
  const alike = names === "" ? "" : ` Similar names: ${names}.`;
  const never = mayHaveKeys
    ? ""
    : " The name was never used, or was last used too long ago to be remembered.";
  return `No lock, election, queue, job or partition set has this name.${never}${alike}`;
}

function nextCommand(
  moment: Moment,
  name: string,
  [use]: readonly Use[],
  [alike]: Explained["similar"],
): string | undefined {
  if (use === undefined)
    return alike === undefined ? undefined : command(moment, "why", alike.name).command;
  const words: Partial<Record<Use["kind"], string[]>> = {
    queue: ["queue", "items"],
    job: ["job", "show"],
    partitions: ["partitions", "show"],
  };
  return command(moment, ...(words[use.kind] ?? ["who"]), name).command;
}
