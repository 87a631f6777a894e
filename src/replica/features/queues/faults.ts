/**
 * Decides which workers are named to the operator. A false alarm costs a person's time, so unlike
 * giving way, this needs evidence that the worker's items were good.
 */
import { type Counts, sumOf } from "./recent-counts.js";
import { hasUnusualSeries, type WorkerRecord } from "./worker-records.js";

export interface Fault {
  readonly failures: number;
  readonly evidence: number;
  readonly sinceMs: number;
  /** The counts of the peers, if the worker fails only a part of its items. */
  readonly peers?: Counts;
}

export const MIN_EVIDENCE = 3;
/** A smaller sample says nothing about a worker. */
const MIN_SAMPLE = 10;
const MIN_MINUTES = 3;
/** Shares are compared all day, so a difference must be far beyond chance. */
const MIN_STANDARD_ERRORS = 5;
/** A worker that failed only some of its items has recovered after this many successes in a row. */
const RECOVERED_AFTER_SUCCESSES = 20;

const attemptsOf = ({ done, failed }: Counts): number => done + failed;
const shareOf = (counts: Counts): number => counts.done / attemptsOf(counts);
const lags = (own: Counts, peers: Counts): boolean => shareOf(own) < shareOf(peers) / 2;

/**
 * Some items never succeed in their first attempts, and workers that take turns may share the
 * attempts unevenly. An attempt as early as the failed ones must therefore have succeeded.
 */
export const isComparable = ({ highestAttempt, queue }: WorkerRecord, afterAt: number): boolean =>
  queue.succeededAt.some((at, attempt) => attempt <= highestAttempt && at > afterAt);

/** Compares the workers of one queue at one moment. */
export class Faults {
  readonly #nowMs: number;
  readonly #hasRetries: boolean;
  /** The peers' counts, by the start of their minute. */
  readonly #peers = new Map<number, Counts>();

  /** Without retries, no item gets a second worker, so a long series replaces the evidence. */
  constructor(workers: readonly WorkerRecord[], hasRetries: boolean, nowMs: number) {
    this.#nowMs = nowMs;
    this.#hasRetries = hasRetries;
    const average = shareOf(sumOf(workers.map(({ counts }) => counts.totals(nowMs))));
    for (const { counts } of workers) {
      const totals = counts.totals(nowMs);
      // Workers below the average are no peers, because two broken hosts would excuse each other.
      if (attemptsOf(totals) >= MIN_SAMPLE && shareOf(totals) < average) continue;
      for (const minute of counts.minutes(nowMs)) {
        const known = this.#peers.get(minute.startMs);
        this.#peers.set(minute.startMs, known === undefined ? minute : sumOf([known, minute]));
      }
    }
  }

  of(worker: WorkerRecord): Fault | null {
    return this.#lowShare(worker) ?? this.#longSeries(worker);
  }

  /** A host that has just broken still has a good share, and a quiet queue has too few counts. */
  #longSeries(worker: WorkerRecord): Fault | null {
    const { series } = worker;
    if (series === null || !hasUnusualSeries(worker)) return null;
    const { failures, evidence, contrasts, refutedAt, beganAt, sinceMs } = series;
    // A worker that has not failed since the first evidence may only have seen an outage end.
    const isProven = this.#hasRetries
      ? worker.failedAt > refutedAt && evidence >= MIN_EVIDENCE && isComparable(worker, beganAt)
      : contrasts >= MIN_SAMPLE;
    return isProven ? { failures, evidence, sinceMs: Math.max(0, this.#nowMs - sinceMs) } : null;
  }

  #lowShare(worker: WorkerRecord): Fault | null {
    if (worker.failedAt === 0 || worker.successes >= RECOVERED_AFTER_SUCCESSES) return null;
    const minutes = worker.counts.minutes(this.#nowMs);
    const own = sumOf(minutes);
    const peers = sumOf(this.#peers.values());
    // A host that failed every item has recovered with its first success.
    if (worker.successes >= own.done) return null;
    if (own.evidence < MIN_SAMPLE) return null;
    if (!lags(own, peers) || !isSignificant(own, peers) || !isComparable(worker, 0)) return null;
    // One run of bad items, or an outage before the peers started, lowers a share for 15 minutes.
    const active = minutes.filter(minute => attemptsOf(minute) > 0);
    const compared = active.filter(({ startMs }) => (this.#peers.get(startMs)?.done ?? 0) > 0);
    const worse = compared.filter(minute => lags(minute, this.#peers.get(minute.startMs) ?? peers));
    if (worse.length < Math.max(MIN_MINUTES, compared.length / 2)) return null;
    const sinceMs = this.#nowMs - (worse[0]?.startMs ?? this.#nowMs);
    return { failures: own.failed, evidence: own.evidence, sinceMs, peers };
  }
}

/** The z-test for two proportions. */
function isSignificant(own: Counts, peers: Counts): boolean {
  const pooled = shareOf(sumOf([own, peers]));
  const variance = pooled * (1 - pooled) * (1 / attemptsOf(own) + 1 / attemptsOf(peers));
  return shareOf(peers) - shareOf(own) >= MIN_STANDARD_ERRORS * Math.sqrt(variance);
}
