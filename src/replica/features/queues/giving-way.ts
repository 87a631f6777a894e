/**
 * Decides whether a claim leaves the next items to other workers. That costs little and ends with
 * one success, so a suspicion is enough. A worker gives way only to a peer with a much shorter
 * series of failures, so two workers never wait for each other.
 *
 * Check any change against test/replica/features/queues/outcomes.tsv.
 */
import { type LastAttempt, nextLastAttempt } from "../../../state/index.js";
import type { ReplicaCore } from "../../kernel/core.js";
import { isComparable } from "./faults.js";
import { hasUnusualSeries, type WorkerRecord } from "./worker-records.js";

/** The item at the head blocks all others, so a worker that has recovered must not wait for long. */
const SPARED_MS = 120_000;
/** Until a peer has a result, a broken host looks like a run of bad items, which must not stall. */
const AWAITS_RESULT_MS = 15_000;
/**
 * A worker that holds an item may be resending the claim that took it. It waits only until a
 * failure that it has just reported is applied.
 */
const HOLDER_WAITS_MS = 1_000;
/** How long a peer's success counts. A peer that takes a lease for each item seems to be gone. */
const SUCCESS_COUNTS_MS = { gone: 15_000, idle: 120_000, busy: 3_600_000 };

/** Whether the worker keeps failing while the peer that succeeded last is there to take its items. */
export function isSuspect(core: ReplicaCore, name: string, lease: string): boolean {
  const worker = core.workerRecords.find(name, lease);
  const success = worker?.queue.lastSuccess;
  // A worker that has not failed since a peer's success may just have seen the end of an outage.
  if (!worker?.series?.contrasts || !success) return false;
  if (!isComparable(worker, worker.series.beganAt)) return false;
  const { worker: peer, atMs } = success;
  const isAlive = core.machine.state.leases.has(peer.lease);
  const presence = isBusy(core, peer) ? "busy" : isAlive ? "idle" : "gone";
  return hasUnusualSeries(worker, peer) && core.clusterNowMs() - atMs < SUCCESS_COUNTS_MS[presence];
}

const isBusy = ({ machine }: ReplicaCore, { lastClaim }: WorkerRecord): boolean =>
  lastClaim !== null && machine.state.workQueues.countClaims(lastClaim.lease) > 0;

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
  mustWait(waitedMs: number): boolean {
    const { machine, time } = this.#core;
    const worker = this.#failingWorker();
    const next = worker && nextLastAttempt(machine.state, this.#name);
    if (worker === null || next === null) return false;
    if (machine.state.workQueues.countClaims(this.#lease) > 0 && waitedMs >= HOLDER_WAITS_MS)
      return false;
    if (!isSuspect(this.#core, this.#name, this.#lease))
      return waitedMs < AWAITS_RESULT_MS && this.#awaitsResult(worker, next);
    if (this.#spared?.id !== next.id) this.#spared = { id: next.id, sinceMs: time.nowMs() };
    return next.isRetry && time.nowMs() - this.#spared.sinceMs < SPARED_MS;
  }

  /** One item is enough to show that the worker has recovered. */
  takesOneItem(): boolean {
    if (isSuspect(this.#core, this.#name, this.#lease)) return true;
    const worker = this.#failingWorker();
    const next = worker && nextLastAttempt(this.#core.machine.state, this.#name);
    return worker !== null && next !== null && this.#awaitsResult(worker, next);
  }

  #failingWorker(): WorkerRecord | null {
    const worker = this.#core.workerRecords.find(this.#name, this.#lease);
    return worker !== undefined && hasUnusualSeries(worker) ? worker : null;
  }

  /** Whether a peer is processing an item whose result would tell a broken host from bad items. */
  #awaitsResult(worker: WorkerRecord, { id, delaysUntried }: LastAttempt): boolean {
    const recentMs = this.#core.clusterNowMs() - AWAITS_RESULT_MS;
    // Untried items may be good. They wait only once, and only for an item of their own backlog.
    if (delaysUntried && (worker.series?.sinceMs ?? 0) < recentMs) return false;
    for (const peer of worker.queue.workers.values()) {
      const { lastClaim: claim } = peer;
      // Tokens and IDs come from one counter, so a lower token is older than the item's push.
      if (claim === null || (delaysUntried && (claim.token < id || claim.atMs < recentMs)))
        continue;
      if (hasUnusualSeries(worker, peer) && isBusy(this.#core, peer)) return true;
    }
    return false;
  }
}
