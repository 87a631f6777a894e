/**
 * Tracks the breaks that the leader has stamped but not applied. Here, a break is any command whose
 * declaration sets `imposesDeadline`. A renewal cannot report the deadline of such a break, so the
 * deadline must be at least a whole grace period after the keep-alive's arrival. Two rules ensure
 * that, without predicting whom the break will affect:
 *
 * - Cluster time stops `BREAK_WAIT_MS` after the stamp of the oldest unapplied break.
 * - A keep-alive waits until the earlier breaks are applied, or else for `BREAK_WAIT_MS`. The wait
 *   makes up for the part of the grace period that has passed.
 *
 * See docs/internals/adr/0007-deadline-of-a-break.md.
 */
import { Ring } from "../../../base/ring.js";
import type { ClusterTime } from "../../kernel/clock/time.js";

/** Longer than a normal commit, so that cluster time rarely stops, but far shorter than any TTL. */
export const BREAK_WAIT_MS = 100;

/** A log entry that contains breaks. */
export interface BreakEntry {
  readonly stampMs: number;
  /** Infinity until the entry has been appended, and 0 if the log rejected the entry. */
  index: number;
}

export class UnappliedBreaks {
  readonly #clusterTime: Pick<ClusterTime, "stopAt">;
  readonly #entries = new Ring<BreakEntry>();
  #added = 0;

  constructor(clusterTime: Pick<ClusterTime, "stopAt">) {
    this.#clusterTime = clusterTime;
  }

  /** Identifies all breaks so far, for `areApplied`. */
  get mark(): number {
    return this.#added;
  }

  areApplied(mark: number): boolean {
    return mark <= this.#added - this.#entries.length;
  }

  /** `stampMs` must be the latest reading of the cluster time. The caller must set the index. */
  add(stampMs: number): BreakEntry {
    const entry = { stampMs, index: Number.POSITIVE_INFINITY };
    this.#entries.push(entry);
    this.#added++;
    this.#limitTime();
    return entry;
  }

  /** Records that all entries up to `index` have been applied completely. */
  applied(index: number): void {
    while ((this.#entries.peek()?.index ?? Number.POSITIVE_INFINITY) <= index)
      this.#entries.shift();
    this.#limitTime();
  }

  /** Called when this node stops serving, because its uncommitted entries may be replaced. */
  end(): void {
    this.#entries.clear();
    this.#limitTime();
  }

  #limitTime(): void {
    const oldestMs = this.#entries.peek()?.stampMs ?? Number.POSITIVE_INFINITY;
    this.#clusterTime.stopAt(oldestMs + BREAK_WAIT_MS);
  }
}
