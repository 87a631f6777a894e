/**
 * Decides whether a claim leaves the next items to other workers. That costs little and ends with
 * one success, so a suspicion is enough by default. A worker gives way only to a peer with a much
 * shorter series of failures, so two workers never wait for each other.
 *
 * Check any change against test/replica/features/queues/outcomes.tsv.
 */
import { claimedByOthers, type LastAttempt, nextLastAttempt } from "../../../state/index.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { isComparable, MIN_EVIDENCE } from "./faults.js";
import type { Claim } from "./peer-ranking.js";
import { hasUnusualSeries, type WorkerRecord } from "./worker-records.js";

/** The item at the head blocks all others, so a worker that has recovered must not wait for long. */
const SPARED_MS = 120_000;
/** If only last attempts are left, a worker needs one of them to show that it has recovered. */
const MAX_WAIT_MS = 300_000;
/** An estimate of the time until a claim is in the log. */
const CLAIM_LATENCY_MS = 50;
/** Until a peer has a result, a broken host looks like a run of bad items, which must not stall. */
const AWAITS_RESULT_MS = 15_000;
/** The longest wait for the result of a slow item. */
const AWAITS_SLOW_RESULT_MS = 600_000;
/**
 * A worker that holds an item may be resending the claim that took it. It waits only until a
 * failure that it has just reported is applied.
 */
const HOLDER_WAITS_MS = 1_000;
/** Other workers count as active for this long after a success, or after one while they are busy. */
const IDLE_OTHERS_MS = 120_000;
const BUSY_OTHERS_MS = 3_600_000;

/** Whether the worker keeps failing while other workers succeed. */
export function isSuspect(core: ReplicaCore, name: string, lease: string): boolean {
  const worker = core.workerRecords.find(name, lease);
  const success = worker?.queue.lastSuccess;
  // A worker that has not failed since a peer's success may just have seen the end of an outage.
  if (!worker?.series?.contrasts || !success) return false;
  const { beganAt, sinceMs, evidence } = worker.series;
  const peerFailures = success.worker.series?.failures;
  if (!hasUnusualSeries(worker, peerFailures) || !isComparable(worker, beganAt)) return false;
  const ageMs = core.clusterNowMs() - success.atMs;
  if (evidence < MIN_EVIDENCE) {
    if (core.giveWayNeedsEvidence) return false;
    // A peer's short item must not stall this worker throughout a long item, or after the peer's exit.
    const observedMs = success.atMs - Math.min(sinceMs, success.claimedMs);
    const limitMs = AWAITS_RESULT_MS + Math.min(2 * observedMs, AWAITS_SLOW_RESULT_MS);
    // A peer that only finishes its earlier items would not take the items that this worker leaves.
    const takesItems = ({ askedMs, lease }: Claim): boolean =>
      askedMs >= sinceMs && (ageMs <= AWAITS_RESULT_MS || core.machine.state.leases.has(lease));
    if (ageMs > limitMs || !hasBetterPeer(core, worker, takesItems)) return false;
  }
  const areOthersBusy = claimedByOthers(core.machine.state, name, lease) > 0;
  return ageMs < (areOthersBusy ? BUSY_OTHERS_MS : IDLE_OTHERS_MS);
}

/** Whether a peer has a much shorter series of failures, and a last claim that `matches`. */
function hasBetterPeer(
  core: ReplicaCore,
  worker: WorkerRecord,
  matches: (claim: Claim) => boolean,
): boolean {
  const isBetter = (failures: number): boolean => hasUnusualSeries(worker, failures);
  return worker.queue.ranking.some(core.machine.state.leases, { isBetter, matches });
}

/** The decisions for one call of `queue.claim`. */
export class GivingWay {
  readonly #core: ReplicaCore;
  readonly #name: string;
  readonly #lease: string;
  #spared: { readonly id: number; readonly sinceMs: number } | null = null;

  constructor(core: ReplicaCore, name: string, lease: string) {
    this.#core = core;
    this.#name = name;
    this.#lease = lease;
  }

  /** Whether other workers should get the next items, so that they can be compared with this one. */
  goesLast(): boolean {
    const worker = this.#failingWorker();
    if (!worker?.series?.contrasts) return false;
    return !isComparable(worker, worker.series.beganAt);
  }

  /** A failing worker may try items, to show that it has recovered, but should not kill them. */
  mustWait(waitedMs: number, isWoken: boolean): boolean {
    const { machine, time } = this.#core;
    const worker = this.#failingWorker();
    const next = worker && this.#nextLastAttempt();
    if (worker === null || next === null) return false;
    if (machine.state.workQueues.countClaims(this.#lease) > 0 && waitedMs >= HOLDER_WAITS_MS)
      return false;
    // Idle workers on followers would otherwise lose every race, and never get a result.
    const isRunning = ({ lease }: Claim): boolean => machine.state.leases.has(lease);
    if (isWoken && next.isRetry && hasBetterPeer(this.#core, worker, isRunning)) return true;
    if (!isSuspect(this.#core, this.#name, this.#lease))
      return waitedMs < AWAITS_RESULT_MS && this.#awaitsResult(worker, next);
    if (this.#spared?.id !== next.id) this.#spared = { id: next.id, sinceMs: time.nowMs() };
    return (
      next.isRetry && waitedMs < MAX_WAIT_MS && time.nowMs() - this.#spared.sinceMs < SPARED_MS
    );
  }

  /** One item is enough to show that the worker has recovered. */
  takesOneItem(): boolean {
    if (isSuspect(this.#core, this.#name, this.#lease)) return true;
    const worker = this.#failingWorker();
    const next = worker && this.#nextLastAttempt();
    return worker !== null && next !== null && this.#awaitsResult(worker, next);
  }

  #nextLastAttempt(): LastAttempt | null {
    const untilMs = this.#core.clusterNowMs() + CLAIM_LATENCY_MS;
    return nextLastAttempt(this.#core.machine.state, this.#name, untilMs);
  }

  #failingWorker(): WorkerRecord | null {
    const worker = this.#core.workerRecords.find(this.#name, this.#lease);
    if (!worker?.series || !hasUnusualSeries(worker)) return null;
    return this.#core.giveWayNeedsEvidence && worker.series.evidence < MIN_EVIDENCE ? null : worker;
  }

  /** Whether a peer is processing an item whose result would tell a broken host from bad items. */
  #awaitsResult(worker: WorkerRecord, { id, delaysUntried }: LastAttempt): boolean {
    const { state } = this.#core.machine;
    if (claimedByOthers(state, this.#name, this.#lease) === 0) return false;
    const limitMs = delaysUntried ? AWAITS_RESULT_MS : AWAITS_SLOW_RESULT_MS;
    const recentMs = this.#core.clusterNowMs() - limitMs;
    // Neither further claims of the peers nor further series of this worker renew the limit.
    if ((worker.series?.sinceMs ?? 0) < recentMs) return false;
    // Tokens and IDs come from one counter, so a lower token is not from this item's backlog.
    return hasBetterPeer(
      this.#core,
      worker,
      ({ token, atMs, lease }) =>
        token > id && atMs >= recentMs && state.workQueues.countClaims(lease) > 0,
    );
  }
}
